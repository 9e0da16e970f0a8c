package txn

import (
	"time"

	"weir/leaky"
	"weir/shard"
)

// Outcome is what became of one check.
type Outcome struct {
	leaky.Result
	// Cause says where the result comes from: the holder's exact count, this node's own count, an approximate count, or no count
	// at all, because a node was full or unreachable or an earlier check has refused.
	Cause Cause
	// Leads is true if the check is among the [Txn].Leading checks of its transaction, whose units stay spent even if a later
	// check refuses.
	Leads  bool
	Excess int64 // Excess is how many units of a period, or slots, are used beyond the limit. Remaining is then 0, never negative.

	// withheld has the units and the time by which a running penalty has lowered Remaining and lengthened ResetAfter, so that
	// [Outcome.Counted] can return the count's real state.
	withheld withheld
}

// setRemaining sets Remaining, or Excess if units is negative.
func (o *Outcome) setRemaining(units int64) { o.Remaining, o.Excess = max(units, 0), max(-units, 0) }

// Cause says where the result of an outcome comes from.
type Cause uint8

const (
	NotReached   Cause = iota // NotReached means that an earlier check has refused, so there is no result.
	Unreachable               // Unreachable means that no node has decided, so the result follows from the options.
	Full                      // Full means that the node has no capacity for the count, and no approximate count applies.
	Approximated              // Approximated means that an approximate count has decided, which may be too high.
	DecidedAlone              // DecidedAlone means that no holder has answered, so this node has decided.
	Decided                   // Decided means that the holder has decided by the exact count.
)

// UnknownWait is the wait after a refusal that no bucket has computed.
const UnknownWait = time.Second

// Answered reports whether a node has answered the check.
func (o *Outcome) Answered() bool { return o.Cause >= Full }

// Computed reports whether a count, exact or approximate, has produced the result.
func (o *Outcome) Computed() bool { return o.Cause >= Approximated }

// AtHolder reports whether the holder has counted the check, exactly or approximately, so that a refund finds the units of a
// take.
func (o *Outcome) AtHolder() bool { return o.Cause == Decided || o.Remedy == leaky.Stored }

// Stated returns the result to show to the caller. A refusal that no count has computed gets [UnknownWait].
func (o *Outcome) Stated() leaky.Result {
	if o.Computed() || o.Allowed && !o.ShadowRefused {
		return o.Result
	}
	return leaky.Result{RetryAfter: UnknownWait, ResetAfter: UnknownWait}
}

// Refused reports whether a check has refused.
func (t *Txn) Refused() bool { return t.refused }

// Delay returns how long an allowed take or peek must wait for its turn, and clears that from its outcomes.
func (t *Txn) Delay() (delay time.Duration) {
	for i := range t.Checks {
		if o := &t.Outcomes[i]; t.Checks[i].Wait > 0 && o.Allowed {
			delay, o.RetryAfter = max(delay, o.RetryAfter), 0
		}
	}
	if t.refused || t.Action.Adjusts() {
		return 0
	}
	return delay
}

// Exhausted reports whether a bucket has refused the check, rather than a failure.
func (o *Outcome) Exhausted() bool { return !o.Allowed && o.Computed() }

// Taken reports whether holders have taken all checks, so that a refund of the transaction returns no units of other callers.
func (t *Txn) Taken() bool {
	if !t.Action.Takes() || t.refused {
		return false
	}
	for i := range t.Outcomes {
		o := &t.Outcomes[i]
		hasNoUnits := t.Checks[i].Cost == 0 || o.ShadowRefused
		lostNothing := o.NoCapacity && hasNoUnits
		if !o.AtHolder() && !lostNothing {
			return false
		}
	}
	return true
}

// keep stores the store's reply about a group in the outcomes of its transaction.
func (g *group) keep(reply *Reply, round *Round) {
	t := g.txn
	t.Degraded = t.Degraded || reply.Degraded
	for i := range g.to - g.from {
		o := &t.Outcomes[g.from+i]
		switch {
		case i < len(reply.Results):
			*o = Outcome{Result: reply.Results[i], Cause: Decided}
			o.setRemaining(o.Remaining)
			if t.Checks[g.from+i].Penalty != nil {
				o.withhold(round.Action)
			}
			if o.NoCapacity {
				t.Degraded = true
				o.Remedy = o.Remedy.If(!reply.Unreached) // A refund goes to the holder, but these units are on this node.
				round.withoutCapacity(&t.Checks[g.from+i], o)
			} else if reply.Unreached {
				o.Cause = DecidedAlone
			}
		case len(reply.Results) == 0:
			*o = round.unreachable(&t.Checks[g.from+i], round.Action)
		default:
			return
		}
		t.refused = t.refused || !o.Allowed
	}
	if len(t.parts) > 0 {
		g.keepParts(round.Action)
	}
}

// withoutCapacity completes the outcome of a check whose result has the flag NoCapacity, by the round's OnFull. Only an approximate
// count refuses with a wait.
func (r *Round) withoutCapacity(c *leaky.Check, o *Outcome) {
	o.Cause = Full
	refuses := !o.Allowed || o.ShadowRefused
	switch {
	case r.OnFull == shard.Refuse:
		o.Allowed = o.Allowed && !(r.Action == leaky.Charge && r.ChargesRefuse)
	case r.OnFull == shard.Admit:
	// This can apply even to a billed quota, whose count may have inherited approximate units before an edit made it billed.
	case refuses && o.RetryAfter > 0:
		o.Cause = Approximated
	case !refuses && !c.Billed:
		o.Cause = Approximated
	}
}

// unreachable returns the outcome of a check that no node has decided: a refusal with [Deny],
// or else the result of an empty count. Bans and costs above the limit refuse anyway.
func (o *Options) unreachable(c *leaky.Check, action leaky.Action) Outcome {
	var r leaky.Result
	switch {
	case action == leaky.Charge && o.ChargesRefuse:
		r = c.Rule.Balance(c.Rule.Charge(0, 0, c.Cost), 0)
		r.Allowed = o.OnUnreachable != Deny
	case action.Adjusts():
		r.Allowed = true
	case c.Impossible():
		return Outcome{Result: c.Rule.Peek(0, 0, c.Cost), Cause: DecidedAlone}
	case o.OnUnreachable == Deny && c.Cost > 0:
	case o.OnUnreachable == Deny && c.Penalty != nil: // A penalty could refuse even a cost of 0.
	case action == leaky.Take:
		_, r = c.Rule.Take(0, 0, c.Cost)
	default:
		r = c.Rule.Peek(0, 0, c.Cost)
	}
	outcome := Outcome{Result: c.Enforced(r), Cause: Unreachable}
	outcome.setRemaining(r.Remaining)
	return outcome
}
