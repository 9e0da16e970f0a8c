package policy

import (
	"slices"

	"weir/leaky"
)

// A reset erases a long quota only if it names that bucket. One in shadow mode is skipped without an error, because trying
// it out must change no answer.

// checkReset returns an error for a reset that would erase a long quota of its route.
func (p *Plan) checkReset(req *Request) error {
	if p.Action != leaky.Reset {
		return nil
	}
	i := slices.IndexFunc(p.Buckets, req.meetsUnnamedQuota)
	if i < 0 {
		return nil
	}
	return fieldErrorf("buckets", "a reset of this route would erase the quota %q; name the buckets to reset instead of the route",
		p.Buckets[i].Name)
}

// meetsUnnamedQuota reports whether a bucket of the request is a long quota that only its route names.
func (r *Request) meetsUnnamedQuota(b *Bucket) bool { return r.Buckets == nil && b.IsLongQuota() }
