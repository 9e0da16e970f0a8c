package policy

import "slices"

// Skip names a bucket in shadow mode that has not counted a request, because the request lacks a field. If the bucket were
// enforced, the request would be invalid.
type Skip struct {
	Bucket *Bucket
	Needs  string // Needs is the field that the request lacks, such as caller.account.
}

// skip notes that the request lacks a field for a bucket in shadow mode.
func (p *Plan) skip(b *Bucket, field string) {
	if !slices.ContainsFunc(p.Skipped, func(s Skip) bool { return s.Bucket == b }) {
		p.Skipped = append(p.Skipped, Skip{b, field})
	}
}

// forbidsUnidentified reports whether the bucket answers a request without a caller with 403.
func (b *Bucket) forbidsUnidentified() bool { return b.needsCaller && !b.Shadow }

// skipsShadow reports whether the request lacks the caller or a placeholder of a bucket in shadow mode, and notes that in the
// plan. For enforced buckets, planRoute has already tested both.
func (p *planner) skipsShadow(b *Bucket, hasCaller bool) bool {
	if b.needsCaller && !hasCaller {
		p.plan.skip(b, "caller")
		return true
	}
	for _, name := range b.Placeholders {
		isNeeded := p.route == nil || p.route.HasParam(name)
		if isNeeded && p.plan.Params[name] == "" {
			p.plan.skip(b, "params."+name)
			return true
		}
	}
	return false
}
