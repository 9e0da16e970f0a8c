package leaky

import (
	"math/bits"
	"time"
)

// Former identifies the count that a key had before its bucket's window changed. That count has another fingerprint, because the
// window is part of the key. The zero Former means that there is no such count.
type Former struct {
	Fingerprint uint64
	// Window is the window under which that count was spent. The holder needs it to convert the count to the present window.
	Window time.Duration
}

// Carry converts a word of the same kind from another window to this rule's window, so that a change of the window does not
// refill the bucket. A quota or a lockout keeps its number of units. Remaining times grow or shrink like the window, rounded up,
// so the same share of the limit stays spent.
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

// carryBucket is Carry for a bucket that drains. used is the time in which the bucket drains under the old window, including its
// debt. The result is that time under this rule.
func (r Rule) carryBucket(used, window int64) int64 {
	full := r.burst()
	if r.Bans() {
		full = r.window
	}
	used = min(used, window+r.kind.maxDebt(window))
	ceiling := full + r.kind.maxDebt(r.window)
	windows := min(used/window, ceiling/full+1) // More windows would exceed the ceiling anyway, and could overflow.
	return min(windows*full+scale(used%window, full, window), ceiling)
}

// scale returns part·to/of, rounded up. part is between 0 and of.
func scale(part, to, of int64) int64 {
	hi, lo := bits.Mul64(uint64(part), uint64(to))
	lo, carry := bits.Add64(lo, uint64(of-1), 0)
	quotient, _ := bits.Div64(hi+carry, lo, uint64(of))
	return int64(quotient)
}
