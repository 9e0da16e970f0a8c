package policy

// A receipt states what a take has spent in a bucket with refund_on. The refund sends the receipt back, so an edit of the cost or
// the limit in between changes nothing. The refund needs the policy only to find the count.
//
// The text is the base64url of one spending, or of several if the path counts in several routes:
//
//	count (8 bytes), units, limit, window, key window (varints)
//
// A receipt is not signed, because a client that may send one may also refund any cost.

import (
	"encoding/base64"
	"encoding/binary"
	"slices"
	"time"

	"weir/leaky"
)

// maxReceipt is the greatest length of a receipt, in bytes.
const maxReceipt = 1024

// A spending is what a take has spent in one count. A receipt carries it to the refund.
type spending struct {
	bucket *Bucket // bucket is nil in a spending that was read from a receipt.
	// count is a hash that identifies the count, see [Keys.countID]. A refund applies only if its request leads to the same one.
	count uint64
	units int64
	limit int64 // limit is the limit under which the units were taken. In a bucket that drains, it gives the worth of a unit.

	// window is the window of the take's rule, and keyWindow is the one in its key, by which the refund finds the count. They are 0
	// unless the bucket drains.
	window, keyWindow time.Duration
}

// countID returns a hash that identifies a count for its whole life. The hash survives a new window if the count carries over to
// it, but not a new kind or key. The key must end with its window, which countID overwrites.
func (k Keys) countID(b *Bucket, key []byte, invented bool, keyWindow time.Duration) uint64 {
	if b.kind().Carries {
		keyWindow = 0
	}
	binary.BigEndian.PutUint64(key[len(key)-8:], uint64(keyWindow))
	return k.fingerprint(append(key, b.kind().Field.String()...), invented)
}

// spendingIn returns the plan's spending in a count, or nil.
func (p *Plan) spendingIn(count uint64) *spending {
	if at := slices.IndexFunc(p.spendings, func(s spending) bool { return s.count == count }); at >= 0 {
		return &p.spendings[at]
	}
	return nil
}

// noteSpending notes what a take spends in a count. As in [Plan.dropRepeated], the higher of two costs counts.
func (p *Plan) noteSpending(b *Bucket, count uint64, units int64, chosen *choice) {
	if s := p.spendingIn(count); s != nil {
		s.units = max(s.units, units)
		return
	}
	// A bucket in shadow mode may count even under a ban. The limit is then stored as 1, because a refund under a ban changes
	// nothing.
	s := spending{bucket: b, count: count, units: units, limit: max(chosen.Limit(), 1)}
	if b.kind().Drains {
		s.window = chosen.Window()
		s.keyWindow = chosen.keyWindow
	}
	p.spendings = append(p.spendings, s)
}

// Receipt returns the value for [Request].Receipts that undoes the plan's take in a bucket with RefundOn.
func (p *Plan) Receipt(b *Bucket) string {
	raw := make([]byte, 0, 48)
	for _, s := range p.spendings {
		if s.bucket != b {
			continue
		}
		raw = binary.BigEndian.AppendUint64(raw, s.count)
		for _, n := range [...]int64{s.units, s.limit, int64(s.window), int64(s.keyWindow)} {
			raw = binary.AppendUvarint(raw, uint64(n))
		}
	}
	return string(base64.RawURLEncoding.AppendEncode(make([]byte, 0, 64), raw))
}

// appendSpendings appends the spendings in a receipt, and reports whether the receipt is valid.
func appendSpendings(dst []spending, receipt string) (_ []spending, ok bool) {
	if len(receipt) > maxReceipt {
		return dst, false
	}
	raw, err := base64.RawURLEncoding.AppendDecode(make([]byte, 0, 48), []byte(receipt))
	if err != nil || len(raw) == 0 {
		return dst, false
	}
	for len(raw) >= 8 {
		count := binary.BigEndian.Uint64(raw)
		raw = raw[8:]
		var numbers [4]int64
		for i, most := range [...]uint64{leaky.MaxCost, leaky.MaxPeriodLimit, uint64(leaky.MaxWindow), uint64(leaky.MaxWindow)} {
			n, size := binary.Uvarint(raw)
			if size <= 0 || n > most {
				return dst, false
			}
			numbers[i] = int64(n)
			raw = raw[size:]
		}
		dst = append(dst, spending{count: count, units: numbers[0], limit: numbers[1], window: time.Duration(numbers[2]), keyWindow: time.Duration(numbers[3])})
	}
	return dst, len(raw) == 0
}
