package rpc_test

import (
	"context"
	"fmt"
	"io"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"weir/leaky"
	"weir/rpc"
	"weir/tests/kit/fabric"
)

func TestDecideSendsRequestAndReply(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := fabric.New()
		lockout := mustRule(t, leaky.Lockout, 5, time.Hour)
		count := mustRule(t, leaky.Bucket, 60, 10*time.Second)
		MustServe(t, n.Listen("b"), rpc.Config{}, handlerFunc(func(_ context.Context, peer rpc.Node, req *rpc.DecideRequest, reply *rpc.DecideReply) error {
			if peer != nodeA {
				t.Errorf("peer is %+v", peer)
			}
			want := fmt.Sprint(rpc.DecideRequest{Hop: 2, Action: leaky.Refund, Failed: rpc.Node{Name: "c", Boot: 33}, Groups: [][]leaky.Check{
				{{Partition: 3, Fingerprint: 4, Rule: count, Cost: 5}, {Partition: 6, Fingerprint: 7, Rule: lockout}},
				{{Partition: 8, Fingerprint: 9, Rule: count, Cost: 1}},
			}})
			if got := fmt.Sprint(*req); got != want {
				t.Errorf("got  %s\nwant %s", got, want)
			}
			o := reply.Add()
			o.Degraded = true
			o.Results = append(o.Results, leaky.Result{RetryAfter: time.Second, ResetAfter: time.Minute}, leaky.Result{Allowed: true})
			o = reply.Add()
			o.NotHolder, o.Holder = true, "c"
			return nil
		}))
		client := NewClient(t, n, rpc.Config{})
		reply, err := client.Decide(after(t, time.Second), &rpc.DecideRequest{Hop: 2, Action: leaky.Refund, Failed: rpc.Node{Name: "c", Boot: 33}, Groups: [][]leaky.Check{
			{{Partition: 3, Fingerprint: 4, Rule: count, Cost: 5}, {Partition: 6, Fingerprint: 7, Rule: lockout}},
			{{Partition: 8, Fingerprint: 9, Rule: count, Cost: 1}},
		}})
		if err != nil {
			t.Fatal(err)
		}
		want := fmt.Sprint([]rpc.GroupResult{
			{Degraded: true, Results: []leaky.Result{{RetryAfter: time.Second, ResetAfter: time.Minute}, {Allowed: true}}},
			{NotHolder: true, Holder: "c"},
		})
		if got := fmt.Sprint(reply.Groups); got != want {
			t.Errorf("got  %s\nwant %s", got, want)
		}
	})
}

// A query that fails harms no other call.
func TestQueriesShareConnectionWithDecisions(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := fabric.New()
		listener := &counter{Listener: n.Listen("b")}
		MustServe(t, listener, rpc.Config{}, echo)
		stats := new(rpc.Stats)
		client := NewClient(t, n, rpc.Config{Stats: stats})
		for range 3 {
			if s, err := client.Query(after(t, time.Second), "life", "what for?"); err != nil || s != "a asks about life: what for?" {
				t.Errorf("got %q, %v", s, err)
			}
			if _, err := client.Decide(after(t, time.Second), request(t, 1)); err != nil {
				t.Error(err)
			}
		}
		for subject, code := range map[string]rpc.Code{"unknown": rpc.CodeInvalid, "endless": rpc.CodeInternal, strings.Repeat("x", rpc.MaxName+1): rpc.CodeInvalid} {
			_, err := client.Query(after(t, time.Second), subject, "")
			wantCode(t, err, code)
		}
		_, err := client.Query(after(t, time.Second), "x", strings.Repeat("x", rpc.MaxQuery+1))
		wantCode(t, err, rpc.CodeInvalid)
		long := strings.Repeat("x", rpc.MaxQuery-len("a asks about x: "))
		if s, err := client.Query(after(t, time.Second), "x", long); err != nil || len(s) != rpc.MaxQuery {
			t.Errorf("got %d bytes, %v", len(s), err)
		}
		client.Close()
		_, err = client.Query(after(t, time.Second), "x", "")
		wantCode(t, err, rpc.CodeUnavailable)
		if answered, failed := stats.Answered.Load(), stats.Errors(rpc.CodeUnavailable); answered != 7 || failed != 1 {
			t.Errorf("%d answered, %d failed", answered, failed)
		}
		listener.want(t, 1)
	})
}

