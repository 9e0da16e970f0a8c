package policy

import (
	"slices"
	"time"
)

// isBill reports whether a customer may be billed by the bucket's count, under a plan that has keyWindow in its key. A full node makes
// no approximate count for such a key: that may be false, or forget a stranger's refunds, and would then refuse a customer for long.
func (b *Bucket) isBill(keyWindow time.Duration) bool {
	switch {
	case !b.Report && b.RefundOn == nil:
		return false
	case b.kind().Drains:
		return keyWindow >= 24*time.Hour && b.refundsByStatus()
	}
	return !b.Period.IsZero() || b.IsLongQuota()
}

// refundsByStatus reports whether RefundOn has a status. A window that only the handler refunds guards a login, so it must keep
// its limit.
func (b *Bucket) refundsByStatus() bool {
	return slices.ContainsFunc(b.RefundOn, func(status string) bool { return status != "handler" })
}
