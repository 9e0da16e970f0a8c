package leaky

import (
	"math/bits"
	"time"
)

// Former names the count that a key had before its bucket's window changed. That count has another fingerprint, because the
// window is part of the key. The zero Former names none.
type Former struct {
	Fingerprint uint64
	Window      time.Duration
}

// Carry converts a word of the same kind from another window to this rule's. The count
// of a quota or lockout stays. Remaining times grow or shrink like the window, rounded
// up, so the same share stays spent.
func (r Rule) Carry(w Word, window time.Duration, now int64) Word {
	if r.kind != Quota && r.kind != Lockout {
		return Word(now + r.carryBucket(max(int64(w)-now, 0), int64(window)))
	}
	rest := min(max(instant(w)-ceilTick(now), 0), ceilTick(int64(window)))
	if rest == 0 {
		return 0
	}
	return Word(ceilTick(now)+ceilTick(scale(rest, r.window, ceilTick(int64(window))))) + Word(count(w))
}

// carryBucket converts the time in which a bucket drains, with its debt.
func (r Rule) carryBucket(used, window int64) int64 {
	full := r.burst()
	if r.Bans() {
		full = r.window
	}
	used = min(used, window+r.kind.maxDebt(window))
	ceiling := full + r.kind.maxDebt(r.window)
	windows := min(used/window, ceiling/full+1) // more could overflow
	return min(windows*full+scale(used%window, full, window), ceiling)
}

// scale returns part·to/of, rounded up. part is between 0 and of.
func scale(part, to, of int64) int64 {
	hi, lo := bits.Mul64(uint64(part), uint64(to))
	lo, carry := bits.Add64(lo, uint64(of-1), 0)
	quotient, _ := bits.Div64(hi+carry, lo, uint64(of))
	return int64(quotient)
}
