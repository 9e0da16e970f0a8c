package policy

import (
	"slices"
	"time"

	"weir/internal/records/names"
)

// isBilled reports whether a customer may be billed by the bucket's count. keyWindow is the window in the count's key, which
// depends on the plan. A full node never counts such a key approximately: an approximate count can be too high, or lose a refund,
// and would then refuse the customer for a long time.
func (b *Bucket) isBilled(keyWindow time.Duration) bool {
	return b.Report || b.refundsByStatus() && isLong(b.lasts(keyWindow))
}

// IsBilled reports whether a customer with these plans may be billed by the bucket's count.
func (b *Bucket) IsBilled(flags ...string) bool {
	return b.isBilled(b.ruleFor(statedLimit{flags: flags, ownLimit: names.NoLimit}, nil, nil).keyWindow)
}

// lasts returns how long a count with that window in its key remembers a request. Only the plans of a rate limit have windows of
// their own.
func (b *Bucket) lasts(keyWindow time.Duration) time.Duration {
	if b.kind().Drains {
		return keyWindow
	}
	return b.Window()
}

// refundsByStatus reports whether RefundOn lists an HTTP status. A limit that only the handler refunds usually guards a
// login, so it must keep its limit on a full node.
func (b *Bucket) refundsByStatus() bool {
	return slices.ContainsFunc(b.RefundOn, func(status string) bool { return status != "handler" })
}
