package policy

import (
	"slices"

	"weir/leaky"
)

// SparesQuota reports whether a request takes these buckets in mode all, because the policy has no mode, and one of them
// can refuse the request after a long quota has counted it. A quota in shadow mode is no reason, because trying it out must
// change no answer.
func (p *Policy) SparesQuota(buckets []*Bucket) bool {
	if !p.DefaultMode {
		return false
	}
	first := slices.IndexFunc(buckets, func(b *Bucket) bool { return b.IsLongQuota() && !b.Shadow })
	return first >= 0 && slices.ContainsFunc(buckets[first+1:], func(b *Bucket) bool { return !b.Shadow })
}

// protectQuotas gives a take or a peek the mode all if [Policy.SparesQuota] says so.
func (p *Policy) protectQuotas(plan *Plan) {
	if !p.SparesQuota(plan.Buckets) {
		return
	}
	plan.InOrder = false
	if plan.Action == leaky.Take {
		plan.Action = leaky.TakeAll
	}
}
