package preview

import (
	"context"
	"time"

	"weir/internal/engine"
)

// Spares reports whether a loss of counts has happened before all periods began that a selection had at an instant.
//
// Several losses are reported as one, with the time of the first and the end of the last. A loss lasts at least until
// [engine.CountsEnd], so its end shows whether there may have been a later one.
func Spares(ctx context.Context, v *Previewer, s engine.Selection, at, first, until time.Time) bool {
	r := v.engine.NewReader(ctx)
	r.Now = at
	r.Paced = true
	beganLater := func(start int64) bool {
		const rounding = time.Minute // of the end, and between the clocks of nodes
		began := time.Unix(start, 0)
		return first.Before(began) && until.Add(rounding).Before(engine.CountsEnd(r.Policy.Policy, began))
	}
	earliest := at.Unix()
	for _, b := range r.Policy.Buckets { // the names may be lost, too
		isSelected := s.Buckets == nil || s.Buckets(b)
		if b.Period.IsZero() || !isSelected {
			continue
		}
		record, _ := r.Policy.Calendar(b)
		periods := record.History.Finder(b.Period)
		start := periods.Start(at, 0, "")
		if s.Previous {
			start = periods.Start(start.Add(-time.Second), 0, "")
		}
		earliest = min(earliest, start.Unix())
	}
	if !beganLater(earliest) {
		return false
	}
	for c := range r.Reported(s) { // customers may have billing days and zones
		earliest = min(earliest, c.Name.Starts())
	}
	return r.Err() == nil && beganLater(earliest)
}
