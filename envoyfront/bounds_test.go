package envoyfront

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"net"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	rls "github.com/envoyproxy/go-control-plane/envoy/service/ratelimit/v3"
	"github.com/prometheus/client_golang/prometheus"
	"golang.org/x/net/http2"
	"golang.org/x/net/http2/hpack"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/connectivity"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/encoding/gzip"
	healthpb "google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/peer"
	"google.golang.org/grpc/status"
	"google.golang.org/grpc/tap"

	"weir/internal/admission"
	"weir/tests/kit/effort"
	"weir/tests/kit/fabric"
)

const decideMethod = rls.RateLimitService_ShouldRateLimit_FullMethodName

// dial returns a further connection, from that host.
func (w *world) dial(host string) *grpc.ClientConn {
	conn, err := grpc.NewClient("passthrough:///n1:8082", grpc.WithContextDialer(w.net.Dialer(host)), grpc.WithTransportCredentials(insecure.NewCredentials()))
	w.must(err)
	w.t.Cleanup(func() { conn.Close() })
	return conn
}

// begin starts a call, and does not finish it.
func (w *world) begin(conn *grpc.ClientConn, method string) grpc.ClientStream {
	ctx, cancel := context.WithTimeout(w.t.Context(), time.Minute)
	w.t.Cleanup(cancel)
	stream, err := conn.NewStream(ctx, &grpc.StreamDesc{ClientStreams: true}, method)
	w.must(err)
	return stream
}

func TestUnfinishedCallsEndButAWatchStays(t *testing.T) {
	virtually(t, twoRules, func(w *world) {
		watch, err := healthpb.NewHealthClient(w.conn).Watch(w.t.Context(), new(healthpb.HealthCheckRequest))
		w.must(err)
		_, err = watch.Recv()
		w.must(err)
		began := time.Now()
		for _, stream := range []grpc.ClientStream{
			w.begin(w.conn, decideMethod), w.begin(w.conn, healthpb.Health_Check_FullMethodName), w.begin(w.conn, healthpb.Health_Watch_FullMethodName),
			w.begin(w.conn, "/grpc.reflection.v1.ServerReflection/ServerReflectionInfo"),
		} {
			w.same("end", fmt.Sprint(status.Code(stream.RecvMsg(nil)), time.Since(began)), "Canceled 10s")
		}
		synctest.Wait()
		w.same("metrics", w.scrape(), "weir_envoy_calls_total{code=\"DeadlineExceeded\"} 4\n")
		w.front.Drain()
		health, err := watch.Recv()
		w.same("watch", fmt.Sprint(health.GetStatus(), err), "NOT_SERVING <nil>")
	})
}

// If a call's deadline passes right after admit, gRPC drops the call, and reports neither its beginning nor its end.
func TestCallThatGRPCDropsLeavesTheBudgetAtOnce(t *testing.T) {
	virtually(t, twoRules, func(w *world) {
		_, err := healthpb.NewHealthClient(w.conn).Check(w.t.Context(), new(healthpb.HealthCheckRequest))
		w.must(err)
		synctest.Wait()
		budget := &w.front.budget
		conn := slices.Collect(maps.Keys(budget.conns))[0]
		ctx, cancel := context.WithTimeout(peer.NewContext(w.t.Context(), &peer.Peer{Addr: conn.RemoteAddr()}), time.Millisecond)
		defer cancel()
		_, err = w.front.admit(ctx, &tap.Info{FullMethodName: decideMethod})
		w.must(err)
		<-ctx.Done()
		synctest.Wait()
		w.same("bytes and seats", fmt.Sprint(budget.held, budget.exemptCalls), "0 0")
		time.Sleep(arrivalTimeout)
		synctest.Wait()
		w.same("metrics", w.scrape(), "")
	})
}

func TestGreediestConnectionIsClosedBeyondTheBudget(t *testing.T) {
	effort.Long(t)
	virtually(t, twoRules, func(w *world) {
		modest, greedy, long := w.begin(w.conn, decideMethod), w.dial("other"), w.request("a="+strings.Repeat("x", 3<<20))
		for range 11 { // each counts as it was sent, and as it was decoded
			_ = w.begin(greedy, decideMethod).SendMsg(long)
			synctest.Wait()
		}
		w.same("connection", greedy.GetState(), "IDLE")
		w.same("metrics", w.scrape(), "weir_envoy_calls_total{code=\"ResourceExhausted\"} 11\n")
		w.must(modest.SendMsg(w.request("b=1")))
		w.must(modest.CloseSend())
		w.must(modest.RecvMsg(new(rls.RateLimitResponse)))

		w.begin(w.conn, decideMethod) // is not charged for all that passes it
		for range 24 {
			w.send(long)
		}
	})
}