// Each caller gets its own reply.
func TestCallersShareOneConnection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := fabric.New()
		n.Delay = delays(time.Millisecond, 3*time.Millisecond)
		stats := new(rpc.Stats)
		listener := &counter{Listener: n.Listen("b")}
		MustServe(t, listener, rpc.Config{}, echo)
		client := NewClient(t, n, rpc.Config{Stats: stats})
		var callers sync.WaitGroup
		for i := range uint32(64) {
			callers.Go(func() {
				for j := range uint32(20) {
					wantEcho(t, client, i<<16|j)
				}
			})
		}
		callers.Wait()
		listener.want(t, 1)
		if got := stats.Answered.Load(); got != 64*20 {
			t.Errorf("%d calls answered", got)
		}
	})
}

// The client drops a reply that comes after the timeout of its call. A reply without a call ends
// the connection.
func TestAcceptsRepliesInAnyOrder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := fabric.New()
		listener := n.Listen("b")
		defer listener.Close()
		client := NewClient(t, n, rpc.Config{})

		type answer struct {
			reply *rpc.DecideReply
			err   error
		}
		answers := make([]chan answer, 3)
		timeouts := []time.Duration{time.Second, 10 * time.Millisecond, time.Second}
		for i := range answers {
			answers[i] = make(chan answer, 1)
			ctx := after(t, timeouts[i])
			go func() {
				reply, err := client.Decide(ctx, request(t, uint32(i)))
				answers[i] <- answer{reply, err}
			}()
		}
		peer := accept(t, listener)
		peer.welcome()
		ids := make(map[uint32]uint64)
		for range answers {
			id, req, err := rpc.DecodeRequest(peer.frame())
			if err != nil {
				t.Fatal(err)
			}
			ids[req.Groups[0][0].Partition] = id
		}
		time.Sleep(20 * time.Millisecond) // virtual: call 1 gives up
		synctest.Wait()
		wantCode(t, (<-answers[1]).err, rpc.CodeTimeout)
		for _, i := range []uint32{2, 1, 0} {
			peer.send(rpc.EncodeReply(ids[i], 0, &rpc.DecideReply{Groups: []rpc.GroupResult{
				{Results: []leaky.Result{{Allowed: true, Remaining: int64(i)}}},
			}})...)
			if i == 1 {
				continue
			}
			got := <-answers[i]
			if got.err != nil || got.reply.Groups[0].Results[0].Remaining != int64(i) {
				t.Errorf("call %d: %+v", i, got)
			}
		}

		go func() {
			reply, err := client.Decide(after(t, time.Second), request(t, 9))
			answers[0] <- answer{reply, err}
		}()
		peer.frame()
		peer.send(rpc.EncodeReply(1000, 0, &rpc.DecideReply{})...)
		if e := wantCode(t, (<-answers[0]).err, rpc.CodeInvalid); !e.Sent {
			t.Error("not said that the request was sent")
		}
	})
}

