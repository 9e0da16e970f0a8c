package txn

import (
	"context"
	"slices"
	"sync/atomic"

	"weir/leaky"
)

// Callers race only for the last units of a count. So while a count has plenty of units, which means that it is less than half
// full, takeAll takes it in its first round. The holder makes sure of that: each check comes with a guard, a peek for half the
// limit, and a group with a refused guard is only peeked at.
//
// This saves three nodes 7 to 13 % of their CPU time for the route of bench/compare/team.yaml in mode all. Builds with and
// without it got the same calls at the same time on a busy machine, where equal builds differed by 1 to 6 %.

const (
	// burstRequests is how many requests an empty count must admit to get a guard. A burst could fill a smaller one within a round trip.
	burstRequests = 100
	// maxGuarded is the most checks that a transaction with guards may have.
	maxGuarded = 16
)

// NearLimit remembers counts that were lately more than half full, so that callers near their limit do not cause a refund with
// each request. It may forget any count. It is safe for concurrent use.
type NearLimit [1 << 14]atomic.Uint64

func (s *NearLimit) slot(c *leaky.Check) *atomic.Uint64 { return &s[c.Fingerprint>>1%uint64(len(s))] }

func (s *NearLimit) has(c *leaky.Check) bool { return s.slot(c).Load() == c.Fingerprint }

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

// guardable reports whether the count is large, and a refund undoes the check.
func guardable(c *leaky.Check) bool {
	if kind := c.Rule.Traits(); !kind.Drains && !kind.Counts {
		return false
	}
	if c.Penalty != nil { // a refused guard would start it
		return false
	}
	return !c.PeekOnly && !c.Shadow && c.Wait == 0 && max(c.Cost, 1) <= c.Rule.Limit()/burstRequests
}

func guard(c leaky.Check) leaky.Check {
	c.PeekOnly, c.Cost = true, c.Cost+c.Rule.Limit()/2
	return c
}

// canGuard reports whether the open transactions may take in their first round. Half of each count must
// suffice for all of them, so that none loses a unit to a later one.
func (e *Executor) canGuard() bool {
	clear(e.claims)
	nearLimit := e.store.NearLimit()
	for _, t := range e.open {
		if len(t.Checks) > maxGuarded {
			return false
		}
		for i := range t.Checks {
			c := &t.Checks[i]
			if c.PeekOnly && c.Shadow { // it neither takes nor refuses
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

// sendGuarded takes those of the added groups that have plenty of units, and peeks at the others.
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
			g.keep(&Reply{Results: guards, Unreached: reply.Unreached}, &round) // they show the counts before the take
			round.Action = leaky.TakeAll
		}
		g.keep(&reply, &round)
	}
	e.groups, e.checks = e.groups[:0], e.checks[:0]
}
