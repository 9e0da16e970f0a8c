package policy

import "slices"

// isPreflight reports whether the request is a CORS preflight. One with an account is not, because browsers send no credentials
// with a preflight.
func (r *Request) isPreflight() bool { return r.Preflight && r.Caller.Account == "" }

// skippedByPreflight returns the buckets in which a preflight does not count. A browser sends none of the page's headers with it,
// so it skips each bucket whose key needs such a value.
//
// If that lets it pass an enforced bucket, it also skips the reported ones, because it is no request of their customer. A
// preflight that lacks nothing counts there like any request. Otherwise a customer could use a handler that ignores the
// method without paying.
func (p *planner) skippedByPreflight(buckets []*Bucket, caller []byte) (skipped []*Bucket) {
	if !p.req.isPreflight() {
		return nil
	}
	for _, b := range buckets {
		_, missing := p.identify(b, caller)
		lacksAddress := missing == "caller" || missing == "caller.ip" // that is a fault of the proxy
		if missing != "" && !lacksAddress && !b.optional {
			skipped = append(skipped, b)
		}
	}
	if !slices.ContainsFunc(skipped, func(b *Bucket) bool { return !b.Shadow }) {
		return skipped
	}
	for _, b := range buckets {
		if b.Report {
			skipped = append(skipped, b)
		}
	}
	return skipped
}