func TestDisconnectsAfterBadReply(t *testing.T) {
	decide := func(ctx context.Context, c *rpc.Client) error { _, err := c.Decide(ctx, request(t, 1)); return err }
	query := func(ctx context.Context, c *rpc.Client) error { _, err := c.Query(ctx, "x", ""); return err }
	for _, tt := range []struct {
		name   string
		ask    func(context.Context, *rpc.Client) error
		answer []byte
		want   string
	}{
		{"unknown code", decide, wire(t, "00000006 95 04 01 00 09 a0"), "code: 9 is above 8"},
		{"answer to a query", decide, rpc.EncodeText(1, 0, 0, ""), "groups: msgpack: invalid code=a0 decoding array length"},
		{"answer to a request", query, rpc.EncodeReply(1, 0, &rpc.DecideReply{}), "text: msgpack: invalid code=90 decoding string/bytes length"},
		{"request", decide, rpc.EncodeRequest(1, &rpc.DecideRequest{}), "kind: unexpected kind of frame"},
		{"element too many", query, wire(t, "00000007 96 04 01 00 00 a0 00"), "bytes after the last element"},
		{"no array", decide, wire(t, "00000001 01"), "frame: msgpack: invalid code=1 decoding array length"},
		{"id 0", query, rpc.EncodeText(0, 0, 0, ""), "reply to a request that was never made"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				n := fabric.New()
				listener := n.Listen("b")
				defer listener.Close()
				client := NewClient(t, n, rpc.Config{})
				failed := make(chan error, 1)
				go func() { failed <- tt.ask(after(t, time.Second), client) }()
				peer := accept(t, listener)
				peer.welcome()
				peer.frame()
				peer.send(tt.answer...)
				e := wantCode(t, <-failed, rpc.CodeInvalid)
				if want := "rpc: b: invalid: bad frame: " + tt.want; e.Error() != want || !e.Sent {
					t.Errorf("got %+v, want %s", e, want)
				}
				if _, err := peer.Read(make([]byte, 1)); err != io.EOF {
					t.Errorf("connection: %v", err)
				}
			})
		})
	}
}

func TestRefusesReplyThatDoesNotFitRequest(t *testing.T) {
	refused, allowed := leaky.Result{}, leaky.Result{Allowed: true}
	two := func(t *testing.T, mode leaky.Action) *rpc.DecideRequest {
		req := request(t, 1)
		req.Groups[0] = append(req.Groups[0], req.Groups[0][0])
		req.Action = mode
		return req
	}
	tests := []struct {
		name     string
		mode     leaky.Action
		outcomes []rpc.GroupResult
		good     bool
	}{
		{"all", leaky.Take, []rpc.GroupResult{{Results: []leaky.Result{allowed, refused}}}, true},
		{"until refusal", leaky.Take, []rpc.GroupResult{{Results: []leaky.Result{refused}}}, true},
		{"not owner", leaky.Take, []rpc.GroupResult{{NotHolder: true}}, true},
		{"peek needs all", leaky.Peek, []rpc.GroupResult{{Results: []leaky.Result{refused}}}, false},
		{"lower needs all", leaky.Refund, []rpc.GroupResult{{Results: []leaky.Result{refused}}}, false},
		{"all lowered", leaky.Refund, []rpc.GroupResult{{Results: []leaky.Result{refused, allowed}}}, true},
		{"cut short", leaky.Take, []rpc.GroupResult{{Results: []leaky.Result{allowed}}}, false},
		{"nothing decided", leaky.Take, []rpc.GroupResult{{}}, false},
		{"degraded", leaky.Take, []rpc.GroupResult{{Degraded: true, Results: []leaky.Result{allowed, allowed}}}, true},
		{"not owner decides", leaky.Take, []rpc.GroupResult{{NotHolder: true, Results: []leaky.Result{refused}}}, false},
		{"no outcome", leaky.Take, nil, false},
		{"two outcomes", leaky.Take, make([]rpc.GroupResult, 2), false},
		{"three results", leaky.Take, []rpc.GroupResult{{Results: []leaky.Result{allowed, allowed, allowed}}}, false},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				n := fabric.New()
				listener := n.Listen("b")
				defer listener.Close()
				client := NewClient(t, n, rpc.Config{})
				go func() {
					nc, err := listener.Accept()
					if err != nil {
						return
					}
					peer := &raw{t, nc}
					peer.welcome()
					peer.frame()
					peer.send(rpc.EncodeReply(1, 0, &rpc.DecideReply{Groups: tt.outcomes})...)
				}()
				_, err := client.Decide(after(t, time.Second), two(t, tt.mode))
				if !tt.good {
					wantCode(t, err, rpc.CodeInvalid)
				} else if err != nil {
					t.Error(err)
				}
			})
		})
	}
}
