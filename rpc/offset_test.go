package rpc_test

import (
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"weir/rpc"
	"weir/tests/kit/fabric"
)

// ahead returns a clock that is ahead of the test's by d.
func ahead(d time.Duration) func() int64 {
	return func() int64 { return time.Now().Add(d).UnixNano() }
}

// The error is at most half the round trip.
func TestMeasuresOffset(t *testing.T) {
	tests := []struct {
		name                string
		server, there, back time.Duration
		offset, rtt         time.Duration
	}{
		{"equal delays", 7 * time.Minute, time.Millisecond, time.Millisecond, 7 * time.Minute, 2 * time.Millisecond},
		{"behind", -7 * time.Minute, time.Millisecond, time.Millisecond, -7 * time.Minute, 2 * time.Millisecond},
		{"slow way there", 3 * time.Minute, 9 * time.Millisecond, time.Millisecond, 3*time.Minute + 4*time.Millisecond, 10 * time.Millisecond},
		{"slow way back", 3 * time.Minute, 0, 10 * time.Millisecond, 3*time.Minute - 5*time.Millisecond, 10 * time.Millisecond},
		{"no delay", time.Minute, 0, 0, time.Minute, 0},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				n := fabric.New()
				n.Delay = delays(tt.there, tt.back)
				MustServe(t, n.Listen("b"), rpc.Config{Clock: ahead(tt.server)}, echo)
				client := NewClient(t, n, rpc.Config{Clock: ahead(0)})
				if _, _, ok := client.Offset(); ok {
					t.Error("known before any exchange")
				}
				wantEcho(t, client, 1)
				offset, rtt, ok := client.Offset()
				if !ok || time.Duration(offset) != tt.offset || time.Duration(rtt) != tt.rtt {
					t.Errorf("got %v, %v, %v; want %v, %v", time.Duration(offset), time.Duration(rtt), ok, tt.offset, tt.rtt)
				}
			})
		})
	}
}

// An exchange replaces all earlier ones that contradict it. Unequal delays are no contradiction.
func TestOffsetFollowsPause(t *testing.T) {
	const s, ms = int64(time.Second), int64(time.Millisecond)
	type exchange = rpc.Exchange
	tests := []struct {
		name        string
		exchanges   []exchange
		offset, rtt []int64
		behind      []time.Duration
	}{
		{
			"the own machine was paused for a minute",
			[]exchange{{s, s + 2*ms, s + ms}, {2 * s, 2*s + 10*ms, 62*s + 5*ms}, {3 * s, 3*s + 4*ms, 63*s + 2*ms}},
			[]int64{0, 60 * s, 60 * s}, []int64{2 * ms, 10 * ms, 4 * ms},
			[]time.Duration{0, time.Minute - 6*time.Millisecond, 0},
		},
		{
			"the peer's machine was paused for a minute",
			[]exchange{{100 * s, 100*s + 2*ms, 100*s + ms}, {101 * s, 101*s + 10*ms, 41*s + 5*ms}},
			[]int64{0, -60 * s}, []int64{2 * ms, 10 * ms},
			[]time.Duration{0, 0},
		},
		{
			"a slow way there, and a slow way back",
			[]exchange{{s, s + 2*ms, s + ms}, {2 * s, 3 * s, 3 * s}, {4 * s, 5 * s, 4 * s}},
			[]int64{0, 0, 0}, []int64{2 * ms, 2 * ms, 2 * ms},
			[]time.Duration{0, 0, 0},
		},
		{
			"a pause during an exchange, whose reply was written before",
			[]exchange{{s, s + 2*ms, s + ms}, {2 * s, 2*s + ms, 2*s + ms}, {3 * s, 3*s + 2*ms, 63*s + ms}},
			[]int64{0, ms - ms/2, 60 * s}, []int64{2 * ms, ms, 2 * ms},
			[]time.Duration{0, 0, time.Minute - 2*time.Millisecond},
		},
		{
			"a pause after half a minute, when the best exchange is in the past window",
			[]exchange{{s, s + 2*ms, s + ms}, {32 * s, 32*s + 6*ms, 32*s + 3*ms}, {33 * s, 33*s + 8*ms, 93*s + 4*ms}},
			[]int64{0, 0, 60 * s}, []int64{2 * ms, 2 * ms, 8 * ms},
			[]time.Duration{0, 0, time.Minute - 7*time.Millisecond},
		},
		{
			"clocks that drift while nothing is exchanged for a day",
			[]exchange{{s, s + 2*ms, s + ms}, {86401 * s, 86401*s + 4*ms, 86405*s + 2*ms}},
			[]int64{0, 4 * s}, []int64{2 * ms, 4 * ms},
			[]time.Duration{0, 0},
		},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			offset, rtt, behind := rpc.Offsets(tt.exchanges)
			if !slices.Equal(offset, tt.offset) || !slices.Equal(rtt, tt.rtt) || !slices.Equal(behind, tt.behind) {
				t.Errorf("got  %v, %v, %v\nwant %v, %v, %v", offset, rtt, behind, tt.offset, tt.rtt, tt.behind)
			}
		})
	}
}

