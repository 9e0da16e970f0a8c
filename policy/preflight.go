package policy

// isPreflight reports whether the request is a CORS preflight. A request with an account never is, because browsers send no
// credentials with a preflight.
func (r *Request) isPreflight() bool { return r.Preflight && r.Caller.Account == "" }

// skippedByPreflight returns the buckets in which a preflight does not count. A browser sends none of the page's headers with a
// preflight, so the preflight skips each bucket whose key needs such a value. It also skips the reported buckets, because the
// customer should not pay for it.
func (p *planner) skippedByPreflight(buckets []*Bucket, caller []byte) (skipped []*Bucket) {
	if !p.req.isPreflight() {
		return nil
	}
	for _, b := range buckets {
		_, missing := p.identify(b, caller)
		// A missing address is the proxy's fault, and must stay an error.
		lacksAddress := missing == "caller" || missing == "caller.ip"
		lacksValue := missing != "" && !lacksAddress && !b.optional
		if lacksValue || b.Report {
			skipped = append(skipped, b)
		}
	}
	return skipped
}
