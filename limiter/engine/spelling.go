package engine

import (
	"maps"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"weir/policy"
)

// spellings has the flags of a policy.
type spellings struct {
	flags  []string
	warned []atomic.Int64 // by flag, the Unix hour of the latest warning
}

func newSpellings(p *policy.Policy) spellings {
	known := make(map[string]bool)
	add := func(b *policy.Bucket) {
		for _, f := range b.Flags {
			known[f.Flag] = true
		}
	}
	for _, b := range p.Buckets {
		add(b)
	}
	if p.Global != nil {
		add(p.Global)
	}
	if p.BypassFlag != "" {
		known[p.BypassFlag] = true
	}
	return spellings{slices.Sorted(maps.Keys(known)), make([]atomic.Int64, len(known))}
}

// WarnOfMisspelt logs a caller's flag that the policy has only in another case or without spaces,
// at most once an hour for each flag of the policy. Other unknown flags, such as FREE, are normal.
func (e *Engine) WarnOfMisspelt(p *InForce, flag string) {
	s := &p.spellings
	if slices.Contains(s.flags, flag) {
		return
	}
	bare := strings.ReplaceAll(strings.TrimSpace(flag), " ", "")
	at := slices.IndexFunc(s.flags, func(known string) bool { return strings.EqualFold(known, bare) })
	if at >= 0 && isFirstInHour(&s.warned[at], e.Now()) {
		const maxShown = 128
		e.Log.Warn("a caller's flag is ignored, and differs from the policy's only in case or spaces",
			"flag", flag[:min(len(flag), maxShown)], "expected", s.flags[at],
			"hint", "send the plan's name exactly as the policy has it")
	}
}

// isFirstInHour stores the Unix hour in last, and reports whether that has changed it.
func isFirstInHour(last *atomic.Int64, now time.Time) bool {
	hour := now.Unix() / 3600
	return last.Load() != hour && last.Swap(hour) != hour
}
