package override

import "iter"

// Subjects yields the subjects that have overrides in force, in no useful order. Unlike [Index.After], it sorts and
// allocates nothing. The loop holds no lock, and may miss subjects that are added meanwhile.
func (x *Index) Subjects(now int64) iter.Seq[Subject] {
	return func(yield func(Subject) bool) {
		for i := range x.shards {
			tb := x.shards[i].Load()
			for j := 0; tb != nil && j < len(tb.slots); j++ {
				t := tb.slots[j].terms.Load().inForce(now)
				if t == nil {
					continue
				}
				if s, _, _ := ParseKey(t.key); !yield(s) {
					return
				}
			}
		}
	}
}
