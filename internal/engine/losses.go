package engine

import (
	"time"

	"weir/policy"
)

// CountsEnd returns until when the counts of a policy's buckets matter if they are lost at an instant: until their periods
// end, and while lists of usage show them as the previous ones. Buckets that drain make up for a loss by themselves, so
// they count for an hour at most.
func CountsEnd(p *policy.Policy, at time.Time) time.Time {
	var longest time.Duration
	for _, b := range p.Buckets {
		switch {
		case b.Period.IsZero():
			longest = max(longest, min(b.Window(), time.Hour))
		case b.Report:
			longest = max(longest, b.Period.End(b.Period.End(at)).Sub(at))
		default:
			longest = max(longest, b.Period.End(at).Sub(at))
		}
	}
	return at.Add(longest)
}
