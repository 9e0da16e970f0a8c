package policy

import (
	"slices"
	"time"
)

// isBilled reports whether a customer may be billed by the bucket's count. keyWindow is the window in the count's key, which
// depends on the plan. A full node never counts such a key approximately: an approximate count can be too high, or lose a refund,
// and would then refuse the customer for a long time.
func (b *Bucket) isBilled(keyWindow time.Duration) bool {
	switch {
	case !b.Report && b.RefundOn == nil:
		return false
	case b.kind().Drains:
		return keyWindow >= 24*time.Hour && b.refundsByStatus()
	}
	return !b.Period.IsZero() || b.IsLongQuota()
}

// refundsByStatus reports whether RefundOn lists an HTTP status. A rate limit that only the handler refunds usually guards a
// login, so it must keep its limit on a full node.
func (b *Bucket) refundsByStatus() bool {
	return slices.ContainsFunc(b.RefundOn, func(status string) bool { return status != "handler" })
}
