package cluster

import "weir/leaky"

// store is a partition that this node holds, or its local table for a partition whose holder
// does not answer.
type store interface {
	Take(check *leaky.Check, at int64) leaky.Result
	Peek(check *leaky.Check, at int64) leaky.Result
	Charge(check *leaky.Check, at int64) leaky.Result
	Refund(check *leaky.Check, at int64) leaky.Result
	Reset(check *leaky.Check, at int64) leaky.Result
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
		case leaky.Charge:
			res = in.Charge(check, at)
		case leaky.Refund:
			res = in.Refund(check, at)
		case leaky.Reset:
			res = in.Reset(check, at)
		case leaky.Peek:
			res = peekAt(in, check, at)
		default:
			res = takeFrom(in, check, at)
		}
		results = append(results, res)
		if !res.Allowed && action == leaky.Take {
			break
		}
	}
	return results
}

func peekAt(in store, check *leaky.Check, at int64) leaky.Result {
	return check.Enforced(in.Peek(check, at))
}

func takeFrom(in store, check *leaky.Check, at int64) leaky.Result {
	if check.PeekOnly {
		return peekAt(in, check, at)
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
				in.Refund(&checks[j], at)
			}
			taken[j] = peekAt(in, &checks[j], at)
		}
		break
	}
	return results
}
