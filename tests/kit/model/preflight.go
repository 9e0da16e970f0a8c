package model

import "slices"

// skippedByPreflight returns the buckets that a CORS preflight skips: those for whose keys it lacks a value other than the
// address. It also skips the reported ones.
func skippedByPreflight(buckets []*Bucket, r *Request) []*Bucket {
	if !r.Preflight || r.Caller.Account != "" {
		return nil
	}
	isLacking := func(b *Bucket) bool {
		_, missing := keyOf(b, r)
		return !b.Optional && !slices.Contains([]string{"", "caller", "anonymous", "caller.ip"}, missing)
	}
	counts := func(b *Bucket) bool { return !isLacking(b) && !b.Report }
	return slices.DeleteFunc(slices.Clone(buckets), counts)
}

// skippedCheck returns a check that counts nothing. An operator's block of any value in its key still applies.
func (w *Weir) skippedCheck(b *Bucket, r *Request) *check {
	var known key
	for _, part := range slices.Concat(b.Key, b.placeholdersIn(r)) {
		known.add(part, b, r)
	}
	c := &check{Bucket: b, skipped: true}
	if r.Action.asks() {
		c.terms = w.termsOf(b, known)
	}
	return c
}
