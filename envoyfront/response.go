package envoyfront

import (
	"fmt"
	"maps"
	"math"
	"slices"

	core "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	common "github.com/envoyproxy/go-control-plane/envoy/extensions/common/ratelimit/v3"
	rls "github.com/envoyproxy/go-control-plane/envoy/service/ratelimit/v3"
	"google.golang.org/protobuf/types/known/durationpb"
	"google.golang.org/protobuf/types/known/structpb"

	"weir/limiter"
	"weir/policy"
)

// respond converts a decision into the protocol's response.
func (f *Front) respond(request *rls.RateLimitRequest, d *limiter.DescriptorDecision) (*rls.RateLimitResponse, error) {
	response := &rls.RateLimitResponse{OverallCode: codeOf(d.Allowed), Statuses: make([]*rls.RateLimitResponse_DescriptorStatus, len(d.Results))}
	for i := range d.Results {
		response.Statuses[i] = statusOf(&d.Results[i])
	}
	if f.config.Headers {
		for _, h := range f.config.Limiter.DescriptorHeaders(d) {
			response.ResponseHeadersToAdd = append(response.ResponseHeadersToAdd, &core.HeaderValue{Key: h.Name, Value: h.Value})
		}
	}
	if slices.ContainsFunc(d.Results, needsMetadata) {
		var err error
		if response.DynamicMetadata, err = structpb.NewStruct(metadataOf(request, d.Results)); err != nil {
			return nil, fmt.Errorf("writing the metadata: %w", err)
		}
	}
	return response, nil
}

func codeOf(allowed bool) rls.RateLimitResponse_Code {
	if allowed {
		return rls.RateLimitResponse_OK
	}
	return rls.RateLimitResponse_OVER_LIMIT
}

// statusOf returns the status of one descriptor.
//
// After a refused charge, duration_until_reset is the wait until as many hits fit, or until one hit fits if they exceed the
// limit. A ban, and a take above the limit, report one window.
func statusOf(r *limiter.DescriptorResult) *rls.RateLimitResponse_DescriptorStatus {
	s := &rls.RateLimitResponse_DescriptorStatus{Code: codeOf(!r.Over())}
	if !r.Counts() {
		if r.Rule != nil { // The rule is unlimited.
			s.LimitRemaining = math.MaxUint32
		}
		return s
	}
	unit := slices.Index(units[:], policy.Unit(r.Check.Rule.Window()))
	s.CurrentLimit = &rls.RateLimitResponse_RateLimit{RequestsPerUnit: uint32(r.Check.Rule.Limit()), Unit: rls.RateLimitResponse_RateLimit_Unit(unit)}
	if r.Rule != nil {
		s.CurrentLimit.Name = r.Rule.Limit.Name
	}
	wait := r.ResetAfter
	if !r.Allowed {
		wait = r.RetryAfter
	}
	s.LimitRemaining, s.DurationUntilReset = uint32(r.Remaining), durationpb.New(wait)
	return s
}

func needsMetadata(r limiter.DescriptorResult) bool {
	return r.Rule != nil && (r.Rule.Quota || r.Rule.Metadata != nil)
}

// metadataOf returns the dynamic metadata of a response, with the field names of envoyproxy/ratelimit.
func metadataOf(request *rls.RateLimitRequest, results []limiter.DescriptorResult) map[string]any {
	var descriptors, exhausted []any
	var passed map[string]any
	for i := range results {
		descriptors = append(descriptors, describe(request.Descriptors[i]))
		switch r := &results[i]; {
		case r.Over() && r.IsQuota():
			exhausted = append(exhausted, i)
		case !r.Over() && r.Rule != nil:
			passed = merge(passed, r.Rule.Metadata)
		}
	}
	all := map[string]any{"domain": request.Domain, "descriptors": descriptors}
	if request.HitsAddend != 0 {
		all["hitsAddend"] = request.HitsAddend
	}
	if len(passed) > 0 {
		all["metadata"] = passed
	}
	if len(exhausted) > 0 {
		all["quotaModeViolations"] = exhausted
	}
	return all
}

func describe(d *common.RateLimitDescriptor) map[string]any {
	var entries []any
	for _, e := range d.Entries {
		entries = append(entries, e.Key+"="+e.Value)
	}
	description := map[string]any{"entries": entries}
	if d.Limit != nil {
		description["limit"] = fmt.Sprintf("requests_per_unit:%d unit:%s", d.Limit.RequestsPerUnit, d.Limit.Unit)
	}
	if d.HitsAddend != nil {
		description["hitsAddend"] = d.HitsAddend.Value
	}
	return description
}

// merge returns a new object with the fields of both. If both have a field, the first object's value wins, unless both values are
// objects, which merge then merges, too.
func merge(first, second map[string]any) map[string]any {
	merged := make(map[string]any)
	maps.Copy(merged, second)
	for name, value := range first {
		if object, ok := value.(map[string]any); ok {
			other, _ := second[name].(map[string]any)
			value = merge(object, other)
		}
		merged[name] = value
	}
	return merged
}
