package envoyfront

import (
	"bytes"
	"context"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	rls "github.com/envoyproxy/go-control-plane/envoy/service/ratelimit/v3"
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/common/expfmt"
	healthpb "google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/mem"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/emptypb"

	"weir/cluster/txn"
	"weir/policy"
)

// burst sends 30 calls at once with that timeout, each with its own number in the descriptors. It
// returns how many were allowed, and how long that took.
func (w *world) burst(descriptors string, timeout time.Duration) string {
	ctx, cancel := context.WithTimeout(w.t.Context(), timeout)
	defer cancel()
	began := time.Now()
	var allowed atomic.Int64
	var calls sync.WaitGroup
	for i := range 30 {
		request := w.request(strings.ReplaceAll(descriptors, "#", fmt.Sprint(i)))
		calls.Go(func() {
			if response, err := w.client.ShouldRateLimit(ctx, request); err != nil {
				w.t.Error(err)
			} else if response.OverallCode == rls.RateLimitResponse_OK {
				allowed.Add(1)
			}
		})
	}
	calls.Wait()
	return fmt.Sprint(allowed.Load(), " allowed in ", time.Since(began))
}

const envoyTimeout = 20 * time.Millisecond

func TestSilentOwnerCostsLessThanTheDeadline(t *testing.T) {
	for onUnreachable, want := range map[txn.OnUnreachable][3]string{ // n2 owns 11 of the buckets of b
		txn.Local: {"30 allowed in 15ms", "0 allowed in 15ms", "30 allowed in 15ms"},
		txn.Allow: {"30 allowed in 10ms", "11 allowed in 15ms", "30 allowed in 15ms"},
		txn.Deny:  {"13 allowed in 10ms", "6 allowed in 15ms", "19 allowed in 15ms"},
	} {
		virtually(t, twoRules, func(w *world) {
			w.limiter.SetPolicy(w.parse(policy.Policy{OnUnreachable: onUnreachable}, twoRules))
			w.net.Isolate("n2")
			defer w.net.Reconnect("n2")
			for i, descriptors := range []string{"b=# | a=#", "b=#", "b=# hits_addend{}"} {
				w.same(fmt.Sprint(onUnreachable, ": ", descriptors), w.burst(descriptors, envoyTimeout), want[i])
			}
		})
	}
}

func TestSilentOwnerOfAChargeLeavesTimeForTheTakes(t *testing.T) {
	virtually(t, twoRules, func(w *world) {
		w.net.Isolate("n2")
		defer w.net.Reconnect("n2")
		w.burst("a=# hits_addend{} | b=#", envoyTimeout)
		w.same("again", w.burst("b=#", envoyTimeout), "0 allowed in 15ms")
	})
}

func TestChargesForASilentOwnerAreLimitedButNotRepeated(t *testing.T) {
	virtually(t, twoRules, func(w *world) {
		w.burst("a=# hits_addend{}", envoyTimeout) // connects the nodes
		w.net.Isolate("n2")
		defer w.net.Reconnect("n2")
		w.same("first", w.burst("a=# hits_addend{value:60}", envoyTimeout), "30 allowed in 15ms")
		w.same("second", w.burst("a=# hits_addend{value:60}", envoyTimeout), "0 allowed in 15ms")
		w.same("the 8 buckets of n2 have got no charge", w.burst("a=#", envoyTimeout), "8 allowed in 15ms")
	})
}

func TestDescriptorsWithPlentyOfHitsTakeOneRoundTrip(t *testing.T) {
	virtually(t, "- {key: a, rate_limit: {unit: hour, requests_per_unit: 1000}}", func(w *world) {
		w.burst("a=#", time.Second) // connects the nodes
		w.latency.Store(int64(time.Millisecond))
		w.same("two descriptors", w.burst("a=x# | a=y#", time.Second), "30 allowed in 2ms")
	})
}

