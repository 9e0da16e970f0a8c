package customers

import (
	"slices"

	"weir/internal/customers/preview"
	"weir/policy"
)

// A refusal ends when an edit lets its request skip the cause. The functions here compare the policy of the refusal with
// today's, because a record does not show all that its request has met: a path can count in several routes.

// stop is a bucket on the way of a request.
type stop struct {
	policy.RouteBucket
	route *policy.Route // nil if the request names the bucket
}

// routesIn returns the route of a record's request. One that the policy does not list may be any.
func (r *record) routesIn(p *policy.Policy) []*policy.Route {
	if r.Route == "" {
		return nil
	}
	if route, ok := p.Route(r.Route); ok {
		return []*policy.Route{route}
	}
	return preview.RoutesOf(p)
}

// stopsIn returns the buckets of a record's request, without the global one.
func (r *record) stopsIn(p *policy.Policy) (stops []stop) {
	for _, route := range r.routesIn(p) {
		for _, listed := range route.Buckets {
			stops = append(stops, stop{listed, route})
		}
	}
	for _, name := range r.named {
		if b, ok := p.Bucket(name); ok {
			stops = append(stops, stop{RouteBucket: policy.RouteBucket{Bucket: b}})
		}
	}
	return stops
}

// skipsBucket reports whether an edit has taken the bucket that has refused out of the request's way.
func (r *record) skipsBucket(today *policy.Policy) bool {
	return r.meetsBucket(r.policy) && !r.meetsBucket(today)
}

func (r *record) meetsBucket(p *policy.Policy) bool {
	stops := r.stopsIn(p)
	if r.Bucket != policy.GlobalBucket {
		return slices.ContainsFunc(stops, func(s stop) bool { return s.Bucket.Name == r.Bucket })
	}
	inRoute := slices.ContainsFunc(r.routesIn(p), func(route *policy.Route) bool { return route.Global })
	return inRoute || slices.ContainsFunc(stops, func(s stop) bool { return !s.Bucket.ExemptFromGlobal })
}

// skipsBlock reports whether an edit has taken away a bucket in which the request may have met a param's block, and has
// left none in which it must meet that.
func (r *record) skipsBlock(today *policy.Policy, param string) bool {
	left := r.blockingStops(today, param)
	isGone := func(before stop) bool {
		return !slices.ContainsFunc(left, func(s stop) bool { return s.continues(before) })
	}
	return slices.ContainsFunc(r.blockingStops(r.policy, param), isGone) && !slices.ContainsFunc(left, stop.isCertain)
}

// blockingStops returns the buckets of a record's request in which the block of a param refuses it.
func (r *record) blockingStops(p *policy.Policy, param string) []stop {
	return slices.DeleteFunc(r.stopsIn(p), func(s stop) bool {
		return s.Bucket.Shadow || !s.countsBy(param) || r.isNotAnonymousFor(s.Bucket)
	})
}

// isNotAnonymousFor reports whether a bucket counts only callers without an account, and the request has one.
func (r *record) isNotAnonymousFor(b *policy.Bucket) bool {
	return r.Credential != "" && slices.Contains(b.Key, policy.KeyAnonymous)
}

func (s stop) countsBy(param string) bool {
	isFilled := s.route == nil || s.route.HasParam(param)
	inName := isFilled && slices.Contains(s.Bucket.Placeholders, param)
	return inName || slices.Contains(s.Bucket.KeyParams, param)
}

// isCertain reports whether every valid request counts in the bucket.
func (s stop) isCertain() bool { return !s.Bucket.Optional && s.Condition == "" }

// continues reports whether the stop applies to the same requests as one of an earlier policy.
func (s stop) continues(before stop) bool {
	hasSameKey := slices.Equal(s.Bucket.Parts(), before.Bucket.Parts()) && slices.Equal(s.Bucket.KeyParams, before.Bucket.KeyParams)
	return hasSameKey && s.Condition == before.Condition
}
