// Package leaky implements the arithmetic of a rate limit. The whole state of a
// bucket is one integer, its [Word], and a [Rule] takes, peeks, charges and refunds units.
//
// Other programs may rely only on the names that tests/testdata/go-names.txt lists.
//
// The package has no clock and does no I/O. The time is a parameter of every call
// (now, in Unix nanoseconds), so equal arguments give equal results. There is no
// floating point anywhere.
//
// # The word
//
// A Word is the instant at which the bucket will be empty again, in Unix
// nanoseconds. A word that is not after now means the same as no word at all. So a
// table can drop such words without changing any result, and it need not know their
// kind.
//
// For [Bucket], [Meter] and [Cooldown] the word is the theoretical arrival time of the
// Generic Cell Rate Algorithm (ITU-T Recommendation I.371, annex A). One unit drains
// in
//
//	T   = floor(window/limit)     the interval, at least 1 µs
//	tau = limit·T                 the burst: the time in which a full bucket drains
//
// A request of some cost is decided by
//
//	base = min(max(word, now), now+tau)
//	next = base + cost·T
//	allowed if next-now <= tau; then next is the new word
//
// The maximum forgets idle time, so a bucket never saves up more than its limit. The
// minimum bounds the wait to that of a full bucket, even if another clock or another
// limit wrote the word. A refusal does not change the word.
//
// [Quota] and [Lockout] also need a count. They keep it in the last three digits of
// the word, and the instant in whole microseconds. Both round the clock and the
// window up to whole microseconds, so a window can end less than a microsecond early.
//
// A [Period] has one word for each period: its units with a coarse expiry, see tally.go.
// [Slots] take several words, so package shard implements them.
//
// # Debts
//
// [Rule.Charge] adds cost·T even beyond the limit. A [Meter] can so hold more
// than tau. The excess is its debt, which drains like all other units, so it needs no
// state of its own. For a Meter the minimum above includes the greatest debt.
//
// # Why copies merge by maximum
//
// A take or a charge never lowers a word. It raises the word of a bucket by cost·T, or the
// count of a quota or a lockout, and the instant above it never falls. So of two
// copies of a bucket the greater one is the newer one, and [Merge] may see copies in
// any order and more than once. Only [Rule.Refund] lowers a word. Its callers must
// make sure that no older copy arrives later, as package merge does.
package leaky
