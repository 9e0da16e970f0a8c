package ask

import (
	"fmt"
	"io"
	"strconv"
	"testing"
	"time"

	"weir/internal/records/override"
)

func TestUntilAWeekdayMeansItsNextStart(t *testing.T) {
	monday := time.Date(2027, 1, 4, 9, 0, 0, 0, time.UTC)
	for word, want := range map[string]int{"tomorrow": 5, "Friday": 8, "mon": 11} {
		if got, ok := nextDay(word, monday); !ok || got != time.Date(2027, 1, want, 0, 0, 0, 0, time.UTC) {
			t.Errorf("%s is %v, %t", word, got, ok)
		}
	}
}

func TestRowsOfASubjectShareAList(t *testing.T) {
	var rows []importRow
	for i := range override.MaxList + 2 {
		rows = append(rows, importRow{subject: override.Subject{Value: strconv.Itoa(i % 3334)}, line: i})
	}
	lists := splitRows(rows)
	got := fmt.Sprint(len(lists), len(lists[0]))
	for _, row := range lists[1] {
		got += fmt.Sprintf(" %s:%d", row.subject.Value, row.line)
	}
	if got != "2 9999 999:999 999:4333 999:7667" {
		t.Error(got)
	}
}

func FuzzOverrideReader(f *testing.F) {
	f.Add("title\nparams.org;flags;limits.m;billing day;zone;until;\n'=1;A B;10 000;15;Asia/Tokyo;04.01.2027;\n")
	f.Fuzz(func(t *testing.T, file string) {
		r, err := newOverrideReader([]byte(file), new(columnNames))
		for r != nil && err != io.EOF {
			var j override.JSON
			if j, _, err = r.next(); err == nil {
				if s, ok := j.Subject(); !ok {
					t.Errorf("a row has the subject %v", s)
				}
			}
		}
	})
}