func TestCodecRefusesHugeRequestsBeforeDecoding(t *testing.T) {
	request := new(rls.RateLimitRequest)
	err := newCodec().Unmarshal(mem.BufferSlice{mem.SliceBuffer(bytes.Repeat([]byte("\x12\x02\x0a\x00"), 8001))}, request)
	if fmt.Sprint(err) != "16002 descriptors and entries; send at most 16000" || request.Descriptors != nil {
		t.Errorf("%d descriptors, error %v", len(request.Descriptors), err)
	}
}

func TestReplicaKeepsTheCountsOfAFailedOwner(t *testing.T) {
	for what, c := range map[string]struct {
		crash          bool
		after, timeout time.Duration
		want           string
	}{
		"killed":                          {true, 0, envoyTimeout, "0 allowed in 0s"},
		"silent, once the others skip it": {false, 150 * time.Millisecond, envoyTimeout, "0 allowed in 0s"},
		"silent, with a long timeout":     {false, 0, 250 * time.Millisecond, "0 allowed in 140ms"},
	} {
		virtually(t, twoRules, func(w *world) {
			w.burst("b=#", envoyTimeout)
			time.Sleep(60 * time.Millisecond) // until the replicas have the hits
			if c.crash {
				w.net.Crash("n2")
			} else {
				w.net.Isolate("n2")
				defer w.net.Reconnect("n2")
			}
			time.Sleep(c.after)
			w.same(what, w.burst("b=#", c.timeout), c.want)
		})
	}
}

func TestHealthFollowsReadinessAndCloseWaitsForNoClient(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, twoRules)
		watch, err := healthpb.NewHealthClient(w.conn).Watch(t.Context(), &healthpb.HealthCheckRequest{Service: "ratelimit"})
		w.must(err)
		state := func() string {
			health, err := watch.Recv()
			w.must(err)
			_, err = w.client.ShouldRateLimit(t.Context(), w.request("a=1"))
			return fmt.Sprint(health.Status, " ", err)
		}
		w.same("joining", state(), "NOT_SERVING rpc error: code = Unavailable desc = this node is not ready to decide")
		w.front.SetReady()
		w.same("ready", state(), "SERVING <nil>")
		w.front.Drain()
		w.same("draining", state(), "NOT_SERVING <nil>")

		silent, err := w.net.Dialer("stranger")(t.Context(), "n1:8082")
		w.must(err)
		defer silent.Close()
		synctest.Wait()
		began := time.Now()
		w.front.Close(t.Context())
		w.same("closing takes", time.Since(began), "1s")
	})
}

func TestInvalidCallsNameTheFieldAndSpendNothing(t *testing.T) {
	virtually(t, twoRules, func(w *world) {
		for want, request := range map[string]*rls.RateLimitRequest{
			"domain: missing":                                                   {Descriptors: w.request("b=1").Descriptors},
			"descriptors: there are 0; send 1 to 1000":                          {Domain: "d"},
			"descriptors: there are 1001; send 1 to 1000":                       w.request(strings.Repeat("c=1 | ", 1000) + "b=1"),
			"descriptors[1].limit.unit: UNKNOWN is no unit from SECOND to YEAR": w.request("b=1 | a=1 limit{}"),
			"descriptors[1].limit.unit: 8 is no unit from SECOND to YEAR":       w.request("b=1 | a=1 limit{unit:8}"),
		} {
			_, err := w.client.ShouldRateLimit(w.t.Context(), request)
			w.same("error", err, "rpc error: code = InvalidArgument desc = "+want)
		}
		w.expect("b=1", "OK | OK 0/1 1m0s")
	})
}

func TestValueThatIsNotUTF8Counts(t *testing.T) {
	virtually(t, twoRules+draining, func(w *world) {
		wire, err := proto.Marshal(w.request("a=1 | b=é##"))
		w.must(err)
		raw := new(emptypb.Empty)
		raw.ProtoReflect().SetUnknown(bytes.Replace(wire, []byte("##"), []byte("\xff\xc3"), 1))
		w.must(w.conn.Invoke(w.t.Context(), rls.RateLimitService_ShouldRateLimit_FullMethodName, raw, new(rls.RateLimitResponse)))
		w.expect("a=1 | b=é??", "OVER | OK 99/100 10ms | OVER 0/1 1m0s")
	})
}

