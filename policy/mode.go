package policy

// Buckets normally count in order, so a refused request has already spent units in the buckets before the refusing one. That must
// not use up a customer's long quota, or a bucket that the caller shares with colleagues. So a policy without a mode spares such
// buckets: it decides their requests in mode all. But a bucket that punishes retries only works if it also counts refused
// requests. Such a bucket therefore counts first, in order, and mode all applies to the rest of the route.

import (
	"slices"

	"weir/leaky"
)

// isSpared reports whether refused requests spend nothing in the bucket, if the policy has no mode. A bucket in shadow mode is
// never spared, because it must not change any answer. Slots need no sparing, because a refusal frees them.
func (b *Bucket) isSpared() bool {
	switch {
	case b.Shadow:
		return false
	case b.IsLongQuota():
		return true
	}
	return b.namesNoCaller && b.BlockFor == nil && !b.kind().Tickets
}

func (b *Bucket) isEnforced() bool { return !b.Shadow }

// punishes reports whether a caller who exceeds the bucket gets a penalty, or loses its session.
func (ns *Namespace) punishes(b *Bucket) bool {
	if b.Shadow || b.isSpared() {
		return false
	}
	return b.BlockFor != nil || b == ns.Global && ns.RevokesSessions
}

// ReorderSpared moves spared buckets behind the punishing ones, so that a punishing bucket also counts the requests that a later
// bucket refuses. A punishing bucket that no enforced bucket follows stays where it is.
func (ns *Namespace) ReorderSpared(buckets []*Bucket) {
	if !ns.DefaultMode {
		return
	}
	first := slices.IndexFunc(buckets, (*Bucket).isSpared)
	for last := len(buckets) - 2; 0 <= first && first < last; last-- {
		if !ns.punishes(buckets[last]) || !slices.ContainsFunc(buckets[last+1:], (*Bucket).isEnforced) {
			continue
		}
		slices.SortStableFunc(buckets[first:last+1], sparedLast)
		return
	}
}

func sparedLast(a, b *Bucket) int {
	switch {
	case a.isSpared() == b.isSpared():
		return 0
	case a.isSpared():
		return 1
	}
	return -1
}

// Spares reports whether a request takes these buckets in mode all, because the policy has no mode, and one of them can refuse
// the request after a spared one has counted it. leading is the number of buckets that still count in order before that.
func (ns *Namespace) Spares(buckets []*Bucket) (leading int, spares bool) {
	if !ns.DefaultMode {
		return 0, false
	}
	first := slices.IndexFunc(buckets, (*Bucket).isSpared)
	if first < 0 || !slices.ContainsFunc(buckets[first+1:], (*Bucket).isEnforced) {
		return 0, false
	}
	leading = first
	for leading > 0 && !ns.punishes(buckets[leading-1]) {
		leading--
	}
	return leading, true
}

// spareBuckets gives a take or a peek the mode all if [Namespace.Spares] says so.
func (ns *Namespace) spareBuckets(plan *Plan) {
	leading, spares := ns.Spares(plan.Buckets)
	if !spares {
		return
	}
	plan.InOrder = false
	if plan.Action == leaky.Take {
		plan.Action = leaky.TakeAll
		plan.Leading = leading
	}
}
