package limiter

// A pause only fills a window, so a refund would shorten it, and the window's word cannot tell a pause from a line of
// turns. So a pause also closes a gate: a bucket with the same key and group, from which nobody takes. The clients use the
// same gate for requeue. During a pause, a refund with wait gives nothing back. Reading the gate takes a round trip, so
// other refunds do not. A pause that begins within that round trip is shortened by the one refund.

import (
	"context"
	"time"

	"weir/internal/txn"
	"weir/leaky"
	"weir/policy"
)

const (
	gateWindow    = "999983ms"  // as in clients/go/requeue.go
	gateTolerance = time.Second // by which the ends of a pause in a window and in its gate may differ
)

// gateOf returns the check of a valid limit's gate, which lies in the same partition. It has the limit's pause.
func gateOf(keys policy.Keys, limit *policy.Limit) leaky.Check {
	gate, _ := keys.Check(&policy.Limit{Key: limit.Key, Group: limit.Group, Limit: 1, Window: gateWindow, Pause: limit.Pause})
	return gate
}

// addGates makes a charge close the gates of the limits that it pauses. The answer leaves them out.
func (c *Checks) addGates(keys policy.Keys) {
	for i := range c.Limits {
		if c.Limits[i].Pause != "" {
			c.checks = append(c.checks, gateOf(keys, &c.Limits[i]))
		}
	}
}

// keepPauses cancels the refunds with wait to windows that are paused, or that one of the planned calls is about to pause.
func (l *Limiter) keepPauses(ctx context.Context, calls ...*Checks) {
	var refunds []*leaky.Check
	var peeks []*txn.Txn // of each refund's gate and window
	for _, c := range calls {
		if c.Action != leaky.Refund {
			continue
		}
		for i, at := range c.at {
			if refund := &c.checks[at]; refund.Wait > 0 && refund.Cost > 0 {
				window := leaky.Check{Partition: refund.Partition, Fingerprint: refund.Fingerprint, Rule: refund.Rule, Wait: refund.Wait}
				refunds = append(refunds, refund)
				peeks = append(peeks, &txn.Txn{Action: leaky.Peek, Checks: []leaky.Check{gateOf(l.engine.Keys, &c.Limits[i]), window}})
			}
		}
	}
	if len(refunds) == 0 {
		return
	}
	l.engine.Run(ctx, l.engine.InForce(), txn.Options{MoreFollows: true}, peeks...)
	pausing := pausedBy(calls)
	for i, refund := range refunds {
		if pausing[refund.Fingerprint] || isPaused(&peeks[i].Outcomes[0], &peeks[i].Outcomes[1]) {
			refund.Cost = 0
		}
	}
}

// pausedBy returns the fingerprints of the windows that the calls pause.
func pausedBy(calls []*Checks) map[uint64]bool {
	paused := make(map[uint64]bool)
	for _, c := range calls {
		for i, at := range c.at {
			if c.Limits[i].Pause != "" {
				paused[c.checks[at].Fingerprint] = true
			}
		}
	}
	return paused
}

// isPaused reports whether a closed gate belongs to a pause of this window. A reset ends a pause but leaves its gate
// closed, and all windows of a key share one gate. So the window must be full, and stay in use for as long.
func isPaused(gate, window *txn.Outcome) bool {
	isClosed := gate.Computed() && gate.ResetAfter > 0
	return isClosed && window.Remaining == 0 && gate.ResetAfter <= window.ResetAfter+gateTolerance
}
