package leaky

// peekSpan peeks at an empty bucket of Fixed or Rolling. Others take several words, see package shard.
func (r Rule) peekSpan(cost int64) Result {
	if r.Bans() {
		return r.banned()
	}
	fits := cost >= 0 && cost <= r.limit
	return Result{Flags: Flags{Allowed: fits, Never: !fits}, Remaining: r.limit}
}

// takeSpan returns the result of a take from such a bucket.
func (r Rule) takeSpan(cost int64) Result {
	res := r.peekSpan(cost)
	if res.Allowed && cost > 0 {
		res.Remaining, res.ResetAfter = r.limit-cost, r.Window()
	}
	return res
}
