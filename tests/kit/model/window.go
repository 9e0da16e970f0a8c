package model

import (
	"slices"
	"time"
)

// level is the state of a rate limit. It is a share, so a change of the limit or the window keeps the spent share.
type level struct {
	share  fraction      // of the burst; above 1 in debt, or while requests line up
	at     time.Time     // when it had that share
	drains time.Duration // the time in which a share of 1 drains, under the limit of the last request
}

// window is a level as one request sees it.
type window struct {
	*level
	burst   int64
	deepest fraction // the share at which a charge stops
	hasLine bool
}

// openWindow drains a level until now. From then on it drains at the rate of this request's limit.
func openWindow(b *Bucket, v *level, l limit, now time.Time) window {
	if v.drains > 0 {
		v.share = v.share.minus(ratio(now.Sub(v.at), v.drains)).atLeast(fraction{})
	}
	v.at = now
	if isBan := l.units == 0; !isBan && v.drains != l.drains {
		v.moveTo(b, l.drains)
	}

	w := window{v, l.units, deepest(b, l.drains), b.hasLine()}
	if w.hasLine {
		w.deepest = w.deepest.plus(ratio(b.Wait, l.drains))
	}
	return w
}

// moveTo takes the share to another window, as far as both can hold it.
func (v *level) moveTo(b *Bucket, drains time.Duration) {
	if v.drains > 0 {
		v.share = v.share.atMost(deepest(b, v.drains)).atMost(deepest(b, drains))
	}
	v.drains = drains
}

// deepest returns the share of a full bucket with its greatest debt. Only one that counts a cost can owe.
func deepest(b *Bucket, drains time.Duration) fraction {
	var debt time.Duration
	if b.Counts != "" {
		debt = max(10*drains, time.Hour)
	}
	return ratio(drains+debt, drains)
}

func (w window) shareOf(units int64) fraction { return ratio(units, w.burst) }

func (w window) timeFor(share fraction) time.Duration {
	return time.Duration(share.times(whole(w.drains)).ceil())
}

func (w window) used() int64 { return w.share.times(whole(w.burst)).ceil() }

func (w window) untilEmpty() time.Duration { return w.timeFor(w.share) }

func (w window) untilFits(units int64) time.Duration {
	return max(w.timeFor(w.share.plus(w.shareOf(units-w.burst))), 0)
}

// spend takes the units as if the request came after its delay.
func (w window) spend(units int64, delay time.Duration) {
	w.share = w.share.atLeast(ratio(delay, w.drains)).plus(w.shareOf(units))
}

func (w window) charge(units int64) {
	w.share = w.share.plus(w.shareOf(units)).atMost(w.deepest).atLeast(w.share)
}

// refund also forgives a debt that only an earlier policy has allowed, unless that counts as a line.
func (w window) refund(units int64) {
	if units > 0 && !w.hasLine {
		w.share = w.share.atMost(w.deepest)
	}
	w.share = w.share.minus(w.shareOf(units)).atLeast(fraction{})
}

func (w window) reset() { w.share = fraction{} }

// MayRefill reports whether the manual lets a caller get its limit once more after that edit: its window would
// change a second time without a request in between.
func (w *Weir) MayRefill(next *Joined) bool {
	for _, c := range w.counts {
		b := next.Bucket(c.bucket)
		if b == nil || !c.belongsTo(b) || c.level.isEmpty(w.now) {
			continue
		}
		if !b.hasWindow(c.level.drains) && !w.policy.Bucket(c.bucket).hasWindow(c.level.drains) {
			return true
		}
	}
	return false
}

func (v *level) isEmpty(now time.Time) bool {
	return v.share.times(whole(v.drains)).ceil() <= int64(now.Sub(v.at))
}

// hasWindow reports whether the bucket or one of its plans drains in that time. The bucket may be nil.
func (b *Bucket) hasWindow(drains time.Duration) bool {
	if b == nil {
		return false
	}
	found := limitOf(b, claim{}, terms{}).drains == drains
	for _, p := range b.Plans {
		found = found || limitOf(b, claim{flags: []string{p.Flag}}, terms{}).drains == drains
	}
	return found && b.Kind == Window
}

// HasSeveralWindows reports whether a plan drains in another time than the bucket's own limit.
func (b *Bucket) HasSeveralWindows() bool {
	own := limitOf(b, claim{}, terms{}).drains
	return b.Kind == Window && slices.ContainsFunc(b.Plans, func(p Plan) bool {
		return !p.Unlimited && limitOf(b, claim{flags: []string{p.Flag}}, terms{}).drains != own
	})
}
