package limiter

import (
	"cmp"
	"time"

	"weir/cluster/txn"
	"weir/leaky"
	"weir/policy/fastjson"
)

// These rules apply if something changes between a take and its refund:
//
//   - After a change of a cost, limit, plan or override, the units of the take return. In a window, they are a share of
//     the take's limit.
//   - If the route whose path supplies the key's param is removed, the node cannot find the count, and the take stays
//     counted.
//   - After a reset, the refund lowers the new count, though not below 0. Five refunds after a reset and eight new
//     requests leave 3.
//   - A take that a node has decided alone, while it was cut off, stays counted. The holder may never learn of it, so a
//     refund could return another request's units.
//
// Refunds in periods are exact, also at their end. Other kinds may gain one request for each that is under way, because
// its units may have begun to return by themselves. After a split, the refund of an earlier take can also return the
// other side's units in a window.
//
// A response waits for its refund, so a visitor that has read the whole response finds the units with its next request. The
// response's rate limit headers show the count before the refund. If the visitor leaves so early that the middleware skips the
// application, the request is refunded, whatever refund_on lists. Every request stays counted if no client reports its status, as
// in weir replay. A request that names its buckets, and lists one with refund_on before another, is decided in mode all.

// Receipt is the part of a take's answer that later calls about the same request need.
type Receipt struct {
	ReservedAt string        // ReservedAt is set if a period has counted. It directs a charge or a refund to that period.
	Hold       string        // Hold is set if the take holds slots. It releases or renews them.
	HoldFor    time.Duration // HoldFor is the time until the first of these slots frees itself.

	// enforcedFor is HoldFor without the buckets in shadow mode, or nil if that makes no difference. It is 0 if no other bucket has slots.
	enforcedFor *time.Duration
}

// receipt returns the receipt of a take that was planned at that instant.
func (l *Limiter) receipt(t *txn.Txn, now time.Time) (r Receipt) {
	if !t.Refused() {
		r.Hold, r.HoldFor = l.engine.Keys.Holds().Hold(t.Checks)
		if lasts := enforcedHold(t.Checks); lasts != r.HoldFor {
			r.enforcedFor = new(lasts)
		}
	}
	for i := 0; i < len(t.Checks) && (t.Each || !t.Refused()); i++ {
		if t.Outcomes[i].Allowed && t.Checks[i].Rule.Traits().Calendar {
			r.ReservedAt = formatInstant(now)
		}
	}
	return r
}

// enforcedHold returns the shortest hold of the slots that a take occupies in enforced buckets, or 0 if it occupies none.
func enforcedHold(checks []leaky.Check) (shortest time.Duration) {
	for i := range checks {
		if c := &checks[i]; c.Rule.Traits().Tickets && c.Cost > 0 && !c.Shadow {
			shortest = min(cmp.Or(shortest, c.Rule.Window()), c.Rule.Window())
		}
	}
	return shortest
}

func (r *Receipt) appendJSONFields(dst []byte) []byte {
	if r.ReservedAt != "" {
		dst = fastjson.AppendString(append(dst, `,"reserved_at":`...), r.ReservedAt)
	}
	if r.Hold != "" {
		dst = fastjson.AppendString(append(dst, `,"hold":`...), r.Hold)
		dst = ceilMillis(r.HoldFor).appendSeconds(append(dst, `,"hold_for":`...))
	}
	if r.enforcedFor != nil {
		dst = ceilMillis(*r.enforcedFor).appendSeconds(append(dst, `,"enforced_for":`...))
	}
	return dst
}
