package override

import (
	"iter"
	"slices"
	"strings"
)

// order caches the sorted subjects, so that each page of a list does not sort the whole index. It is empty until the first list,
// and again after maxAdded new subjects. Index.writing protects it.
type order struct {
	sorted []string // sorted has the subjects' keys without a name, including those of deleted subjects. It is never changed in place.
	added  []string // added has the keys of the subjects that were added since sorted was made.
}

const maxAdded = 10_000

func (o *order) add(t *Terms) {
	switch {
	case len(o.added) == maxAdded:
		*o = order{}
	case o.sorted != nil:
		o.added = append(o.added, t.subjectKey())
	}
}

// subjectKey returns the key without the name.
func (t *Terms) subjectKey() string { return t.key[:strings.LastIndex(t.key, separator)+1] }

// After yields the subjects after s that have overrides in force, ordered by param and value. The zero
// Subject precedes all others. The loop holds no lock, and may miss subjects that are added meanwhile.
func (x *Index) After(s Subject, now int64) iter.Seq2[Subject, *Terms] {
	return func(yield func(Subject, *Terms) bool) {
		keys := x.sortedSubjects()
		i, found := slices.BinarySearch(keys, Key(s, ""))
		if found {
			i++
		}
		for _, key := range keys[i:] {
			s, _, _ := ParseKey(key)
			if t := x.Terms(s, now); t != nil && !yield(s, t) {
				return
			}
		}
	}
}

func (x *Index) sortedSubjects() []string {
	x.writing.Lock()
	defer x.writing.Unlock()
	o := &x.order
	if o.sorted == nil || len(o.sorted) > 2*x.Len() {
		o.sorted, o.added = nil, make([]string, 0, x.Len())
		for i := range x.shards {
			for tb, j := x.shards[i].Load(), 0; tb != nil && j < len(tb.cells); j++ {
				if t := tb.cells[j].terms.Load(); t != nil {
					o.added = append(o.added, t.subjectKey())
				}
			}
		}
	}
	if len(o.added) > 0 {
		slices.Sort(o.added)
		merged, rest := make([]string, 0, len(o.sorted)+len(o.added)), o.sorted
		for _, key := range slices.Compact(o.added) {
			i, found := slices.BinarySearch(rest, key)
			if merged, rest = append(merged, rest[:i]...), rest[i:]; !found {
				merged = append(merged, key)
			}
		}
		*o = order{sorted: append(merged, rest...)}
	}
	return o.sorted
}
