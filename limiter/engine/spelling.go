package engine

import (
	"maps"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"weir/policy"
)

// spellings has the flags, or names of plans, that the requests of a namespace can use. The node warns of a request whose flag
// differs from one of them only in case or spaces, because it is ignored.
type spellings struct {
	flags []string // flags has the flags of the namespace's buckets and its bypass flag, sorted.
	// warned limits the warnings to one an hour for each flag. It has the Unix hour of the latest one, by the index in flags. 0
	// means none.
	warned []atomic.Int64
}

func newSpellings(ns *policy.Namespace) spellings {
	known := make(map[string]bool)
	for _, b := range ns.UsableBuckets() {
		for _, f := range b.Flags {
			known[f.Flag] = true
		}
	}
	if ns.BypassFlag != "" {
		known[ns.BypassFlag] = true
	}
	return spellings{slices.Sorted(maps.Keys(known)), make([]atomic.Int64, len(known))}
}

// WarnOfMisspelt logs a caller's flag that differs from a flag of the policy only in case or spaces. It does so at most once an
// hour for each flag of the policy. Other unknown flags, such as FREE, are normal.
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
