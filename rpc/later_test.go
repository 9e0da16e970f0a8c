package rpc_test

import (
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"weir/leaky"
	"weir/rpc"
	"weir/tests/kit/fabric"
)

// parking decides the first group of requests with hop 1 at once, and the others when the gate opens
// or the context ends.
type parking struct {
	handlerFunc
	gate   chan struct{}
	parked atomic.Int32 // requests that wait
	ended  atomic.Int32 // requests whose context ended
}

func newParking() *parking { return &parking{handlerFunc: echo, gate: make(chan struct{})} }

func (p *parking) Decide(ctx context.Context, peer rpc.Node, req *rpc.DecideRequest, reply *rpc.DecideReply) (later, error) {
	if req.Hop != 1 {
		return nil, echo(ctx, peer, req, reply)
	}
	p.parked.Add(1)
	echoOne := func(reply *rpc.DecideReply, seq []leaky.Check) {
		o := reply.Add()
		for _, c := range seq {
			o.Results = append(o.Results, leaky.Result{Allowed: true, Remaining: int64(c.Partition)})
		}
	}
	echoOne(reply, req.Groups[0])
	return func(ctx context.Context, reply *rpc.DecideReply) error {
		select {
		case <-p.gate:
		case <-ctx.Done():
			p.ended.Add(1)
		}
		for _, seq := range req.Groups[1:] {
			echoOne(reply, seq)
		}
		return nil
	}, nil
}

// slow returns a request that has to wait, for four partitions from the given one on.
func slow(tb testing.TB, partition uint32) *rpc.DecideRequest {
	req := request(tb, partition)
	req.Hop = 1
	for i := range uint32(3) {
		req.Groups = append(req.Groups, request(tb, partition+1+i).Groups[0])
	}
	return req
}

// wantSlow checks the reply to a slow request.
func wantSlow(tb testing.TB, partition uint32, reply *rpc.DecideReply, err error) {
	tb.Helper()
	if err != nil {
		tb.Error(err)
		return
	}
	var got, want []int64
	for i, o := range reply.Groups {
		got = append(got, o.Results[0].Remaining)
		want = append(want, int64(partition)+int64(i))
	}
	if len(got) != 4 || !slices.Equal(got, want) {
		tb.Errorf("got %v, want %v", got, want)
	}
}

func TestWaitingRequestsDelayNoOthers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := fabric.New()
		handler, listener := newParking(), &counter{Listener: n.Listen("b")}
		MustServe(t, listener, rpc.Config{}, handler)
		client := NewClient(t, n, rpc.Config{})
		var callers sync.WaitGroup
		for i := range uint32(20) {
			callers.Go(func() {
				reply, err := client.Decide(after(t, time.Hour), slow(t, 100*i))
				wantSlow(t, 100*i, reply, err)
			})
			synctest.Wait()
			began := time.Now()
			for j := range uint32(5) {
				wantEcho(t, client, 5000+j)
			}
			if took := time.Since(began); took != 0 {
				t.Errorf("the next one took %v", took)
			}
		}
		if got := handler.parked.Load(); got != 20 {
			t.Errorf("%d wait", got)
		}
		close(handler.gate)
		callers.Wait()
		listener.want(t, 1)
	})
}

// failing answers requests with then, after a moment.
type failing struct {
	handlerFunc
	then later
}

func (f *failing) Decide(context.Context, rpc.Node, *rpc.DecideRequest, *rpc.DecideReply) (later, error) {
	return func(ctx context.Context, reply *rpc.DecideReply) error {
		time.Sleep(time.Millisecond) // virtual
		return f.then(ctx, reply)
	}, nil
}

func TestWaitingRequestsCanFail(t *testing.T) {
	tests := []struct {
		name string
		then later
		want string
		logs []string
	}{
		{"overloaded", func(context.Context, *rpc.DecideReply) error {
			return &rpc.Error{Code: rpc.CodeOverloaded, Text: "full"}
		}, "rpc: b: overloaded: full", nil},
		{"private", func(context.Context, *rpc.DecideReply) error { return errors.New("private") },
			"rpc: b: internal", []string{`msg="a call of another node failed here because of a bug; please report it" node=a peer=a error=private`}},
		{"not the end of its context", func(context.Context, *rpc.DecideReply) error { return context.Canceled },
			"rpc: b: internal", []string{`msg="a call of another node failed here because of a bug; please report it" node=a peer=a error="context canceled"`}},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				n := fabric.New()
				var log journal
				MustServe(t, n.Listen("b"), rpc.Config{Log: log.logger()}, &failing{echo, tt.then})
				client := NewClient(t, n, rpc.Config{})
				_, err := client.Decide(after(t, time.Second), request(t, 1))
				if err == nil || err.Error() != tt.want {
					t.Errorf("got %v, want %s", err, tt.want)
				}
				log.want(t, tt.logs...)
			})
		})
	}
}

