package daemon_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"weir/internal/faults"
	"weir/limiter"
	"weir/node/daemon"
	"weir/policy/file"
	"weir/ring"
	"weir/rpc"
	"weir/tests/kit/effort"
	"weir/tests/kit/nodetest"
)

func TestLongQueueShowsInFaultPingAndHeartbeat(t *testing.T) {
	effort.Long(t)
	p, _, err := file.Parse("policy", []byte("version: 1\nbuckets: {b: {limit: 2, period: day, notify: [50%]}}\nroutes: {'*': [b]}"))
	if err != nil {
		t.Fatal(err)
	}
	var config daemon.Config
	config.Policy = p
	config.Cluster = "queued"
	release := make(chan struct{})
	config.Notify = func(limiter.Event) { <-release } // so that no call ends
	n, err := daemon.Open(t.Context(), config)
	if err != nil {
		t.Fatal(err)
	}
	defer n.Kill()
	client := &http.Client{Transport: &http.Transport{DisableKeepAlives: true}}
	ask := func(path, body string) string {
		request, _ := http.NewRequest("POST", "http://"+n.Self().HTTP+path, strings.NewReader(body))
		answer, err := client.Do(request)
		if err != nil {
			return err.Error()
		}
		defer answer.Body.Close()
		text, _ := io.ReadAll(answer.Body)
		return string(text)
	}
	expect := func(want string) {
		t.Helper()
		ping := strings.TrimSpace(ask("/v1/ping", ""))
		if got := fmt.Sprint(ping, " ", n.Cluster().Faults().Has(faults.Overloaded)); got != want {
			t.Errorf("ping and fault: got %s, want %s", got, want)
		}
	}
	expect(`{"patience":0.75} false`)

	var calls sync.WaitGroup
	defer calls.Wait()
	defer close(release)
	for account := range 10 { // four such bodies use up the capacity of any node
		body := fmt.Sprintf(`{"route":"GET /","caller":{"account":"%d"}}`, account) + strings.Repeat(" ", 256<<10)
		calls.Go(func() { ask("/v1/decide", body) })
	}
	nodetest.Eventually(t, "the node reports overload", func() bool { return n.Cluster().Faults().Has(faults.Overloaded) })
	expect(`{"patience":1} true`)
	peer := joinAsListener(t, config.Cluster, n.Self().Gossip)
	nodetest.Eventually(t, "a heartbeat reports overload", peer.heardOfOverload.Load)
}

// listeningPeer is a member that only reads heartbeats.
type listeningPeer struct{ heardOfOverload atomic.Bool }

func (p *listeningPeer) Receive(_ rpc.Node, messages []rpc.Message) {
	const heartbeat, overloaded = 1, 3 // in protocol 6
	for _, m := range messages {
		if m.Kind == heartbeat && m.Epoch == overloaded {
			p.heardOfOverload.Store(true)
		}
	}
}

func (*listeningPeer) Decide(context.Context, rpc.Node, *rpc.DecideRequest, *rpc.DecideReply) (func(context.Context, *rpc.DecideReply) error, error) {
	return nil, errors.ErrUnsupported
}

func (*listeningPeer) Query(context.Context, rpc.Node, string, string) (string, error) {
	return "", errors.ErrUnsupported
}

func joinAsListener(t *testing.T, cluster, seed string) *listeningPeer {
	t.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	peer := new(listeningPeer)
	server := rpc.NewServer(rpc.Config{Self: rpc.Node{Name: "peer", Boot: 1}}, peer)
	go server.Serve(listener)
	t.Cleanup(func() { server.Close() })
	members, err := ring.New(ring.Config{
		Self:  ring.Member{Name: "peer", Boot: 1, State: ring.Joining, RPC: listener.Addr().String()},
		Label: cluster, Protocol: rpc.Protocol, Seeds: []string{seed}, Bind: "127.0.0.1:0", JoinTimeout: time.Minute,
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { members.Close() })
	if err := members.Join(t.Context()); err != nil {
		t.Fatal(err)
	}
	return peer
}
