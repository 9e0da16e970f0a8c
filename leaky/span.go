package leaky

// peekSpan peeks at an empty count of Fixed or Rolling. A count with units takes several words, so package shard decides it.
func (r Rule) peekSpan(cost int64) Result {
	if r.Bans() {
		return r.banned()
	}
	fits := cost >= 0 && cost <= r.limit
	return Result{Allowed: fits, Never: !fits, Remaining: r.limit}
}

// takeSpan returns the result of a take from an empty bucket of Fixed or Rolling.
func (r Rule) takeSpan(cost int64) Result {
	res := r.peekSpan(cost)
	if res.Allowed && cost > 0 {
		res.Remaining, res.ResetAfter = r.limit-cost, r.Window()
	}
	return res
}