func TestFullQueueAnswersUnavailableAndKeepsConnections(t *testing.T) {
	effort.Repetition(t) // of the next test, with real calls
	virtually(t, twoRules, func(w *world) {
		q := admission.NewSized(1, func() bool { return false })
		running := q.Join(admission.Call{})
		w.front.config.Queue = q
		const calls = 9 * maxCalls
		ended := make(chan codes.Code, calls)
		for range calls / maxCalls {
			client := rls.NewRateLimitServiceClient(w.dial("gateway"))
			for range maxCalls {
				go func() {
					_, err := client.ShouldRateLimit(w.t.Context(), w.request("unmatched=1"))
					ended <- status.Code(err)
				}()
			}
		}
		synctest.Wait()
		running.Finish()
		counts := map[codes.Code]int{}
		for range calls {
			counts[<-ended]++
		}
		w.same("answers", counts, "map[OK:8192 Unavailable:1024]")
	})
}

func TestOnlyDecisionsAreExemptFromTheBudget(t *testing.T) {
	b := &budget{conns: map[*connection]bool{}, refused: func(net.Addr, error) {}}
	for _, c := range []struct {
		method string
		want   int
	}{
		{healthpb.Health_Watch_FullMethodName, 3972},
		{decideMethod, 15888},
		{decideMethod, 15888}, // the exemptions are free again
	} {
		pipe, _ := net.Pipe()
		conn := &connection{Conn: pipe, budget: b}
		b.conns[conn] = true
		calls := 0
		for conn.begin(c.method, 512, func() {}) != nil {
			calls++
		}
		if calls != c.want {
			t.Errorf("%s: call %d closes the connection, want %d", c.method, calls, c.want)
		}
	}
}

func TestUnreadableCallsAreCountedAndSpendNothing(t *testing.T) {
	virtually(t, twoRules, func(w *world) {
		call := func(method string, request any, options ...grpc.CallOption) any {
			return status.Code(w.conn.Invoke(w.t.Context(), method, request, new(rls.RateLimitResponse), options...))
		}
		long := func(n int) any { return w.request("b=1 | c=" + strings.Repeat("x", n)) }
		w.same("long", call(decideMethod, long(4<<20)), "ResourceExhausted")
		w.same("long in gzip", call(decideMethod, long(256<<10), grpc.UseCompressor(gzip.Name)), "Internal")
		w.same("long health check", call(healthpb.Health_Check_FullMethodName, long(4<<10)), "Internal")
		w.same("old protocol", call(strings.Replace(decideMethod, "v3", "v2", 1), long(1)), "Unimplemented")
		synctest.Wait()
		w.same("metrics", w.scrape(), `weir_envoy_calls_total{code="Internal"} 2
weir_envoy_calls_total{code="ResourceExhausted"} 1
weir_envoy_calls_total{code="Unimplemented"} 1
`)
		response, err := w.client.ShouldRateLimit(w.t.Context(), w.request("b=1"), grpc.UseCompressor(gzip.Name))
		w.must(err)
		w.same("gzip", outline(response), "OK | OK 0/1 1m0s")
	})
}

func TestOldConnectionIsReplaced(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := &world{t: t, net: fabric.New(), front: New(Config{})} // without a cluster, whose heartbeats would take long
		w.front.Serve(w.net.Listen("n1:8082"))
		defer w.front.Close(t.Context())
		conn := w.dial("gateway")
		for range 2 {
			_, err := healthpb.NewHealthClient(conn).Check(t.Context(), new(healthpb.HealthCheckRequest))
			w.must(err)
			synctest.Wait() // the state may lag behind the call
			began := time.Now()
			conn.WaitForStateChange(t.Context(), connectivity.Ready)
			w.same("age", time.Since(began).Round(5*time.Minute), "10m0s")
		}
	})
}