// The client notices a pause that broke the connection, too, but reports no pause of the peer's
// machine.
func TestReportsPauseOfOwnMachine(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := fabric.New()
		n.Delay = delays(time.Millisecond, time.Millisecond)
		var own, peer atomic.Int64 // how long each was paused
		clock := func(paused *atomic.Int64) func() int64 {
			return func() int64 { return time.Now().UnixNano() - paused.Load() }
		}
		MustServe(t, n.Listen("b"), rpc.Config{Clock: clock(&peer)}, echo)
		var told []string
		client := NewClient(t, n, rpc.Config{Clock: clock(&own), Behind: func(peer string, by time.Duration) {
			told = append(told, peer+" "+by.String())
		}})
		pause := func(paused *atomic.Int64, d time.Duration) {
			time.Sleep(d) // virtual
			paused.Add(int64(d))
		}
		wantEcho(t, client, 1)
		pause(&own, time.Minute)
		wantEcho(t, client, 1)
		wantEcho(t, client, 1)
		pause(&peer, 30*time.Second)
		wantEcho(t, client, 1)
		pause(&own, time.Second)
		n.Reset()
		synctest.Wait()
		wantEcho(t, client, 1)
		if want := []string{"b 59.998s", "b 998ms"}; !slices.Equal(told, want) {
			t.Errorf("got %v, want %v", told, want)
		}
	})
}

// The exchange with the shortest round trip counts, until it is too old.
func TestOffsetFollowsDrift(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := fabric.New()
		var drift atomic.Int64
		MustServe(t, n.Listen("b"), rpc.Config{Clock: func() int64 { return time.Now().UnixNano() + drift.Load() }}, echo)
		// The delay passes while the client reads its clock, and so counts as a round trip.
		var delay atomic.Int64
		client := NewClient(t, n, rpc.Config{Clock: func() int64 {
			time.Sleep(time.Duration(delay.Load())) // virtual
			return time.Now().UnixNano()
		}})
		want := func(offset, rtt time.Duration) {
			t.Helper()
			wantEcho(t, client, 1)
			o, r, ok := client.Offset()
			if !ok || time.Duration(o) != offset || time.Duration(r) != rtt {
				t.Errorf("got %v, %v, %v; want %v, %v", time.Duration(o), time.Duration(r), ok, offset, rtt)
			}
		}
		want(0, 0)
		drift.Store(int64(4 * time.Millisecond))
		delay.Store(int64(10 * time.Millisecond))
		want(0, 0) // a longer round trip changes nothing
		time.Sleep(31 * time.Second)
		want(0, 0) // now in the past window
		time.Sleep(31 * time.Second)
		want(-time.Millisecond, 10*time.Millisecond) // forgotten
		delay.Store(0)
		want(4*time.Millisecond, 0)
		delay.Store(int64(10 * time.Millisecond))
		time.Sleep(29 * time.Second)
		want(4*time.Millisecond, 0)
		time.Sleep(2 * time.Second)
		want(4*time.Millisecond, 0) // still known
		drift.Store(int64(2 * time.Second))
		want(2*time.Second-5*time.Millisecond, 10*time.Millisecond) // the shorter round trip no longer counts
		delay.Store(0)
		drift.Store(int64(-time.Hour))
		time.Sleep(10 * time.Minute)
		want(-time.Hour, 0)
	})
}

func TestEmptyRequestMeasuresOffset(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := fabric.New()
		n.Delay = delays(time.Millisecond, time.Millisecond)
		var drift atomic.Int64
		MustServe(t, n.Listen("b"), rpc.Config{Clock: func() int64 { return time.Now().UnixNano() + drift.Load() }}, echo)
		client := NewClient(t, n, rpc.Config{Clock: ahead(0)})
		for i := range 5 {
			drift.Store(int64(i) * int64(time.Second))
			reply, err := client.Decide(after(t, time.Second), &rpc.DecideRequest{})
			if err != nil || len(reply.Groups) != 0 {
				t.Fatalf("got %+v, %v", reply, err)
			}
			offset, rtt, ok := client.Offset()
			if !ok || offset != int64(i)*int64(time.Second) || rtt != int64(2*time.Millisecond) {
				t.Errorf("after %d s: got %v, %v, %v", i, time.Duration(offset), time.Duration(rtt), ok)
			}
			time.Sleep(time.Minute) // virtual
		}
	})
}

func TestIgnoresExchangeIfOwnClockIsSetBack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := fabric.New()
		MustServe(t, n.Listen("b"), rpc.Config{Clock: ahead(0)}, echo)
		var readings atomic.Int64
		client := NewClient(t, n, rpc.Config{Clock: func() int64 {
			return time.Now().UnixNano() - int64(time.Second)*readings.Add(1)
		}})
		wantEcho(t, client, 1)
		if offset, rtt, ok := client.Offset(); ok {
			t.Errorf("got %v, %v", time.Duration(offset), time.Duration(rtt))
		}
	})
}
