package policy

import (
	"slices"

	"weir/leaky"
)

// Warning says that a bucket has not counted a valid request as its sender probably expects.
type Warning struct {
	Bucket *Bucket
	Detail string // Detail continues a sentence that begins with the name of the bucket.
}

// warnOfUncountedCost warns if a request has a cost that no bucket of the policy counts. If any bucket counts cost, even on
// another route, there is no warning, because the application may send a cost with all its requests.
func (p *planner) warnOfUncountedCost(buckets []*Bucket) {
	hasCost := p.req.Cost != nil && *p.req.Cost != 0
	if !hasCost || p.plan.Namespace.countsCost || len(buckets) == 0 {
		return
	}
	if p.req.Undo != nil || slices.ContainsFunc(buckets, p.req.restores) {
		return
	}
	b := buckets[0]
	if b.Scope == ScopeGlobal && len(buckets) > 1 {
		b = buckets[1]
	}
	p.plan.Warning = Warning{b, "has ignored the request's cost, because no bucket of the policy has counts: cost; add that to the bucket that should count it"}
}

// warnOfCost warns if a request has a cost that seems meant for the bucket b, but is in a field that b ignores.
func (p *planner) warnOfCost(b *Bucket, buckets []*Bucket) {
	req, settles := p.req, p.plan.Action == leaky.Charge || p.plan.Action == leaky.Refund
	switch {
	case req.Undo != nil: // The take has already warned.
	case slices.ContainsFunc(buckets, req.pays):
	case b.Cost != "" && req.Cost != nil:
		p.plan.Warning = Warning{b, "has ignored the request's cost; send it in costs, under the name that the bucket counts"}
	case b.Cost != "":
	case b.CountsCost():
		p.plan.Warning = Warning{b, "has ignored the request's costs; send the number in the field cost"}
	case settles && slices.Contains(req.Buckets, req.NameOf(b)) && p.plan.Warning.Bucket == nil:
		p.plan.Warning = Warning{b, "counts requests, and has ignored the cost; leave it out to settle one request"}
	}
}

// warnOfReceipts warns if a refund's receipt belongs to another count than the request leads to. An expired count causes no
// warning.
func (p *Plan) warnOfReceipts(req *Request) {
	for _, name := range req.Undo {
		if b, ok := p.catalog.bucketOrGlobal(name); ok && !slices.Contains(p.Buckets, b) {
			p.Warning = Warning{b, "has refunded nothing, because its receipt is for another count; " +
				"send the caller, route and params of the take"}
			return
		}
	}
}

func (p *Plan) warnOfProxy() {
	if i := slices.IndexFunc(p.Buckets, func(b *Bucket) bool { return b.CountsCost() && !p.HasRouteCost(b) }); i >= 0 {
		p.Warning = Warning{p.Buckets[i], "counts 1 for each request of forward auth, which knows no costs; give its routes a cost, or decide them with /v1/decide"}
	}
}
