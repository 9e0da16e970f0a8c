package leaky

import "time"

// tick is a microsecond in nanoseconds. The word of a Quota or Lockout is an instant in whole ticks, plus a count of 1 to
// MaxCount in the three digits that this leaves free. The sum is later than the instant, so Expired never drops a word that still
// counts.
const tick = 1000

// instant and count return the two parts of such a word.
func instant(w Word) int64 { return int64(w) - count(w) }
func count(w Word) int64   { return int64(w) % tick }

// ceilTick rounds an instant or a duration up to whole ticks.
func ceilTick(ns int64) int64 { return (ns + tick - 1) / tick * tick }

// usage returns how many units of a Quota or Lockout are spent at now, and for how many more nanoseconds they count.
func (r Rule) usage(w Word, now int64) (spent, left int64) {
	left = instant(w) - ceilTick(now)
	if left <= 0 {
		return 0, 0
	}
	// The clock that wrote the word may be ahead. It must not extend the window.
	return min(count(w), r.limit), min(left, ceilTick(r.window))
}

// windowEnd returns the end, in whole ticks, of a window that begins now.
func (r Rule) windowEnd(now int64) int64 { return ceilTick(ceilTick(now) + r.window) }

func (r Rule) takeQuota(w Word, now, cost int64) (Word, Result) {
	res := r.peekCount(w, now, cost)
	if !res.Allowed || cost == 0 {
		return w, res
	}
	spent, left := r.usage(w, now)
	expiry := instant(w)
	if left == 0 {
		expiry = r.windowEnd(now)
		res.ResetAfter = time.Duration(expiry - ceilTick(now))
	}
	res.Remaining -= cost
	return Word(expiry + spent + cost), res
}

// takeLockout counts failures even while it refuses, and each of them restarts the window.
func (r Rule) takeLockout(w Word, now, cost int64) (Word, Result) {
	res := r.peekCount(w, now, cost)
	if cost <= 0 {
		return w, res
	}
	spent, _ := r.usage(w, now)
	spent = min(spent+min(cost, r.limit), r.limit)
	// The instant never falls, even if the clock goes back.
	expiry := max(r.windowEnd(now), instant(w))
	left := min(expiry-ceilTick(now), ceilTick(r.window))
	res.Remaining = r.limit - spent
	res.ResetAfter = time.Duration(left)
	if !res.Allowed {
		res.RetryAfter = res.ResetAfter
	}
	// A new, lower limit cuts the count, but must not lower the word.
	return max(w, Word(expiry+spent)), res
}

// peekCount peeks at a Quota or a Lockout. A quota refuses a cost that exceeds its remaining units. A lockout refuses once no
// unit remains.
func (r Rule) peekCount(w Word, now, cost int64) Result {
	if r.Bans() {
		return r.banned()
	}
	spent, left := r.usage(w, now)
	res := Result{Remaining: r.limit - spent, ResetAfter: time.Duration(left)}
	need := cost
	if r.kind == Lockout {
		need = min(cost, 1)
	}
	switch {
	case cost < 0 || need > r.limit:
		res.Never = true
	case need <= res.Remaining:
		res.Allowed = true
	default:
		res.RetryAfter = res.ResetAfter
	}
	return res
}

func (r Rule) refundCount(w Word, now, units int64) Word {
	spent, left := r.usage(w, now)
	switch {
	case left == 0 || units >= spent:
		return 0
	case units == 0: // usage may have cut the count to a new limit, which must not be stored.
		return w
	}
	return Word(instant(w) + spent - units)
}

// ShortQuotaWindow is the longest window of a short quota, which is a [Quota] that forgets its units within seconds. The reset of
// such a quota need not wait for the replica.
const ShortQuotaWindow = 10 * time.Second

// IsShortQuota reports whether the rule is a [Quota] that forgets all its units within [ShortQuotaWindow].
func (r Rule) IsShortQuota() bool { return r.kind == Quota && r.Window() <= ShortQuotaWindow }
