package leaky

import "time"

// UsesTurns reports whether the check waits for a turn in a bucket that drains, or pauses one. Such a word can lie
// further ahead than its rule allows, so only [Check.Turn] may change it.
func (c *Check) UsesTurns() bool { return c.Wait|c.Until != 0 && !c.Rule.Traits().Absolute() }

// Turn applies an action to the word of a check that [Check.UsesTurns], and returns the word to store. In an allowed take or
// peek, RetryAfter is the delay until the request's turn.
//
// A take spends its units as if it arrived at its turn. So the requests that go ahead keep to the rate in any interval.
func (c *Check) Turn(action Action, w Word, now int64) (Word, Result) {
	r, used := c.Rule, max(int64(w)-now, 0)
	if r.Bans() && !action.Adjusts() {
		return w, r.banned()
	}
	var res Result
	cost := min(max(c.Cost, 0), int64(2*MaxWindow)/r.interval) * r.interval
	delay := max(used+cost-r.burst(), 0)
	switch {
	case action == Reset:
		used, res.Allowed = 0, true
	case r.Bans():
		return w, r.Balance(w, now)
	case action == Refund:
		used, res.Allowed = max(used-cost, 0), true
	case action == Charge:
		res.Allowed = true
		used = max(used, min(used+cost, r.depth()+int64(c.Wait)))
		if c.Until > 0 {
			used = max(used, int64(c.Until)+r.burst()-r.interval)
		}
	case action.Adjusts() || c.Cost == 0:
		res.Allowed = true
	case c.Cost < 0 || c.Cost > r.limit:
		res.Never = true
	case delay > int64(c.Wait):
		res.RetryAfter = time.Duration(delay) - c.Wait
	default:
		res.Allowed, res.RetryAfter = true, max(time.Duration(delay), c.Until)
		if action.Takes() {
			used = max(used, int64(res.RetryAfter)) + cost
		}
	}
	res.Remaining, res.ResetAfter = max(r.burst()-used, 0)/r.interval, time.Duration(used)
	if used == 0 {
		return 0, res
	}
	return Word(now + used), res
}
