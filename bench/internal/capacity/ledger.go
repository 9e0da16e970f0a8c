package capacity

import (
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"weir/leaky"
	"weir/policy"
)

// clockSkew is how far the clocks of the nodes may be from that of the test.
const clockSkew = 5 * time.Second

// count is one key of a bucket.
type count struct {
	bucket   *policy.Bucket
	rule     leaky.Rule
	reader   *request // the first that spends it
	isShared bool     // real callers spend it, too
	wasAsked bool     // in a step that was compared
}

func (c *count) kind() *leaky.Traits { return c.rule.Traits() }

// tally counts the answers to a request during one step.
type tally struct{ allowed, refused atomic.Int64 }

// entry has the units of one count during a step.
type entry struct {
	*count
	from, to       time.Time
	before, after  int64 // remaining, as the cluster says
	asked, allowed int64 // as the test has seen
}

// Verification says what the test has compared, by the names of the buckets.
type Verification struct {
	Steps       int      `json:"steps"`        // that were compared
	Limits      []string `json:"limits"`       // asked for more than their limit, and compared with it
	Counts      []string `json:"counts"`       // whose counts were compared with the answers
	Released    []string `json:"released"`     // whose slots were compared with those before the step
	NotCompared []string `json:"not_compared"` // all others of the tested routes
	Faults      []string `json:"faults"`

	Reasons map[string]string `json:"not_compared_reasons"` // for each of NotCompared
}

// readers returns enough requests to peek at all counts.
func (t *traffic) readers() []*request {
	return slices.DeleteFunc(slices.Clone(t.requests), func(r *request) bool {
		return !slices.ContainsFunc(r.spends, func(s spend) bool { return s.reader == r })
	})
}

// compare compares the answers of a step with the units that remained before and after it, and clears the tallies.
func (v *Verification) compare(t *traffic, before, after map[*count]int64, from, to time.Time) {
	v.Steps++
	entries := make(map[*count]*entry)
	for _, c := range t.counts {
		entries[c] = &entry{count: c, from: from, to: to, before: before[c], after: after[c]}
	}
	for _, r := range t.requests {
		for _, s := range r.spends {
			entries[s.count].allowed += s.cost * r.allowed.Load()
			entries[s.count].asked += s.cost * (r.allowed.Load() + r.refused.Load())
		}
	}
	for _, r := range t.requests {
		mayRefuse := slices.ContainsFunc(r.spends, func(s spend) bool { return entries[s.count].mayRefuse() })
		if r.refused.Load() > 0 && !mayRefuse {
			v.Faults = append(v.Faults, fmt.Sprintf("%s: %s was refused within its limits", r.Route, r.caller()))
		}
		r.allowed.Store(0)
		r.refused.Store(0)
	}
	for _, e := range entries {
		v.compareEntry(e)
	}
	slices.Sort(v.Faults)
}

func (v *Verification) compareEntry(e *entry) {
	e.wasAsked = e.wasAsked || e.asked > 0
	if e.asked == 0 || e.isShared || e.bucket.Shadow {
		return
	}
	name := e.bucket.Name
	fault := func(format string, args ...any) {
		v.Faults = append(v.Faults, name+" of "+e.reader.caller()+": "+fmt.Sprintf(format, args...))
	}
	counted := e.before - e.after
	hidesCount := e.bucket.BlockFor != nil && e.after <= 0 // a blocked key has nothing left
	if e.kind().Tickets {
		if hidesCount {
			return
		}
		v.Released = insert(v.Released, name)
		if counted > 0 {
			fault("%d slots are still held", counted)
		}
		return
	}
	if most := e.most(); e.asked > most {
		v.Limits = insert(v.Limits, name)
		if e.allowed > most {
			fault("%d units were allowed, but the limit permits %d", e.allowed, most)
		}
	}
	if !e.keepsUnits() || hidesCount {
		return
	}
	v.Counts = insert(v.Counts, name)
	// A request that a later bucket refuses may stay counted.
	if counted < e.allowed || counted > e.asked {
		fault("%d of %d units were allowed, but the cluster has counted %d", e.allowed, e.asked, counted)
	}
}

// wasBlocked reports whether a block may have hidden the remaining units before the step.
func (e *entry) wasBlocked() bool { return e.bucket.BlockFor != nil && e.before <= 0 }

func (e *entry) mayRefuse() bool {
	if e.bucket.Shadow {
		return false
	}
	return e.isShared || e.bucket.BlockFor != nil || max(e.asked, 1) > e.before
}

// keepsUnits reports whether no unit can have returned during the step.
func (e *entry) keepsUnits() bool {
	if e.wasBlocked() {
		return false
	}
	if e.kind().Calendar {
		return e.periodEnds() == 0
	}
	wasEmpty := e.before == e.rule.Limit()
	return e.kind().Counts && wasEmpty && e.to.Sub(e.from) < e.rule.Window()
}

// most returns how many units a correct cluster allows at most.
func (e *entry) most() int64 {
	limit := e.rule.Limit()
	left := max(e.before, 0)
	if e.wasBlocked() {
		left = limit
	}
	switch {
	case e.keepsUnits():
		return left
	case e.kind().Calendar:
		return left + limit*e.periodEnds()
	}
	windows := float64(e.to.Sub(e.from)) / float64(e.rule.Window())
	if e.kind().Drains {
		return left + int64(windows*float64(limit)) + 1 // a part of a unit had drained before
	}
	return left + limit*(int64(windows)+1)
}

// periodEnds returns how many periods may have ended during the step.
func (e *entry) periodEnds() (n int64) {
	period := e.bucket.Period
	for end := period.End(e.from.Add(-clockSkew)); end.Before(e.to.Add(clockSkew)); end = period.End(end) {
		n++
	}
	return n
}

// conclude lists the buckets of the traffic that nothing was compared with, and reports whether the others are right.
func (v *Verification) conclude(t *traffic) (verified bool) {
	compared := slices.Concat(v.Limits, v.Counts, v.Released)
	v.Reasons = make(map[string]string)
	for _, c := range t.counts {
		name := c.bucket.Name
		if slices.Contains(compared, name) {
			continue
		}
		v.NotCompared = insert(v.NotCompared, name)
		if c.wasAsked || v.Reasons[name] == "" {
			v.Reasons[name] = v.whyNotCompared(c)
		}
	}
	return len(compared) > 0 && len(v.Faults) == 0
}

// whyNotCompared returns the reason for a count that compareEntry has passed over in every step.
func (v *Verification) whyNotCompared(c *count) string {
	switch {
	case c.isShared:
		return "real callers share its count"
	case c.bucket.Shadow:
		return "it is in shadow mode"
	case v.Steps == 0:
		return "no step could be compared"
	case !c.wasAsked:
		return "no request has spent it"
	case c.kind().Tickets:
		return "block_for hides its slots"
	}
	return "no key asked for more than it may get, and units can return during a step"
}

// insert adds a name to a sorted set.
func insert(names []string, name string) []string {
	at, found := slices.BinarySearch(names, name)
	if found {
		return names
	}
	return slices.Insert(names, at, name)
}
