package customers

import (
	"context"
	"iter"
	"slices"

	"weir/internal/engine"
	"weir/policy"
)

// newReader returns a reader that gives way to decisions, because operators' pages ask again and again.
func (sv *Service) newReader(ctx context.Context) *engine.Reader {
	r := sv.engine.NewReader(ctx)
	r.Paced = true
	r.AsksOwners = true
	return r
}

// named yields the selected counters whose customers are known.
func named(r *engine.Reader, s engine.Selection) iter.Seq[engine.Count] {
	// A name without a key is from before the bucket was reported, and only keeps the calendar of an override.
	return engine.Only(r.Reported(s), func(c *engine.Count) bool { return c.Key != "" || len(c.Bucket.Parts()) == 0 })
}

// withUnnamed yields the counts, and then those that they lack of the counters whose keys consist of the subjects.
func (sv *Service) withUnnamed(r *engine.Reader, counts iter.Seq[engine.Count], subjects []Subject) iter.Seq[engine.Count] {
	return func(yield func(engine.Count) bool) {
		lacking := r.Policy.CountersOf(sv.engine.Keys, subjects, sv.engine.Arrival("", ""))
		for c := range counts {
			lacking = slices.DeleteFunc(lacking, func(k policy.Counter) bool { return k.Bucket == c.Bucket && k.Key == c.Key })
			if !yield(c) {
				return
			}
		}
		for _, c := range lacking {
			if !yield(engine.Count{Counter: c, Proposed: c.Name != ""}) {
				return
			}
		}
	}
}
