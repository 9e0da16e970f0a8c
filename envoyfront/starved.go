package envoyfront

import (
	"time"

	"weir/internal/labels"
	"weir/leaky"
	"weir/limiter"
	"weir/policy"
)

// logStarved warns of a limit that is charged again while it is in debt. It ignores a limit that was ever queried with 0 hits:
// such a gateway stops at the refusal, and sends hits only for responses that were already under way.
//
// A charge counts even if it is refused. If a gateway charges before each request, refused requests keep the bucket in debt, and
// it never admits anything again.
func (f *Front) logStarved(domain string, descriptors []policy.Descriptor, results []limiter.DescriptorResult) {
	for i := range results {
		d, r := &descriptors[i], &results[i]
		if d.Action != leaky.Charge || !r.Counts() {
			continue
		}
		s := series{domain, ownLimit}
		if r.Rule != nil {
			s.descriptor = r.Rule.Label
		}
		switch {
		case d.Hits == 0:
			f.askedFirst.Admit(s, labels.MaxRules)
		case deepensDebt(r) && !f.askedFirst.Has(s) && f.starved.isNew(s):
			f.config.Log.Warn("a descriptor's own hits count although they are refused, so its limit admits nothing while they keep coming",
				"domain", domain, "descriptor", s.descriptor,
				"hint", "if the gateway sends these hits before the request, remove fixed_windows: false from the domain's files")
		}
	}
}

// deepensDebt reports whether a refused charge has found its bucket already in debt. It is false for more hits than the limit,
// which never fit anyway.
func deepensDebt(r *limiter.DescriptorResult) bool {
	rule, hits := r.Check.Rule, r.Check.Cost
	if !r.Over() || !rule.Traits().Drains || hits > rule.Limit() {
		return false
	}
	before := r.Result
	before.ResetAfter -= time.Duration(hits) * rule.Interval()
	return rule.Owes(before)
}
