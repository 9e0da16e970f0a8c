package cli

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
)

// failingNode answers questions, and passes each change to fail. It returns its address.
func failingNode(t *testing.T, fail http.HandlerFunc) string {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		switch {
		case r.Method == http.MethodGet, r.URL.Query().Has("dry_run"):
			fmt.Fprint(w, `{"overrides":[],"capacity":9}`)
		case strings.Contains(string(body), `"peek"`):
			fmt.Fprint(w, `{"allowed":true}`)
		default:
			fail(w, r)
		}
	}))
	t.Cleanup(server.Close)
	return server.Listener.Addr().String()
}

func hangUp(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) }

func TestUnansweredChangeNamesTheCommandThatChecksIt(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "overrides.csv")
	if err := os.WriteFile(file, []byte("account,flags\n1,PRO\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	var changes atomic.Int64
	count := func(w http.ResponseWriter, r *http.Request) {
		changes.Add(1)
		hangUp(w, r)
	}
	both := failingNode(t, count) + "," + failingNode(t, count)
	for change, check := range map[string]string{
		"override set --param org=o'neil --flag PRO": `override list --param 'org=o'\''neil'`,
		"override remove --account=-1":               "override list --account=-1",
		"override import " + file:                    "override list",
		"block --account 1 --for 1h":                 "why --account 1",
		"block --param org=acme --for 1h":            "why --param org=acme",
		"unblock --ip 192.0.2.1":                     "why --ip 192.0.2.1",
		"unblock --param org=acme":                   "why --param org=acme",
		"purge --up-to 2":                            "purge --dry-run --up-to 2",
		"forget one":                                 "status",
		"dismiss":                                    "status",
		"reload":                                     "status",

		"decide --path /a --account 1 --flag PRO --no-bot":           "decide --action peek --path /a --account 1 --no-bot --flag PRO",
		"decide --action charge --cost 5 --bucket a --billing-day 3": "decide --action peek --bucket a --billing-day 3",
		"decide --action refund --bucket a --limit a=9 --ip ::1":     "decide --action peek --bucket a --limit a=9 --ip ::1",
		"decide --action reset --bucket a --param b=2 --param a=1":   "decide --action peek --bucket a --param a=1 --param b=2",
	} {
		status, _, stderr := command(append(strings.Fields(change), "--admin", both)...)
		_, got, _ := strings.Cut(stderr, "; the change may have been applied; check with ")
		same(t, change, fmt.Sprint(status, " ", got), "2 weir "+check+" --admin "+both+"\n")
		same(t, change+": requests", fmt.Sprint(changes.Swap(0)), "1")
		if _, _, err := parseFlags(strings.Fields(check), io.Discard); err != nil {
			t.Errorf("weir %s: %v", check, err)
		}
	}
}

func TestOnlyAnUnknownOutcomeMayHaveBeenApplied(t *testing.T) {
	t.Parallel()
	answer := func(status int, body string) string {
		return failingNode(t, func(w http.ResponseWriter, _ *http.Request) {
			w.WriteHeader(status)
			fmt.Fprint(w, body)
		})
	}
	cutOff := failingNode(t, func(w http.ResponseWriter, _ *http.Request) { w.Header().Set("Content-Length", "9") })
	gone := httptest.NewServer(nil)
	gone.Close()
	for _, c := range []struct {
		what, change, address string
		want                  bool
	}{
		{"half an answer", "dismiss", cutOff, true},
		{"a bug in the node", "dismiss", answer(500, `{"detail":"internal error"}`), true},
		{"a proxy gives up", "dismiss", answer(504, "timeout"), true},
		{"a proxy loses the node", "dismiss", answer(503, "upstream reset"), true},
		{"the node is not ready", "dismiss", answer(503, `{"detail":"this node is not ready to decide"}`), false},
		{"the node refuses", "dismiss", answer(400, `{"detail":"no"}`), false},
		{"no connection", "dismiss", gone.URL, false},
		{"no TLS handshake", "dismiss", "https://" + cutOff, false},
		{"a dry run", "purge --dry-run", cutOff, false},
		{"a question", "why --account 1", cutOff, false},
	} {
		status, _, stderr := command(append(strings.Fields(c.change), "--admin", c.address)...)
		if status != exitUsage || strings.Contains(stderr, "may have been applied") != c.want {
			t.Errorf("%s: exit status %d, %s", c.what, status, stderr)
		}
	}
}
