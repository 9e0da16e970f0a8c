package envoyfront

import (
	"errors"
	"fmt"

	common "github.com/envoyproxy/go-control-plane/envoy/extensions/common/ratelimit/v3"
	rls "github.com/envoyproxy/go-control-plane/envoy/service/ratelimit/v3"

	"weir/leaky"
	"weir/policy"
)

// The hits of a call determine its action:
//
//	the call has                    action                             OVER_LIMIT if
//	hits_addend, 1 if 0 or absent   take                               the hits do not fit
//	1 in a descriptor               take                               the hit does not fit
//	more in a descriptor            charge, even if it is refused      the bucket ends beyond its limit
//	0 in a descriptor               none                               the bucket is beyond its limit
//	is_negative_hits                refund                             never
//
// A descriptor matches only a rule of its own depth. At each level a key with its value beats the first matching
// wildcard, and that beats the key alone. Without a match, or in an unknown domain, the status is OK without a limit.

// weir differs from envoyproxy/ratelimit in five rare cases:
//
//   - A ban also refuses a call with 0 hits, so a gateway that asks with 0 hits admits no banned client.
//   - A byte that is not UTF-8 counts as "?". That service fails the call, so one odd byte in a header could lift a
//     limit.
//   - Keys and values stay apart, where that service joins them by "_". So the key a_b does not match the entry a=b,
//     and a "*" in a key is no wildcard.
//   - An invalid call fails as InvalidArgument, not as Unknown, and the error names the field.
//   - With fixed_windows: false, a hit drains in whole nanoseconds, rounded up. So at ten million hits a second the rate
//     is up to 1 % too low, and it is at most a billion.

// maxDescriptors bounds the work of a call.
const maxDescriptors = 1000

// units has the window of each unit. Requests and responses number the units alike.
var units = [...]policy.Unit{
	rls.RateLimitResponse_RateLimit_SECOND: policy.Second,
	rls.RateLimitResponse_RateLimit_MINUTE: policy.Minute,
	rls.RateLimitResponse_RateLimit_HOUR:   policy.Hour,
	rls.RateLimitResponse_RateLimit_DAY:    policy.Day,
	rls.RateLimitResponse_RateLimit_WEEK:   policy.Week,
	rls.RateLimitResponse_RateLimit_MONTH:  policy.Month,
	rls.RateLimitResponse_RateLimit_YEAR:   policy.Year,
}

// readDescriptors returns the descriptors of a request. An error names the invalid field.
func readDescriptors(request *rls.RateLimitRequest) ([]policy.Descriptor, error) {
	switch n := len(request.Descriptors); {
	case request.Domain == "":
		return nil, errors.New("domain: missing")
	case n == 0 || n > maxDescriptors:
		return nil, fmt.Errorf("descriptors: there are %d; send 1 to %d", n, maxDescriptors)
	}
	descriptors := make([]policy.Descriptor, len(request.Descriptors))
	for i, from := range request.Descriptors {
		d := &descriptors[i]
		d.Action, d.Hits = readHits(from, request.HitsAddend)
		d.Entries = make([]policy.Entry, len(from.Entries))
		for j, e := range from.Entries {
			d.Entries[j] = policy.Entry{Key: e.Key, Value: e.Value}
		}
		if own := from.Limit; own != nil {
			if own.Unit < 1 || int(own.Unit) >= len(units) {
				return nil, fmt.Errorf("descriptors[%d].limit.unit: %s is no unit from SECOND to YEAR", i, own.Unit)
			}
			d.Own = new(units[own.Unit].Rule(own.RequestsPerUnit))
		}
	}
	return descriptors, nil
}

// readHits returns the action and the number of hits for a descriptor. ofRequest is the hits_addend of the whole request.
//
// The protocol does not say whether hits are requested or already used. Gateways that count tokens set the hits in the descriptor
// itself: 0 before the response, and the real cost afterwards. readHits treats both as charges.
func readHits(d *common.RateLimitDescriptor, ofRequest uint32) (action leaky.Action, hits int64) {
	hits = int64(max(ofRequest, 1))
	if d.HitsAddend != nil {
		hits = int64(min(d.HitsAddend.Value, leaky.MaxCost))
	}
	switch {
	case d.IsNegativeHits:
		return leaky.Refund, hits
	case d.HitsAddend != nil && hits != 1:
		return leaky.Charge, hits
	}
	return leaky.Take, hits
}
