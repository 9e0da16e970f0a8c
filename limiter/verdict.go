package limiter

import (
	"slices"
	"time"

	"weir/cluster/txn"
	"weir/limiter/engine"
)

// verdict returns which of n checks an answer reports as its refusal, or -1. wait returns a check's wait, and whether the check
// refuses. The longest wait wins, because a client that returns earlier is refused again. Among waits that are equal in
// milliseconds the first wins, because two nodes do not read their clocks at one instant.
func verdict(n int, wait func(i int) (_ time.Duration, refuses bool)) int {
	at, longest := -1, millis(0)
	for i := range n {
		if d, refuses := wait(i); refuses && (at < 0 || ceilMillis(d) > longest) {
			at, longest = i, ceilMillis(d)
		}
	}
	return at
}

// refusalOf returns the index of the check that a transaction reports as its refusal, or -1. With inOrder, it ignores the checks
// after the first exhausted one. A check that a failure has refused ranks last, because an exhausted bucket refuses whatever that
// check would answer.
func refusalOf(t *txn.Txn, inOrder bool) int {
	if !t.Refused() {
		return -1
	}
	n := len(t.Outcomes)
	if first := slices.IndexFunc(t.Outcomes, func(o txn.Outcome) bool { return o.Exhausted() }); inOrder && first >= 0 {
		n = first + 1
	}
	return verdict(n, func(i int) (time.Duration, bool) {
		if o := &t.Outcomes[i]; o.Exhausted() {
			return engine.RetryAfter(t.Checks[i].Rule, o.Result), true
		}
		return -time.Second, !t.Outcomes[i].Allowed
	})
}

// reasonOf returns why the outcome at that index refuses. It is empty for the index -1.
func reasonOf(t *txn.Txn, at int) Reason {
	switch {
	case at < 0:
		return ""
	case t.Outcomes[at].Cause == txn.Full:
		return ReasonFull
	case t.Outcomes[at].Cause == txn.Unreachable:
		return ReasonUnreachable
	case t.Checks[at].Rule.Traits().Tickets && !t.Checks[at].Rule.Bans():
		return ReasonConcurrency
	}
	return ReasonBucket
}

// upTo returns the outcomes that an answer lists. For a take, they end with the refusal at that index.
func upTo(t *txn.Txn, refusal int) []txn.Outcome {
	if refusal >= 0 && t.Action.Takes() && !t.Each {
		return t.Outcomes[:refusal+1]
	}
	return t.Outcomes
}
