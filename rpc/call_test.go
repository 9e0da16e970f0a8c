package rpc_test

import (
	"context"
	"fmt"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"weir/rpc"
	"weir/tests/kit/fabric"
)

func TestCallsToSeveralPeersShareOneTimeout(t *testing.T) {
	for _, tt := range []struct {
		silent []string
		cancel time.Duration
		want   string
	}{
		{nil, time.Hour, "[0 1 2] after 2ms"},
		{[]string{"p0"}, time.Hour, "[timeout 1 2] after 100ms"},
		{[]string{"p2"}, time.Hour, "[0 1 timeout] after 100ms"},
		{[]string{"p0", "p2"}, time.Hour, "[timeout 1 timeout] after 100ms"},
		{[]string{"p0", "p2"}, 10 * time.Millisecond, "[canceled 1 canceled] after 10ms"},
	} {
		synctest.Test(t, func(t *testing.T) {
			n := fabric.New()
			n.Delay = func(_, _ string) time.Duration { return time.Millisecond }
			var calls []rpc.Call
			for i := range uint32(3) {
				address := fmt.Sprint("p", i)
				MustServe(t, n.Listen(address), rpc.Config{}, echo)
				client := rpc.NewClient(rpc.Config{Self: nodeA, Dial: n.Dialer("a")}, nodeB, address)
				defer client.Close()
				wantEcho(t, client, 7)
				calls = append(calls, rpc.Call{Client: client, Request: request(t, i), Reply: new(rpc.DecideReply)})
			}
			for _, host := range tt.silent {
				n.Isolate(host)
				defer n.Reconnect(host)
			}
			ctx, cancel := context.WithCancel(t.Context())
			defer time.AfterFunc(tt.cancel, cancel).Stop()
			began := time.Now()
			rpc.DecideAll(ctx, 100*time.Millisecond, calls)
			var results []any
			for _, c := range calls {
				if c.Err != nil {
					results = append(results, rpc.CodeOf(c.Err).String())
				} else {
					results = append(results, c.Reply.Groups[0].Results[0].Remaining)
				}
			}
			if got := fmt.Sprint(results, " after ", time.Since(began)); got != tt.want {
				t.Errorf("%v silent: got %s, want %s", tt.silent, got, tt.want)
			}
		})
	}
}

func TestAllCallsOutlastADeadlineThatPassedInAPause(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var paused atomic.Int64
		var calls []rpc.Call
		for _, delay := range []time.Duration{21 * time.Millisecond, 22 * time.Millisecond} {
			n := fabric.New()
			n.Delay = delays(0, delay)
			MustServe(t, n.Listen("b"), rpc.Config{}, echo)
			client := NewClient(t, n, rpc.Config{Clock: func() int64 { return time.Now().UnixNano() + paused.Load() }})
			wantEcho(t, client, 1)
			calls = append(calls, rpc.Call{Client: client, Request: request(t, 1), Reply: new(rpc.DecideReply)})
		}
		time.AfterFunc(10*time.Millisecond, func() { paused.Add(int64(80 * time.Millisecond)) })
		rpc.DecideAll(after(t, 20*time.Millisecond), 100*time.Millisecond, calls)
		if calls[0].Err != nil || calls[1].Err != nil {
			t.Errorf("errors %v and %v", calls[0].Err, calls[1].Err)
		}
	})
}
