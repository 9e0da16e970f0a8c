package cluster

import (
	"weir/leaky"
	"weir/shard"
)

// store is a partition that this node holds, or its local table for a partition whose holder
// does not answer.
type store interface {
	Take(check *leaky.Check, at int64) leaky.Result
	Peek(check *leaky.Check, at int64) leaky.Result
	Charge(check *leaky.Check, at int64) leaky.Result
	Refund(check *leaky.Check, at int64) leaky.Result
	Reset(check *leaky.Check, at int64) leaky.Result
	Slots(action leaky.Action, check *leaky.Check, at int64) leaky.Result
}

// localStore is the store of a node that decides alone.
type localStore struct{ *shard.Table }

// Slots uses separate slots. The holder merges this table later, and the real ones would then be occupied
// by requests that have ended. A renewal is allowed, because the holder may have its slot.
func (s localStore) Slots(action leaky.Action, check *leaky.Check, at int64) leaky.Result {
	res := s.Table.ApplySlots(action, &aside([]leaky.Check{*check})[0], at, func(uint64) {})
	res.Allowed = res.Allowed || action == leaky.Renew
	return res
}

// apply runs the action for the checks in order, and appends their results.
func apply(action leaky.Action, in store, checks []leaky.Check, results []leaky.Result, at int64) []leaky.Result {
	if action == leaky.TakeAll {
		return takeAll(in, checks, results, at)
	}
	for i := range checks {
		check := &checks[i]
		var res leaky.Result
		switch action {
		case leaky.Take:
			res = takeFrom(in, check, at)
		case leaky.Peek:
			res = peekAt(in, check, at)
		default:
			res = adjust(action, in, check, at)
		}
		results = append(results, res)
		if !res.Allowed && action == leaky.Take {
			releaseSlots(in, checks[:i], results[len(results)-1-i:], at)
			break
		}
	}
	return results
}

// adjust runs an action that needs no room.
func adjust(action leaky.Action, in store, check *leaky.Check, at int64) leaky.Result {
	switch {
	case check.Rule.Kind() == leaky.Slots:
		return check.Enforced(in.Slots(action, check, at))
	case action == leaky.Charge:
		return in.Charge(check, at)
	case action == leaky.Refund:
		return in.Refund(check, at)
	case action == leaky.Reset:
		return in.Reset(check, at)
	}
	res := in.Peek(check, at) // there is nothing to release or renew
	res.Flags = leaky.Flags{Allowed: true}
	return res
}

// releaseSlots frees the slots that the checks have taken before another one refused.
func releaseSlots(in store, checks []leaky.Check, results []leaky.Result, at int64) {
	for i := range checks {
		if check := &checks[i]; check.Rule.Kind() == leaky.Slots && check.Refundable(results[i]) {
			results[i] = in.Slots(leaky.Release, check, at)
		}
	}
}

func peekAt(in store, check *leaky.Check, at int64) leaky.Result {
	if check.Rule.Kind() == leaky.Slots {
		return check.Enforced(in.Slots(leaky.Peek, check, at))
	}
	return check.Enforced(in.Peek(check, at))
}

func takeFrom(in store, check *leaky.Check, at int64) leaky.Result {
	if check.PeekOnly {
		return peekAt(in, check, at)
	}
	if check.Rule.Kind() == leaky.Slots {
		return check.Enforced(in.Slots(leaky.Take, check, at))
	}
	return check.Enforced(in.Take(check, at))
}

// takeAll takes all checks, or none if one is refused. In that case the results are those of a
// peek. The caller must hold the partition's lock, so that no other take comes between.
func takeAll(in store, checks []leaky.Check, results []leaky.Result, at int64) []leaky.Result {
	first, allowed := len(results), true
	for i := range checks {
		res := peekAt(in, &checks[i], at)
		allowed = allowed && res.Allowed
		results = append(results, res)
	}
	if !allowed {
		return results
	}
	taken := results[first:]
	for i := range checks {
		if taken[i] = takeFrom(in, &checks[i], at); taken[i].Allowed {
			continue
		}
		// Earlier checks have filled the same bucket, or the last room of the node.
		for j := range checks[:i] {
			if checks[j].Refundable(taken[j]) {
				adjust(leaky.Refund, in, &checks[j], at)
			}
			taken[j] = peekAt(in, &checks[j], at)
		}
		break
	}
	return results
}