// FuzzCodec checks that every request that the codec accepts is valid.
func FuzzCodec(f *testing.F) {
	f.Add([]byte("\x0a\x01d\x12\x08\x0a\x06\x0a\x01k\x12\x01\xff"))
	f.Add([]byte("\x12\x04\x0a\x7f\x12\x01"))
	f.Fuzz(func(t *testing.T, wire []byte) {
		request := new(rls.RateLimitRequest)
		if newCodec().Unmarshal(mem.BufferSlice{mem.SliceBuffer(wire)}, request) != nil {
			return
		}
		if _, err := proto.Marshal(request); err != nil {
			t.Error(err)
		}
		_, _ = readDescriptors(request) // must not panic
	})
}

// scrape returns the series above 0.
func (w *world) scrape() (lines string) {
	registry := prometheus.NewRegistry()
	registry.MustRegister(w.front.Metrics())
	families, err := registry.Gather()
	w.must(err)
	var text strings.Builder
	for _, family := range families {
		_, err := expfmt.MetricFamilyToText(&text, family)
		w.must(err)
	}
	for line := range strings.Lines(text.String()) {
		if line[0] != '#' && !strings.HasSuffix(line, " 0\n") {
			lines += line
		}
	}
	return lines
}

func TestMetricsShowOnlyTheValuesThatRulesAskFor(t *testing.T) {
	virtually(t, twoRules+`
- {key: route, value_to_metric: true, descriptors: [{key: user, rate_limit: {unlimited: true}}]}
- {key: plan, descriptors: [{key: user, detailed_metric: true, shadow_mode: true, rate_limit: {unit: day, requests_per_unit: 0}}]}
`, func(w *world) {
		w.send(w.request("a=1 hits_addend{value:83} | route=r,user=ann | plan=p,user=bob | c=1 | c=2 limit{requests_per_unit:9 unit:DAY}"))
		w.send(w.request("a=1 hits_addend{value:20} | a=2 is_negative_hits:true | route=" + strings.Repeat("r", 300) + ",user=ann"))
		w.send(&rls.RateLimitRequest{Domain: "invented", Descriptors: w.request("a=1").Descriptors})
		for i := range maxDetailed {
			w.front.metrics.detailed.Admit(series{"d", fmt.Sprint(i)}, maxDetailed)
		}
		w.send(w.request("plan=p,user=bob | plan=p,user=late"))
		w.same("metrics", w.scrape(), `weir_envoy_calls_total{code="OK"} 3
weir_envoy_calls_total{code="OVER_LIMIT"} 1
weir_envoy_hits_total{descriptor="(override)",domain="d",outcome="within_limit"} 1
weir_envoy_hits_total{descriptor="a",domain="d",outcome="over_limit"} 20
weir_envoy_hits_total{descriptor="a",domain="d",outcome="refunded"} 1
weir_envoy_hits_total{descriptor="a",domain="d",outcome="within_limit"} 83
weir_envoy_hits_total{descriptor="plan.user",domain="d",outcome="shadow_mode"} 1
weir_envoy_hits_total{descriptor="plan_p.user_bob",domain="d",outcome="shadow_mode"} 2
weir_envoy_hits_total{descriptor="route.user",domain="d",outcome="within_limit"} 1
weir_envoy_hits_total{descriptor="route_r.user",domain="d",outcome="within_limit"} 1
weir_envoy_near_limit_hits_total{descriptor="a",domain="d"} 3
weir_envoy_unmatched_total{domain=""} 1
weir_envoy_unmatched_total{domain="d"} 1
`)
	})
}
