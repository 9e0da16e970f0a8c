package txn

import (
	"context"
	"slices"
	"sync/atomic"

	"weir/leaky"
)

// Callers race only for the last units of a count, so a peek is usually a wasted round. While a count is less than half full,
// takeAll therefore takes it in the first round. The holder makes sure of that condition: each check comes with a guard, which is
// a peek for its cost plus half the limit. A group with a refused guard is only peeked at.
//
// This saves three nodes 7 to 13 % of their CPU time for the route of bench/compare/team.yaml in mode all. Builds with and
// without it got the same calls at the same time on a busy machine, where equal builds differed by 1 to 6 %.

const (
	// burstRequests is how many requests a burst could take from a count within a round trip. A count gets a guard only if its
	// limit admits at least that many. A count that has fewer left is near its limit.
	burstRequests = 100
	// maxGuarded is the most checks that a transaction with guards may have.
	maxGuarded = 16
)

// NearLimit remembers counts that were lately more than half full, so that callers near their limit do not cause a refund with
// each request. It may forget any count. It is safe for concurrent use.
type NearLimit [1 << 14]atomic.Uint64

func (s *NearLimit) slot(c *leaky.Check) *atomic.Uint64 { return &s[c.Fingerprint>>1%uint64(len(s))] }

func (s *NearLimit) has(c *leaky.Check) bool { return s.slot(c).Load() == c.Fingerprint }

// note remembers the counts that a finished transaction has found more than half full, and forgets its other counts. After a
// degraded result, it remembers all.
func (s *NearLimit) note(t *Txn) {
	for i := range t.Checks {
		switch c, o := &t.Checks[i], &t.Outcomes[i]; {
		case !guardable(c):
		case t.Degraded || o.Remaining < guard(*c).Cost:
			s.slot(c).Store(c.Fingerprint)
		case s.has(c):
			s.slot(c).Store(0)
		}
	}
}

// guardable reports whether a check may be taken with a guard: its limit is large, and a refund would undo the take.
func guardable(c *leaky.Check) bool {
	if kind := c.Rule.Traits(); !kind.Drains && !kind.Counts {
		return false
	}
	if c.Penalty != nil { // A refused guard would start the penalty.
		return false
	}
	return !c.PeekOnly && !c.Shadow && c.Wait == 0 && max(c.Cost, 1) <= c.Rule.Limit()/burstRequests
}

// guard returns the peek that is allowed only if half of the count remains after the check.
func guard(c leaky.Check) leaky.Check {
	c.PeekOnly, c.Cost = true, c.Cost+c.Rule.Limit()/2
	return c
}

// canGuard reports whether the open transactions may take in their first round, with guards. Half of each count must suffice for
// all of them, so that no transaction loses a unit to a later one.
func (e *Executor) canGuard() bool {
	clear(e.claims)
	nearLimit := e.store.NearLimit()
	for _, t := range e.open {
		if len(t.Checks) > maxGuarded {
			return false
		}
		for i := range t.Checks {
			c := &t.Checks[i]
			if c.PeekOnly && c.Shadow { // Such a check neither takes nor refuses.
				continue
			}
			if !guardable(c) || nearLimit.has(c) {
				return false
			}
			all := e.claims[c.Fingerprint].with(c, c.Rule.Limit()/2)
			if !all.fits() {
				return false
			}
			e.claims[c.Fingerprint] = all
		}
	}
	return true
}

// sendGuarded sends the added groups with guards. It takes the groups whose counts are less than half full, and peeks at the
// others.
func (e *Executor) sendGuarded(ctx context.Context, round Round) {
	e.guarded = e.guarded[:0]
	for i, checks := range e.checks {
		from := len(e.guarded)
		for _, c := range checks {
			e.guarded = append(e.guarded, guard(c))
		}
		e.guarded = append(e.guarded, checks...)
		e.checks[i] = e.guarded[from:]
	}
	round.Action = leaky.TakeAll
	for i, reply := range e.store.Decide(ctx, e.checks, round) {
		g := &e.groups[i]
		guards := reply.Results[:len(reply.Results)/2]
		taken := len(guards) > 0 && !slices.ContainsFunc(reply.Results, func(r leaky.Result) bool { return !r.Allowed })
		reply.Results = reply.Results[len(guards):]
		if round.Action = leaky.Peek; taken {
			g.keep(&Reply{Results: guards, Unreached: reply.Unreached}, &round) // The guards show the counts before the take.
			round.Action = leaky.TakeAll
		}
		g.keep(&reply, &round)
	}
	e.groups, e.checks = e.groups[:0], e.checks[:0]
}
