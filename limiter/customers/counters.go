package customers

import (
	"iter"
	"slices"

	"weir/internal/records/names"
	"weir/limiter/engine"
	"weir/policy"
)

// paced makes a reader give way to decisions, because operators' pages ask again and again. It also makes the reader find periods
// at their owners.
func paced(r *engine.Reader) *engine.Reader {
	r.Paced = true
	r.AsksOwners = true
	return r
}

// named yields the selected counters whose customers are known.
func (sv *Service) named(r *engine.Reader, s engine.Selection) iter.Seq[engine.Count] {
	return engine.Only(r.Reported(s), func(c *engine.Count) bool {
		if c.Key == "" {
			return c.IsKeyless(sv.engine.Keys)
		}
		return hasReadableKey(c)
	})
}

// hasReadableKey reports whether a counter's key names its customer. The key of an address does not. Nor does a name from
// before the bucket was reported, which only keeps the calendar of an override.
func hasReadableKey(c *engine.Count) bool {
	if slices.Contains(c.Bucket.Parts(), policy.KeyCaller) {
		return c.Key.Value(names.Account) != ""
	}
	return c.Key != "" || len(c.Bucket.Parts()) == 0
}

// withUnnamed yields the counts, and then the planned counters that were not among them.
func withUnnamed(counts iter.Seq[engine.Count], planned []policy.Counter, isSame func(a, b policy.Counter) bool) iter.Seq[engine.Count] {
	return func(yield func(engine.Count) bool) {
		lacking := slices.Clone(planned)
		for c := range counts {
			lacking = slices.DeleteFunc(lacking, func(k policy.Counter) bool { return isSame(k, c.Counter) })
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

// looksSame reports whether a list shows two counters with the same bucket and key.
func looksSame(a, b policy.Counter) bool { return a.Bucket == b.Bucket && a.Key == b.Key }

// isSameCounter is stricter than [looksSame] for reported counters. If a param is both in the key and a placeholder, routes
// whose paths lack it have a counter of their own with the same readable key.
func isSameCounter(a, b policy.Counter) bool {
	return looksSame(a, b) && a.Name.Fingerprint() == b.Name.Fingerprint()
}
