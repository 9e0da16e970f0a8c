package sheet

import (
	"strings"
	"testing"
)

func TestReaderRefusesHugeRowsAndHeaders(t *testing.T) {
	const long = "the row has more than 1 MiB; look for a quote that is unmatched, or for missing line breaks"
	commas := func(n int) string { return strings.Repeat(",", n) }
	for name, c := range map[string]struct{ file, want string }{
		"a row of commas":       {"org,n\na,1\n\nb,2" + commas(2<<20), "line 4: " + long},
		"a row of many lines":   {"org,n\na,1" + strings.Repeat(",\"\n\"", 1<<19), "line 2: " + long},
		"a title":               {"Plans\n" + commas(2<<20) + "\norg,n\n", "line 2: " + long},
		"columns":               {"org,n" + commas(16_383) + "\na,1", "line 1: the row has more than 16,384 columns; delete the unused ones"},
		"a spreadsheet's width": {"org,n" + commas(16_382) + "\na,1" + commas(16_382), "2:a=1"},
		"many long rows":        {"org,n\n" + strings.Repeat(commas(1<<19)+"\n", 5) + "a,1", "7:a=1"},
	} {
		if got := readAll(c.file); got != c.want {
			t.Errorf("%s: got %.200s, want %s", name, got, c.want)
		}
	}
}

func TestAShortRowDoesNotTakeTheWidthOfTheHeader(t *testing.T) {
	r, err := NewReader([]byte("org,n"+strings.Repeat(",", 16_000)+"\na,1"), func([]string) bool { return true })
	if err != nil {
		t.Fatal(err)
	}
	if row, _, err := r.Next(); cap(row) != 2 || err != nil {
		t.Errorf("got room for %d cells and %v, want 2", cap(row), err)
	}
}
