package leaky

import (
	"time"
)

// Word is the whole state of one bucket: the instant, in Unix nanoseconds, at
// which it is empty. The zero Word is an empty bucket. The word of a [Period] is a tally instead.
type Word int64

// Merge returns the newer of two copies of a word.
func Merge(a, b Word) Word { return max(a, b) }

// Expired reports whether the word means the same as no word at all.
func Expired(w Word, now int64) bool {
	if IsTally(w) {
		return TallyExpiry(w) <= now
	}
	return int64(w) <= now
}

// Take decides a request of the given cost and returns the word to store. A refusal leaves the word unchanged, except that a
// Lockout counts every failure, even while it refuses. A negative cost is refused with Never. So is a cost above the limit,
// except by a Lockout, which counts it as limit failures.
func (r Rule) Take(w Word, now, cost int64) (Word, Result) {
	switch r.kind {
	case Quota:
		return r.takeQuota(w, now, cost)
	case Lockout:
		return r.takeLockout(w, now, cost)
	case CooldownStart:
		return r.takeStart(w, now, cost)
	case Period:
		return r.takePeriod(w, now, cost)
	case Slots:
		return w, r.takeSlot(cost)
	case Fixed, Rolling:
		return w, r.takeSpan(cost)
	}
	return r.takeBucket(w, now, cost)
}

// Peek returns the result that Take would, but spends nothing: Remaining is not
// reduced by the cost.
func (r Rule) Peek(w Word, now, cost int64) Result {
	switch r.kind {
	case Quota, Lockout:
		return r.peekCount(w, now, cost)
	case CooldownStart:
		return r.peekStart(w, now, cost)
	case Period:
		return r.peekPeriod(w, cost)
	case Slots:
		return r.peekSlots(cost)
	case Fixed, Rolling:
		return r.peekSpan(cost)
	}
	return r.peekBucket(w, now, cost)
}

// Charge spends units that were already used, and returns the word to store. It forgives what
// exceeds the limit plus the greatest debt. It never lowers a word, and does nothing to quotas,
// lockouts, cooldowns and slots.
func (r Rule) Charge(w Word, now, units int64) Word {
	switch {
	case units <= 0 || r.Bans():
		return w
	case r.kind == Period:
		return r.chargePeriod(w, now, units)
	case !r.Traits().Drains:
		return w
	}
	ceiling := now + r.burst() + r.kind.maxDebt(r.window)
	return max(w, Word(min(r.base(w, now)+r.drainTime(units), ceiling)))
}

// Refund gives units back and returns the word to store. It never raises a word. To
// refund more than is spent empties the bucket; to refund a negative number does nothing.
func (r Rule) Refund(w Word, now, units int64) Word {
	units = max(units, 0)
	switch {
	case r.Bans() || r.Traits().Exclusive():
		return w
	case r.kind == Period:
		return refundPeriod(w, units)
	case r.kind == Quota || r.kind == Lockout:
		return r.refundCount(w, now, units)
	}
	return r.refundBucket(w, now, units)
}

// Balance returns the result of a charge, a refund or a reset that has left this word. These actions are always allowed. The rest
// of the result is that of a peek at one unit.
func (r Rule) Balance(w Word, now int64) Result {
	res := r.Peek(w, now, 1)
	res.Allowed = true
	return res
}

// Excess returns for how long a word stays fuller than the rule could make it. That happens if a [Meter] with a debt becomes a
// [Bucket]. The delays of a result do not include this time.
func (r Rule) Excess(w Word, now int64) time.Duration {
	// The test uses the window, not the burst, because another limit rounds the burst differently.
	if !r.Traits().Drains || r.Bans() || int64(w)-now <= r.window {
		return 0
	}
	return time.Duration(max(int64(w)-now-r.depth(), 0))
}

// burst returns the time in which a full bucket drains: tau of the package comment.
func (r Rule) burst() int64 { return r.limit * r.interval }

// maxDebt returns the time in which the greatest debt of a bucket with that window drains.
func (k Kind) maxDebt(window int64) int64 {
	traits := k.Traits()
	return max(traits.DebtWindows*window, int64(traits.MinDebt))
}

// depth returns how far ahead of now a word can count. The burst varies a little with the limit,
// because T is rounded. A bucket that can owe uses the window, so that another limit forgives nothing.
func (r Rule) depth() int64 {
	if debt := r.kind.maxDebt(r.window); debt > 0 {
		return max(r.window, r.burst()) + debt
	}
	return r.burst()
}

// drainTime returns units·T. It cuts units that no bucket can hold, so that nothing overflows.
func (r Rule) drainTime(units int64) int64 { return min(units, r.depth()/r.interval+1) * r.interval }

// base returns the instant to which a take adds its cost. That is the word, but at least now, and at most depth ahead of now.
func (r Rule) base(w Word, now int64) int64 {
	return min(max(int64(w), now), now+r.depth())
}

func (r Rule) takeBucket(w Word, now, cost int64) (Word, Result) {
	res := r.peekBucket(w, now, cost)
	if !res.Allowed || cost == 0 {
		return w, res
	}
	next := r.base(w, now) + cost*r.interval
	res.Remaining -= cost
	res.ResetAfter = time.Duration(next - now)
	return Word(next), res
}

func (r Rule) peekBucket(w Word, now, cost int64) Result {
	if r.Bans() {
		return r.banned()
	}
	used := r.base(w, now) - now
	res := Result{
		Remaining:  max(r.burst()-used, 0) / r.interval,
		ResetAfter: time.Duration(used),
	}
	switch {
	case cost < 0 || cost > r.limit:
		// The cost is compared before any multiplication, so a huge cost cannot overflow.
		res.Never = true
	case cost == 0 || used+cost*r.interval <= r.burst():
		res.Allowed = true
	default:
		res.RetryAfter = time.Duration(used + cost*r.interval - r.burst())
	}
	return res
}

func (r Rule) refundBucket(w Word, now, units int64) Word {
	left := r.base(w, now) - r.drainTime(units)
	if left <= now {
		return 0
	}
	if units == 0 {
		return w // A refund of nothing must not store the clamped value of base.
	}
	return Word(left)
}

// peekStart peeks at a CooldownStart, which always admits its one unit.
func (r Rule) peekStart(w Word, now, cost int64) Result {
	res := Result{ResetAfter: time.Duration(max(int64(w)-now, 0))} // This may exceed the window.
	if res.ResetAfter == 0 {
		res.Remaining = 1
	}
	res.Allowed = cost == 0 || cost == 1
	res.Never = !res.Allowed
	return res
}

func (r Rule) takeStart(w Word, now, cost int64) (Word, Result) {
	res := r.peekStart(w, now, cost)
	if !res.Allowed || cost == 0 {
		return w, res
	}
	next := max(w, Word(now+r.window))
	res.Remaining, res.ResetAfter = 0, time.Duration(int64(next)-now)
	return next, res
}
