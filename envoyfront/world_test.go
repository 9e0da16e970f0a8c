package envoyfront

import (
	"fmt"
	"log/slog"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	common "github.com/envoyproxy/go-control-plane/envoy/extensions/common/ratelimit/v3"
	rls "github.com/envoyproxy/go-control-plane/envoy/service/ratelimit/v3"
	"go.uber.org/goleak"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/protobuf/encoding/prototext"

	"weir/cluster"
	"weir/limiter"
	"weir/policy"
	"weir/policy/file"
	"weir/ring"
	"weir/rpc"
	"weir/tests/kit/fabric"
	"weir/tests/kit/testclock"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// world is a cluster of three in virtual time, and a gateway that asks its first node. The clock for
// decisions stands still.
type world struct {
	t       *testing.T
	net     *fabric.Network
	clock   *testclock.Clock
	limiter *limiter.Limiter
	front   *Front
	conn    *grpc.ClientConn
	client  rls.RateLimitServiceClient
	latency atomic.Int64 // between nodes
}

// fixedMembers is a membership that never changes.
type fixedMembers struct{ view *ring.View }

func (m fixedMembers) View() *ring.View            { return m.view }
func (fixedMembers) Changed() <-chan struct{}      { return nil }
func (fixedMembers) Refresh(string)                {}
func (fixedMembers) JoinErrors() []*ring.JoinError { return nil }
func (fixedMembers) Alone() bool                   { return false }
func (fixedMembers) Forget(string) bool            { return false }

// virtually runs a test with the rules of the domain d.
func virtually(t *testing.T, rules string, test func(w *world)) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, rules)
		w.front.SetReady()
		test(w)
	})
}

func newWorld(t *testing.T, rules string) *world {
	w := &world{t: t, net: fabric.New(), clock: testclock.New()}
	w.net.Delay = func(from, to string) time.Duration {
		if from == "gateway" || to == "gateway" {
			return 0
		}
		return time.Duration(w.latency.Load())
	}
	var err error
	w.limiter, err = limiter.New(limiter.Config{
		Policy: w.parse(policy.Policy{}, rules), Keys: policy.NewKeys([16]byte{}, ring.Partitions), Cluster: w.startCluster(), Now: w.clock.Now,
	})
	w.must(err)
	ignore := func(bool, bool, time.Duration) {}
	w.front = New(Config{Limiter: w.limiter, Headers: true, Log: slog.New(slog.DiscardHandler), Observe: ignore})
	w.front.Serve(w.net.Listen("n1:8082"))
	w.conn, err = grpc.NewClient("passthrough:///n1:8082", grpc.WithContextDialer(w.net.Dialer("gateway")), grpc.WithTransportCredentials(insecure.NewCredentials()))
	w.must(err)
	w.client = rls.NewRateLimitServiceClient(w.conn)
	t.Cleanup(func() {
		w.conn.Close()
		w.front.Close(t.Context())
	})
	return w
}

// startCluster returns the first node when all have their partitions and copies.
func (w *world) startCluster() *cluster.Cluster {
	var members []ring.Member
	for _, name := range []string{"n1", "n2", "n3"} {
		members = append(members, ring.Member{Name: name, Boot: 1, State: ring.Active, RPC: name + ":7947"})
	}
	var nodes []*cluster.Cluster
	for _, m := range members {
		c := cluster.New(cluster.Config{
			RPC:     rpc.Config{Self: rpc.Node{Name: m.Name, Boot: 1}, Clock: w.clock.Nanoseconds, Dial: w.net.Dialer(m.Name)},
			Members: fixedMembers{ring.NewView(members)}, Replicas: 1,
		})
		c.Open(w.net.Listen(m.RPC))
		w.t.Cleanup(func() { w.must(c.Close()) })
		nodes = append(nodes, c)
	}
	for _, c := range nodes {
		w.must(c.AwaitOwn(w.t.Context()))
		w.must(c.Await(w.t.Context(), func(*ring.View) bool { return c.Replication().Unreplicated == 0 }))
	}
	return nodes[0]
}

func (w *world) parse(settings policy.Policy, rules string) *policy.Policy {
	w.t.Helper()
	p, _, err := file.ParseDomains(policy.New(settings, nil), map[string][]byte{"d.yaml": []byte("domain: d\ndescriptors:\n" + rules)})
	w.must(err)
	return p
}

func (w *world) must(err error) {
	w.t.Helper()
	if err != nil {
		w.t.Fatal(err)
	}
}

func (w *world) same(what string, got any, want string) {
	w.t.Helper()
	if fmt.Sprint(got) != want {
		w.t.Errorf("%s:\n got %v\nwant %s", what, got, want)
	}
}

// request returns a request with descriptors such as "a=1,b=2 | c=3 hits_addend{value:5}".
func (w *world) request(descriptors string) *rls.RateLimitRequest {
	w.t.Helper()
	request := &rls.RateLimitRequest{Domain: "d"}
	for text := range strings.SplitSeq(descriptors, " | ") {
		entries, more, _ := strings.Cut(text, " ")
		d := new(common.RateLimitDescriptor)
		w.must(prototext.Unmarshal([]byte(more), d))
		for entry := range strings.SplitSeq(entries, ",") {
			key, value, _ := strings.Cut(entry, "=")
			d.Entries = append(d.Entries, &common.RateLimitDescriptor_Entry{Key: key, Value: value})
		}
		request.Descriptors = append(request.Descriptors, d)
	}
	return request
}

func (w *world) send(request *rls.RateLimitRequest) *rls.RateLimitResponse {
	w.t.Helper()
	response, err := w.client.ShouldRateLimit(w.t.Context(), request)
	w.must(err)
	return response
}

// expect sends descriptors, and compares the outline of the response.
func (w *world) expect(descriptors, want string) *rls.RateLimitResponse {
	w.t.Helper()
	response := w.send(w.request(descriptors))
	w.same(descriptors, outline(response), want)
	return response
}

// outline returns the overall code, and of each status the code, remaining/limit and duration.
func outline(response *rls.RateLimitResponse) string {
	text := response.OverallCode.String()
	for _, s := range response.Statuses {
		text += fmt.Sprint(" | ", s.Code, " ", s.LimitRemaining)
		if s.CurrentLimit != nil {
			text += fmt.Sprint("/", s.CurrentLimit.RequestsPerUnit, " ", s.DurationUntilReset.AsDuration())
		}
	}
	return strings.ReplaceAll(text, "_LIMIT", "")
}
