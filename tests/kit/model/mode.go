package model

// Without a mode, a refused request can count only in global, in penalties, and in the caller's own limits of a minute or less.
// It never counts in a quota of a day or more, or in a bucket with report or refund_on.

import (
	"slices"
	"time"
)

const day = 24 * time.Hour

// spanOrPeriod returns the length of the bucket's span or period.
func (b *Bucket) spanOrPeriod() time.Duration {
	if b.Kind == Period {
		return b.usualLength()
	}
	return b.Span
}

// IsLongQuota reports whether the bucket has a period, or a fixed or rolling span, of a day or more.
func (b *Bucket) IsLongQuota() bool {
	return b.Kind != Window && b.Kind != Hold && b.spanOrPeriod() >= day
}

// isShort reports whether the bucket forgets each request within a minute, whatever the caller's plan is.
func (b *Bucket) isShort() bool {
	isSlow := func(p Plan) bool { return max(p.Window, b.lasts(p.Flag)) > time.Minute }
	return b.spanOrPeriod() <= time.Minute && !isSlow(Plan{}) && !slices.ContainsFunc(b.Plans, isSlow)
}

// lasts returns the time in which an exhausted count of a customer with that plan becomes empty.
func (b *Bucket) lasts(flag string) time.Duration {
	if b.Kind != Window {
		return b.spanOrPeriod()
	}
	plan := b.bestPlan([]string{flag})
	return time.Duration(whole(plan.Window).times(b.burstMultiple(plan)).ceil())
}

// IsBilled reports whether a full node lets a new customer with that plan pass uncounted. A billed quota has report, or it lasts
// a day or more and has a status in refund_on.
func (b *Bucket) IsBilled(flag string) bool {
	hasStatus := slices.ContainsFunc(b.RefundOn, func(item string) bool { return item != "handler" })
	return b.Report || hasStatus && b.lasts(flag) >= day
}

// mayCountRefusals reports whether a policy lets a request spend units in the bucket although another bucket refuses it. A slot is
// no unit, because it returns at the refusal. Nor is the count of a mere limit in shadow mode, which costs nobody anything.
func (p Policy) mayCountRefusals(b *Bucket) bool {
	switch {
	case b.RefundOn != nil || p.Mode == "all":
		return false
	case p.Mode == "in_order":
		return true
	case b.Report || b.IsLongQuota():
		return false
	}
	isCallersOwn := slices.ContainsFunc([]string{"caller", "account", "anonymous", "ip", "ip64"}, b.keyHas)
	return b.IsGlobal() || b.BlockFor != nil || b.Kind == Hold || b.Shadow || isCallersOwn && b.isShort()
}

// punishes reports whether the bucket must count even the requests that later ones refuse.
func (p Policy) punishes(b *Bucket) bool {
	return b.BlockFor != nil && !b.Shadow && p.mayCountRefusals(b)
}

func (p Policy) isSpared(b *Bucket) bool { return !p.mayCountRefusals(b) }

func isEnforced(b *Bucket) bool { return !b.Shadow }

// inCountingOrder returns the listed buckets in the order in which they count. Without a mode, spared buckets move behind each
// one that punishes, unless that is the last enforced one. Buckets in which the request lines up follow. A spared bucket in shadow
// mode counts last of all, when no bucket can refuse any more.
func (p Policy) inCountingOrder(buckets []*Bucket, canWait bool) []*Bucket {
	end := 0
	for i, b := range buckets {
		if p.Mode == "" && p.punishes(b) && slices.ContainsFunc(buckets[i+1:], isEnforced) {
			end = i + 1
		}
	}
	buckets = append(withLast(buckets[:end], p.isSpared), buckets[end:]...)
	buckets = withLast(buckets, func(b *Bucket) bool { return canWait && b.hasLine() })
	isSparedByItself := func(b *Bucket) bool { return b.RefundOn != nil || p.Mode == "" && p.isSpared(b) }
	return withLast(buckets, func(b *Bucket) bool { return b.Shadow && isSparedByItself(b) })
}

// withLast returns a copy of the buckets, in which those that match come last.
func withLast(buckets []*Bucket, matches func(*Bucket) bool) []*Bucket {
	var first, last []*Bucket
	for _, b := range buckets {
		if matches(b) {
			last = append(last, b)
		} else {
			first = append(first, b)
		}
	}
	return append(first, last...)
}

// TakesAll reports whether the policy lets a request spend in all of these ordered buckets or in none, apart from the leading ones.
func (p Policy) TakesAll(buckets []*Bucket) bool {
	first := slices.IndexFunc(buckets, p.isSpared)
	return p.Mode == "all" || first >= 0 && slices.ContainsFunc(buckets[first+1:], isEnforced)
}

// leading returns how many buckets still count in order if [Policy.TakesAll]: those up to the last one that punishes, before the
// first spared one.
func (p Policy) leading(buckets []*Bucket) (n int) {
	for i, b := range buckets {
		if p.isSpared(b) {
			break
		}
		if p.punishes(b) {
			n = i + 1
		}
	}
	return n
}
