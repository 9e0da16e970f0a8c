package rpc_test

import (
	"context"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"weir/leaky"
	"weir/rpc"
	"weir/tests/kit/fabric"
)

func TestReusedReplyHoldsNoOldResults(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		answers := map[uint32][]rpc.GroupResult{
			1: {
				{Degraded: true, Results: []leaky.Result{{Never: true, Remaining: 7, RetryAfter: 8, ResetAfter: 9}}},
				{NotHolder: true, Holder: "another"},
			},
			2: {{Results: []leaky.Result{{}}}},
			3: nil, // fails
			4: {{Results: []leaky.Result{{Allowed: true, ResetAfter: time.Second}}}},
		}
		n := fabric.New()
		MustServe(t, n.Listen("b"), rpc.Config{}, handlerFunc(func(_ context.Context, _ rpc.Node, req *rpc.DecideRequest, reply *rpc.DecideReply) error {
			answer := answers[req.Groups[0][0].Partition]
			if answer == nil {
				return &rpc.Error{Code: rpc.CodeOverloaded, Text: "enough"}
			}
			for _, o := range answer {
				made := reply.Add()
				made.NotHolder, made.Holder, made.Degraded = o.NotHolder, o.Holder, o.Degraded
				made.Results = append(made.Results, o.Results...)
			}
			return nil
		}))
		client := NewClient(t, n, rpc.Config{})
		reply := new(rpc.DecideReply)
		for _, partition := range []uint32{1, 2, 1, 4, 3, 2, 1, 3, 4, 2} {
			req := request(t, partition)
			for len(req.Groups) < len(answers[partition]) {
				req.Groups = append(req.Groups, req.Groups[0])
			}
			err := client.DecideInto(t.Context(), time.Second, req, reply)
			if answers[partition] == nil {
				wantCode(t, err, rpc.CodeOverloaded)
				continue
			}
			if err != nil {
				t.Fatal(err)
			}
			if got, want := fmt.Sprint(reply.Groups), fmt.Sprint(answers[partition]); got != want {
				t.Errorf("partition %d:\ngot  %s\nwant %s", partition, got, want)
			}
		}
	})
}

// The late reply does not get into the memory of the next call.
func TestDecideIntoHasItsOwnTimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := fabric.New()
		listener := n.Listen("b")
		defer listener.Close()
		client := NewClient(t, n, rpc.Config{})
		failed := make(chan error, 1)
		reply := new(rpc.DecideReply)
		began := time.Now()
		go func() {
			failed <- client.DecideInto(context.Background(), 30*time.Millisecond, request(t, 1), reply)
		}()
		peer := accept(t, listener)
		peer.welcome()
		late, _, err := rpc.DecodeRequest(peer.frame())
		if err != nil {
			t.Fatal(err)
		}
		if e := wantCode(t, <-failed, rpc.CodeTimeout); !e.Sent {
			t.Error("not said that the request was sent")
		}
		if took := time.Since(began); took != 30*time.Millisecond { // virtual
			t.Errorf("gave up after %s", took)
		}

		// The next call has the same memory, and most likely the same timer.
		go func() {
			failed <- client.DecideInto(context.Background(), time.Second, request(t, 2), reply)
		}()
		id, _, err := rpc.DecodeRequest(peer.frame())
		if err != nil {
			t.Fatal(err)
		}
		answer := func(id uint64, remaining int64) {
			peer.send(rpc.EncodeReply(id, 0, &rpc.DecideReply{Groups: []rpc.GroupResult{
				{Results: []leaky.Result{{Allowed: true, Remaining: remaining}}},
			}})...)
		}
		answer(late, 1)
		answer(id, 2)
		if err := <-failed; err != nil {
			t.Fatal(err)
		}
		if got := reply.Groups[0].Results[0].Remaining; got != 2 {
			t.Errorf("the answer of call %d", got)
		}
	})
}
