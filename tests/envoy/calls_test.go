package envoy

import (
	"fmt"
	"strconv"
	"strings"
	"testing"

	common "github.com/envoyproxy/go-control-plane/envoy/extensions/common/ratelimit/v3"
	rls "github.com/envoyproxy/go-control-plane/envoy/service/ratelimit/v3"
	types "github.com/envoyproxy/go-control-plane/envoy/type/v3"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"weir/tests/kit/testclock"
)

// request parses a call, which consists of these words:
//
//	a=1,b=2  a descriptor with two entries
//	+5, -5   its own hits, and negative ones
//	/5       its own limit, for a day
//	*5       the hits of the whole request
func request(domain, call string) *rls.RateLimitRequest {
	r := &rls.RateLimitRequest{Domain: domain}
	var d *common.RateLimitDescriptor
	for word := range strings.FieldsSeq(call) {
		switch n, _ := strconv.ParseUint(word[1:], 10, 32); word[0] {
		case '+', '-':
			d.HitsAddend, d.IsNegativeHits = wrapperspb.UInt64(n), word[0] == '-'
		case '/':
			d.Limit = &common.RateLimitDescriptor_RateLimitOverride{RequestsPerUnit: uint32(n), Unit: types.RateLimitUnit_DAY}
		case '*':
			r.HitsAddend = uint32(n)
		default:
			d = new(common.RateLimitDescriptor)
			r.Descriptors = append(r.Descriptors, d)
			for entry := range strings.SplitSeq(word, ",") {
				key, value, _ := strings.Cut(entry, "=")
				d.Entries = append(d.Entries, &common.RateLimitDescriptor_Entry{Key: key, Value: value})
			}
		}
	}
	return r
}

// ask returns the answer to a call: the overall code, and each status with its code, limit_remaining
// and current_limit.
func (s service) ask(t *testing.T, domain, call string) string {
	response, err := s(t.Context(), request(domain, call))
	if err != nil {
		return "error " + status.Code(err).String()
	}
	text := response.OverallCode.String()
	for _, s := range response.Statuses {
		text += fmt.Sprintf(", %s %d", s.Code, s.LimitRemaining)
		if l := s.CurrentLimit; l != nil {
			text += strings.TrimSuffix(fmt.Sprintf(" of %d/%s %s", l.RequestsPerUnit, l.Unit, l.Name), " ")
		}
	}
	return text
}

// pair is both services, with the same domain.
type pair struct {
	domain         string
	original, weir service
}

// startPair starts both services with a clock that stands at midnight.
func startPair(t *testing.T, domain, yaml string) (pair, *testclock.Clock) {
	clock := testclock.New()
	return pair{domain, startOriginal(t, yaml, clock), startNode(t, yaml, clock)}, clock
}

// draining is the line of a file that only weir accepts.
const draining = "fixed_windows: false\n"

// startDrainingPair is startPair with counts that drain in weir.
func startDrainingPair(t *testing.T, domain, yaml string) (pair, *testclock.Clock) {
	clock := testclock.New()
	return pair{domain, startOriginal(t, yaml, clock), startNode(t, draining+yaml, clock)}, clock
}

// agree returns the answer to a call, which must be the same from both.
func (p pair) agree(t *testing.T, call string) string {
	t.Helper()
	want, got := p.original.ask(t, p.domain, call), p.weir.ask(t, p.domain, call)
	if got != want {
		t.Fatalf("%s\nthe original: %s\n        weir: %s", call, want, got)
	}
	return got
}