// Close ends their context, and sends their replies.
func TestServerCloseWaitsForWaitingRequests(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := fabric.New()
		n.Delay = delays(0, 10*time.Millisecond)
		handler := newParking()
		server := MustServe(t, n.Listen("b"), rpc.Config{}, handler)
		client := NewClient(t, n, rpc.Config{})
		var callers sync.WaitGroup
		for i := range uint32(5) {
			callers.Go(func() {
				reply, err := client.Decide(after(t, time.Hour), slow(t, 10*i))
				wantSlow(t, 10*i, reply, err)
			})
		}
		time.Sleep(time.Second) // virtual: all five have arrived
		server.Close()
		if parked, ended := handler.parked.Load(), handler.ended.Load(); parked != 5 || ended != 5 {
			t.Errorf("%d of %d ended", ended, parked)
		}
		callers.Wait()
	})
	synctest.Test(t, func(t *testing.T) {
		n := fabric.New()
		var log journal
		var done atomic.Bool
		server := MustServe(t, n.Listen("b"), rpc.Config{Log: log.logger()}, &failing{echo, func(ctx context.Context, _ *rpc.DecideReply) error {
			<-ctx.Done()
			time.Sleep(100 * time.Millisecond) // virtual
			done.Store(true)
			return ctx.Err()
		}})
		client := NewClient(t, n, rpc.Config{})
		var callers sync.WaitGroup
		callers.Go(func() {
			_, err := client.Decide(after(t, time.Hour), request(t, 1))
			if e := wantCode(t, err, rpc.CodeUnavailable); e.Error() != "rpc: b: unavailable: connection ends" {
				t.Errorf("got %+v", e)
			}
		})
		time.Sleep(time.Second) // virtual
		began := time.Now()
		server.Close()
		if took := time.Since(began); took != 100*time.Millisecond || !done.Load() {
			t.Errorf("closed after %v", took)
		}
		callers.Wait()
		log.want(t)
	})
}

func TestLostConnectionEndsWaitingRequests(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := fabric.New()
		handler := newParking()
		MustServe(t, n.Listen("b"), rpc.Config{}, handler)
		client := NewClient(t, n, rpc.Config{})
		wantEcho(t, client, 1)
		var callers sync.WaitGroup
		for i := range uint32(5) {
			callers.Go(func() {
				_, err := client.Decide(after(t, time.Hour), slow(t, i))
				wantCode(t, err, rpc.CodeUnavailable)
			})
		}
		synctest.Wait()
		n.Reset()
		synctest.Wait()
		if parked, ended := handler.parked.Load(), handler.ended.Load(); parked != 5 || ended != 5 {
			t.Errorf("%d of %d ended", ended, parked)
		}
		callers.Wait()
		wantEcho(t, client, 1)
	})
}

func TestLimitsWaitingRequests(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := fabric.New()
		handler := newParking()
		MustServe(t, n.Listen("b"), rpc.Config{}, handler)
		client := NewClient(t, n, rpc.Config{MaxInFlight: 10_000})
		other := NewClient(t, n, rpc.Config{MaxInFlight: 10_000})
		var callers sync.WaitGroup
		for i := range uint32(4096) {
			c := client
			if i%2 == 1 {
				c = other
			}
			callers.Go(func() {
				reply, err := c.Decide(after(t, time.Hour), slow(t, 10*i))
				wantSlow(t, 10*i, reply, err)
			})
		}
		synctest.Wait()
		began := time.Now()
		for range 10 {
			_, err := client.Decide(after(t, time.Hour), slow(t, 1))
			if e := wantCode(t, err, rpc.CodeOverloaded); e.Error() != "rpc: b: overloaded: too many requests are waiting" {
				t.Errorf("got %+v", e)
			}
			wantEcho(t, client, 2)
		}
		if took := time.Since(began); took != 0 {
			t.Errorf("took %v", took)
		}
		close(handler.gate)
		callers.Wait()
		reply, err := client.Decide(after(t, time.Hour), slow(t, 1))
		wantSlow(t, 1, reply, err)
	})
}
