package replay

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"
)

const (
	maxTop     = 10     // maxTop bounds the rows of a ranking.
	maxNames   = 10_000 // maxNames bounds the names in a frequentNames.
	maxName    = 256    // maxName bounds the bytes of each name.
	maxColumns = 60     // maxColumns bounds the columns of a timeline.
)

// top returns the rows with the most requests, with printable names.
func top(rows []row) []row {
	slices.SortFunc(rows, byRequests)
	rows = slices.Clone(rows[:min(len(rows), maxTop)])
	for i := range rows {
		rows[i].Name = printable(rows[i].Name)
	}
	return rows
}

func byRequests(a, b row) int {
	return cmp.Or(cmp.Compare(b.Requests, a.Requests), strings.Compare(a.Name, b.Name))
}

// frequentNames finds the most frequent names in bounded memory, by the algorithm of Misra and Gries. Up to maxNames names, its
// counts are exact. Beyond that, a count lacks at most one in maxNames of all additions.
type frequentNames map[string]*frequency

// frequency counts a name since it was last inserted. credit is the algorithm's counter: at 0, the name gives way to another.
type frequency struct{ count, credit int64 }

func (f frequentNames) add(name []byte) {
	name = name[:min(len(name), maxName)]
	switch n := f[string(name)]; {
	case n != nil:
		n.count++
		n.credit++
	case len(f) < maxNames:
		f[string(name)] = &frequency{1, 1}
	default:
		maps.DeleteFunc(f, func(_ string, n *frequency) bool {
			n.credit--
			return n.credit == 0
		})
	}
}

func (f frequentNames) top() (rows []row) {
	for name, n := range f {
		rows = append(rows, row{name, n.count})
	}
	return top(rows)
}

// majority is like [frequentNames] for the single most frequent name, and so needs no map.
type majority struct {
	name string
	frequency
}

func (m *majority) add(name string) {
	switch {
	case name == m.name:
		m.count++
		m.credit++
	case m.credit == 0:
		*m = majority{name, frequency{1, 1}}
	default:
		m.credit--
	}
}

// appendShape appends the method and the path of an entry, with :id for numbers, UUIDs and hashes.
func appendShape(dst []byte, e *entry) []byte {
	dst = append(append(dst, e.method...), ' ')
	path, _, _ := strings.Cut(e.target, "?")
	for segment := range strings.SplitSeq(path, "/") {
		if segment != "" && strings.Trim(segment, "0123456789") == "" || len(segment) >= 16 && strings.Trim(segment, "0123456789abcdefABCDEF-") == "" {
			segment = ":id"
		}
		dst = append(append(dst, segment...), '/')
	}
	return dst[:len(dst)-1]
}

// timeline counts requests in columns, which widen as the log goes on.
type timeline struct {
	Start   int64    `json:"start"` // Start is in Unix seconds, and a multiple of Step.
	Step    int64    `json:"step"`  // Step is the width of a column, in seconds.
	Columns []column `json:"columns"`
}

type column struct {
	Requests int64 `json:"requests"`
	Refused  int64 `json:"refused"`
}

// column returns the column for a time, which must not go back.
func (t *timeline) column(at int64) *column {
	second := at / int64(time.Second)
	if t.Step == 0 {
		t.Start, t.Step = second, 1
	}
	for second >= t.Start+maxColumns*t.Step {
		t.widen()
	}
	for second >= t.Start+int64(len(t.Columns))*t.Step {
		t.Columns = append(t.Columns, column{})
	}
	return &t.Columns[len(t.Columns)-1]
}

func (t *timeline) widen() {
	step := 2 * t.Step
	switch t.Step { // These factors make the steps up to a day divide a minute, an hour or a day.
	case 1, 60:
		step = 5 * t.Step
	case 5, 5 * 60, 3600:
		step = 3 * t.Step
	}
	wide := timeline{Start: t.Start - t.Start%step, Step: step}
	for i, c := range t.Columns {
		sum := wide.column((t.Start + int64(i)*t.Step) * int64(time.Second))
		sum.Requests += c.Requests
		sum.Refused += c.Refused
	}
	*t = wide
}
