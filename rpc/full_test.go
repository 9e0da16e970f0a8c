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

func TestFlagOfABillDependsOnItsKind(t *testing.T) {
	const period, window = "98 05 06 07 03 ce3b9aca00 00 %s ce3b9aca00", "97 05 06 00 03 ce3b9aca00 00 %s"
	for _, tt := range []struct {
		kind        leaky.Kind
		isBill      bool
		form, flags string
	}{
		{leaky.Period, true, period, "00"},
		{leaky.Period, false, period, "04"},
		{leaky.Bucket, false, window, "00"},
		{leaky.Bucket, true, window, "04"},
	} {
		check := leaky.Check{Partition: 5, Fingerprint: 6, Rule: mustRule(t, tt.kind, 3, time.Second), Billed: tt.isBill}
		frame := rpc.EncodeRequest(7, &rpc.DecideRequest{Groups: [][]leaky.Check{{check}}})[4:]
		if want := wire(t, "97 03 07 00 00 a0 00 91 91", fmt.Sprintf(tt.form, tt.flags)); string(frame) != string(want) {
			t.Errorf("%s, a bill: %t: got %x, want %x", tt.kind, tt.isBill, frame, want)
		}
		if _, read, err := rpc.DecodeRequest(frame); err != nil || read.Groups[0][0].Billed != tt.isBill {
			t.Errorf("%s, a bill: %t: read %+v, %v", tt.kind, tt.isBill, read, err)
		}
	}
}

// estimating answers every check as a full node answers a take that it counts approximately.
type estimating struct{ rpc.Handler }

var estimatedTake = leaky.Result{Allowed: true, NoCapacity: true, Remedy: leaky.Stored}

func (estimating) Decide(_ context.Context, _ rpc.Node, _ *rpc.DecideRequest, reply *rpc.DecideReply) (
	func(context.Context, *rpc.DecideReply) error, error,
) {
	reply.Add().Results = []leaky.Result{estimatedTake}
	return nil, nil
}

// tests/upgrade shows that a client of the latest release does not get this flag.
func TestClientLearnsThatAFullNodeHasStoredATake(t *testing.T) {
	frame := rpc.EncodeReply(7, 1, &rpc.DecideReply{Groups: []rpc.GroupResult{{Results: []leaky.Result{estimatedTake}}}})
	if want := wire(t, "0000000f 95 04 07 01 00 91 93 00 a0 91 94 25 00 00 00"); string(frame) != string(want) {
		t.Errorf("got %x, want %x", frame, want)
	}
	synctest.Test(t, func(t *testing.T) {
		n := fabric.New()
		MustServe(t, n.Listen("b"), rpc.Config{}, estimating{})
		client := rpc.NewClient(rpc.Config{Self: nodeA, Dial: n.Dialer("a")}, nodeB, "b")
		defer client.Close()
		reply, err := client.Decide(after(t, time.Second), request(t, 1))
		if err != nil || reply.Groups[0].Results[0] != estimatedTake {
			t.Errorf("got %+v, %v", reply, err)
		}
	})
}
