package limiter

import (
	"slices"
	"time"

	"weir/internal/kinds"
	"weir/internal/txn"
	"weir/leaky"
)

// verdict returns which of n checks an answer reports as its refusal, or -1. It is the one with the longest wait,
// because a client that returns earlier is refused again. Of waits that look equal it is the first: two
// nodes do not read their clocks at one instant. wait reports whether a check competes.
func verdict(n int, wait func(i int) (_ time.Duration, refuses bool)) int {
	at, longest := -1, millis(0)
	for i := range n {
		if d, refuses := wait(i); refuses && (at < 0 || ceilMillis(d) > longest) {
			at, longest = i, ceilMillis(d)
		}
	}
	return at
}

// refusalOf returns the verdict of a transaction. If its buckets count in order, the first exhausted one ends it.
// A failure comes last, because an exhausted bucket refuses whatever that one would answer.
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
			return retryAfter(t.Checks[i].Rule, o.Result), true
		}
		return -time.Second, !t.Outcomes[i].Allowed
	})
}

// retryAfter returns the wait that a refused client is asked for. No wait helps a cost above the limit.
// Such a client gets one window, like a banned one, so that it does not retry in a loop.
func retryAfter(rule leaky.Rule, r leaky.Result) time.Duration {
	if r.Never && kinds.Of(rule.Kind()).Calendar {
		return r.ResetAfter
	}
	if r.Never {
		return rule.Window()
	}
	return r.RetryAfter
}