func TestMetricsOfManyRulesAreBounded(t *testing.T) {
	var rules strings.Builder
	for i := range 2100 {
		fmt.Fprintf(&rules, "- {key: k%d, rate_limit: {unlimited: true}}\n", i)
	}
	virtually(t, rules.String(), func(w *world) {
		all := make(chan prometheus.Metric, 10_000)
		w.front.Metrics().Collect(all)
		w.same("series without traffic", len(all), "10")
		for i := range 2100 {
			_, err := w.front.ShouldRateLimit(w.t.Context(), w.request(fmt.Sprint("k", i)))
			w.must(err)
		}
		lines := strings.Split(w.scrape(), "\n")
		w.same("lines", len(lines), "2003")
		w.same("the rest", lines[1], `weir_envoy_hits_total{descriptor="(other)",domain="d",outcome="within_limit"} 100`)
	})
}

func TestLabelsHaveNoControlCharacters(t *testing.T) {
	virtually(t, "- {key: k, detailed_metric: true, rate_limit: {unlimited: true}}", func(w *world) {
		w.send(w.request("k=é\x1b[2J\r\x00\u009b\u202e"))
		w.same("hits", fmt.Sprintf("%q", strings.Split(w.scrape(), `"`)[3]), `"k_é?[2J????"`)
	})
}

func TestLogNamesUnmatchedDomainsAndKeys(t *testing.T) {
	virtually(t, twoRules, func(w *world) {
		var log bytes.Buffer
		w.front.config.Log = slog.New(slog.NewTextHandler(&log, nil))
		w.send(&rls.RateLimitRequest{Domain: "shpo\x1b", Descriptors: w.request("a=private").Descriptors})
		for i := range 200 {
			w.send(w.request(fmt.Sprintf("a=private | plan=private,usr=private%d | k%[1]d=private", i)))
		}
		for text, want := range map[string]string{`domain="shpo\x1b"`: "1", "domain=d keys=plan,usr\n": "1", "keys=a": "0", "private": "0", "keys=": "100"} {
			w.same(text, strings.Count(log.String(), text), want)
		}
	})
}

func TestUnfinishedHeadersCountInTheBudget(t *testing.T) {
	effort.Long(t)
	virtually(t, twoRules, func(w *world) {
		head := bytes.NewBufferString(http2.ClientPreface)
		f := http2.NewFramer(head, nil)
		f.WriteSettings()
		var block bytes.Buffer
		hpack.NewEncoder(&block).WriteField(hpack.HeaderField{Name: "a", Value: strings.Repeat("~", 256<<10-100)})
		f.WriteHeaders(http2.HeadersFrameParam{StreamID: 1, BlockFragment: block.Next(16 << 10)})
		for range 7 {
			f.WriteContinuation(1, false, block.Next(16<<10))
		}
		var closed atomic.Int64
		for range 520 { // 512 fit
			c, err := w.net.Dialer("other")(w.t.Context(), "n1:8082")
			w.must(err)
			defer c.Close()
			go func() {
				io.Copy(io.Discard, c)
				closed.Add(1)
			}()
			c.Write(head.Bytes())
			synctest.Wait()
		}
		w.same("closed connections", closed.Load(), "8")
		w.send(w.request("a=1"))
	})
}

func TestFrontWarnsAtItsBoundOfConnections(t *testing.T) {
	virtually(t, twoRules, func(w *world) {
		var log bytes.Buffer
		front := New(Config{Limiter: w.limiter, Log: slog.New(slog.NewTextHandler(&log, nil)), MaxConnections: 2})
		front.Serve(w.net.Listen("n1:8083"))
		defer front.Close(w.t.Context())
		for _, want := range []string{"0", "0", "1"} {
			c, err := w.net.Dialer("other")(w.t.Context(), "n1:8083")
			w.must(err)
			defer c.Close()
			synctest.Wait()
			w.same("warnings", strings.Count(log.String(), "too many connections of gateways"), want)
		}
	})
}

func TestSmallNodeExemptsFewerCalls(t *testing.T) {
	b := &budget{conns: map[*connection]bool{}, refused: func(net.Addr, error) {}, memory: 256 << 20}
	pipe, _ := net.Pipe()
	conn := &connection{Conn: pipe, budget: b}
	b.conns[conn] = true
	for range 4000 {
		conn.begin(decideMethod, 512, func() {})
	}
	if b.exemptCalls != 3072 {
		t.Errorf("%d seats are taken, want 3072", b.exemptCalls)
	}
	for conn.pending.Len() > 0 {
		conn.pending.Front().Value.(*call).end()
	}
}
