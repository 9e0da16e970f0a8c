package proxies

import (
	"fmt"
	"testing"
)

func TestEditsOfAllRowsFitTheShippedFiles(t *testing.T) {
	directory := t.TempDir()
	for _, row := range Rows() {
		if err := proxyNamed(row.Proxy).write(row, "../../../../docs/proxies", directory); err != nil {
			t.Errorf("%s: %v", row.Title(), err)
		}
	}
}

func TestCheckFindsWrongCountsAndFailedBystanders(t *testing.T) {
	rows := map[string]Row{}
	for _, row := range Rows() {
		rows[row.Title()] = row
	}
	refused := Answers{Sent: 2, Statuses: map[int]int{200: 1, 429: 1}}
	for _, c := range []struct {
		row       string
		passed    int
		bystander Answers
		want      string
	}{
		{"nginx/address", 100, Answers{}, "<nil>"},
		{"nginx/address", 100, refused, "the bystander got the statuses map[200:1 429:1]"},
		{"nginx/key", 100, refused, "<nil>"},
		{"nginx/key", 101, Answers{}, "101 requests passed instead of 100"},
		{"nginx/honest", 199, Answers{}, "199 requests passed instead of 200"},
		{"nginx/kill", 0, refused, "the bystander got the statuses map[200:1 429:1]"},
		{"nginx/kill-last", 0, refused, "<nil>"},
	} {
		result := Result{Row: rows[c.row], Passed: c.passed, Bystander: c.bystander}
		if got := fmt.Sprint(result.Check()); got != c.want {
			t.Errorf("%s: got %s, want %s", c.row, got, c.want)
		}
	}
}

func TestEditsOfTheComparisonFitTheShippedFiles(t *testing.T) {
	nginx := proxyNamed("nginx")
	edits := forwardAuthEdits(nginx, "127.0.0.1:18000", "127.0.0.1:13000", []string{"127.0.0.1:18080"})
	if err := nginx.copy(edits, "../../../../docs/proxies", t.TempDir()); err != nil {
		t.Error(err)
	}
}
