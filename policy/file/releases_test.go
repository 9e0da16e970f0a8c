package file

import (
	"maps"
	"slices"
	"strings"
	"testing"

	"weir/internal/api/response"
	"weir/internal/features"
)

func TestEveryFieldHasItsFirstRelease(t *testing.T) {
	unused := maps.Clone(fieldReleases)
	eachField(nil, func(path []string) {
		name := strings.ReplaceAll(strings.Join(path, "."), unknown, "*")
		if fieldReleases[name] == "" {
			t.Errorf("add %s to fieldReleases, with the number of the next release", name)
		}
		delete(unused, name)
	})
	for name := range unused {
		t.Errorf("the parser lacks %s", name)
	}
}

func TestEveryWordHasItsFirstRelease(t *testing.T) {
	checked := strings.Fields(`
		status limit used remaining percent near retry_after retry_after_ms window cost reset reset_unix reset_rfc3339 reset_http
		reset_duration bucket message true false x-weir-account x-weir-credential x-weir-application x-weir-bot x-weir-flags
		x-weir-locale none draft-06 draft-10 draft-12 revoke_session local allow deny admit refuse caller account application
		anonymous ip ip64 subnet email route params.NAME requests costs.NAME user shared cooldown cooldown_start after_issue quota
		lockout imposed ticket channel guild reporter phone code never disable_rate_limits relax_registration_rate_limits all changed
		share fewest in_order`)
	words := response.Values()
	eachField(nil, func(path []string) { words = append(words, wordsOf(path)...) })
	for _, word := range words {
		if !slices.Contains(checked, word) {
			t.Errorf("add %s to this test and, unless its field is as new, to laterValues", word)
			checked = append(checked, word)
		}
	}
}

func TestParseFindsTheNewestField(t *testing.T) {
	examples := readPage(t, "testdata/releases.txt")
	for line := range strings.Lines(examples) {
		row := strings.Split(strings.TrimSpace(line), " | ")
		if len(row) != 3 {
			continue
		}
		p, _, err := Parse("p.yaml", []byte("{version: 1, "+row[2]+"}"))
		if err != nil {
			t.Fatalf("%s: %v", row[2], err)
		}
		want := features.PolicyField{Since: row[0], Name: row[1]}
		want.IsValue = strings.Contains(want.Name, " ") // no field has a space
		if want.Name == "" {
			want = features.PolicyField{}
		}
		if got := *features.NewestFieldOf(p); got != want {
			t.Errorf("%s: got %v, want %v", row[2], got, want)
		}
	}
	for _, later := range laterValues {
		if !strings.Contains(examples, later.since+" | "+later.name+" | ") {
			t.Errorf("testdata/releases.txt has no example of %s", later.name)
		}
	}
}
