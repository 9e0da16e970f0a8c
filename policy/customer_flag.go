package policy

import (
	"time"

	"weir/internal/names"
	"weir/internal/override"
)

// FlagOf returns the plan of a reported counter: the flag that selects its limit, unless the customer has a limit of its
// own. It is empty if the customer has none of the bucket's flags.
//
// A name remembers only the flag that requests have brought. If the override that may have replaced it has ended or changed
// since the end of the period, the limit of the last take tells the plan.
func (p *Policy) FlagOf(n names.Name, overrides *override.Index, now time.Time) string {
	b, f := p.BucketOf(n), n.Fields()
	var ts terms
	for _, s := range SubjectsOf(f.Key) {
		ts = ts.append(overrides, s, now.UnixNano())
	}
	plan, from := ts.latest((*override.Terms).Plan)
	end := time.Unix(p.Ends(b, n), 0)
	coversEnd := plan != nil && from.At < end.UnixNano()
	if now.Before(end) || coversEnd {
		if best := b.bestFlag([]string{f.Flag}, plan); best != nil {
			return best.Flag
		}
		return ""
	}
	limitOf := func(flag string) int64 {
		return b.ruleFor(brought{names.NoLimit, []string{flag}}, nil, nil).Limit()
	}
	if f.OwnLimit != names.NoLimit || limitOf(f.Flag) == f.Limit {
		return f.Flag
	}
	for _, other := range b.Flags {
		if limitOf(other.Flag) == f.Limit {
			return other.Flag
		}
	}
	return f.Flag
}
