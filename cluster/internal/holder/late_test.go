package holder

import (
	"fmt"
	"testing"
	"time"

	"weir/rpc"
)

// calmHeartbeats returns a detector after a second of quick answers from B and C.
func calmHeartbeats() *heartbeats {
	b := newHeartbeats("B", "C")
	b.trip = map[string]int64{"B": 10, "C": 10}
	b.until(1000)
	return b
}

func TestOneStallMakesNoPeerSlow(t *testing.T) {
	b := calmHeartbeats()
	for b.now < 1400 { // all answers arrive at 1440
		b.trip["B"] = 1440 - (b.now + 50)
		b.until(b.now + 50)
	}
	expect(t, "during the stall", b.unresponsive("B", "C"), "b")
	b.until(1440)
	expect(t, "after it", b.unresponsive("B", "C"), "")
	for next := int64(1450); next <= 1800; next += 50 {
		b.trip["B"] = 1840 - next
		b.until(next)
	}
	b.until(1840)
	expect(t, "after a second one", b.unresponsive("B", "C"), "")
}

// B runs for a moment in every 200 ms, and then also answers a heartbeat that has just arrived.
func TestPeerThatKeepsStallingIsSlow(t *testing.T) {
	b := calmHeartbeats()
	for _, want := range []string{"", "", "", "B"} {
		wakes := b.now/50*50 + 210
		for next := wakes - 160; next < wakes; next += 50 {
			b.trip["B"] = wakes - next
			b.until(next)
		}
		b.until(wakes)
		expect(t, "when it has answered", b.unresponsive("B", "C"), want)
	}
}

// This node runs for a moment in every 100 ms. C runs at the same time, and B in between.
func TestThrottledNodeBlamesNoPeer(t *testing.T) {
	b := calmHeartbeats()
	b.now += 25 // the first stop begins between two ticks
	for range 20 {
		asked := b.at()
		b.now += 100
		expect(t, "patience", b.p.Patience(b.at(), id("B"), 0) > 0, true)
		b.p.Tick(b.at(), &Out{})
		b.p.Receive(b.at(), id("B"), &rpc.Message{Kind: pong, Number: uint64(asked)}, &Out{})
		b.p.Receive(b.at(), id("C"), &rpc.Message{Kind: pong, Number: uint64(b.at())}, &Out{})
		expect(t, "unresponsive", b.unresponsive("B", "C"), "")
	}
	expect(t, "pauses", b.p.CountPauses(b.at()), 1)
}

func TestNodeKnowsHowLongItHasJustStoodStill(t *testing.T) {
	b := calmHeartbeats()
	expect(t, "150 ms after a tick", b.p.StoodStill(b.at()+150*ms), 0)
	b.now += 400
	expect(t, "400 ms after it", b.p.StoodStill(b.at()), 400*time.Millisecond)
	b.until(1910)
	expect(t, "half a second later", b.p.StoodStill(b.at()), 0)
}

func TestPatienceEndsForAPeerThatSendsButNeverAnswers(t *testing.T) {
	b := calmHeartbeats()
	delete(b.trip, "B")
	state := func(until int64) time.Duration {
		for b.now < until {
			b.until(b.now + 10)
			b.p.NoteAlive(b.at(), id("B"))
		}
		return b.p.Patience(b.at(), id("B"), 0)
	}
	expect(t, "690 ms after the heartbeat", state(1740), 150*time.Millisecond)
	expect(t, "for a call of 680 ms", b.p.Patience(b.at(), id("B"), 680*time.Millisecond), 20*time.Millisecond)
	expect(t, "700 ms after it", state(1750), 0)
}

func TestOverloadOfEitherNodeDoublesTheSilence(t *testing.T) {
	for who, want := range map[string]int64{"nobody": 150, "self": 300, "B": 300, "C": 150} {
		b := calmHeartbeats()
		b.p.SetOverloaded(who == "self")
		b.until(1060)
		if who == "B" || who == "C" {
			b.p.Receive(b.at(), id(who), &rpc.Message{Kind: ping, Epoch: uint64(overloaded)}, &Out{})
		}
		delete(b.trip, "B")
		expect(t, who+": patience", b.p.Patience(b.at(), id("B"), 0), time.Duration(want*ms))
		b.until(1060 + want - 10)
		expect(t, who+": just before the limit", b.unresponsive("B", "C"), "")
		b.until(1060 + want)
		expect(t, who+": at the limit", b.unresponsive("B", "C"), "b")
	}
}

func TestOverloadedNodeStillFindsAVerySlowPeer(t *testing.T) {
	for trip, want := range map[int64]string{190: "", 200: "B"} {
		b := calmHeartbeats()
		b.p.SetOverloaded(true)
		b.trip["B"] = trip
		b.until(1840)
		expect(t, "after 590 ms of late answers", b.unresponsive("B", "C"), "")
		b.until(1850)
		expect(t, "after 600 ms", b.unresponsive("B", "C"), want)
	}
}

// A node must notice each pause in which a peer may have taken over.
func TestOverloadedNodeIgnoresAPauseOnlyIfAllPeersWait(t *testing.T) {
	for _, tt := range []struct {
		name   string
		change func(*heartbeats)
		limit  int64
	}{
		{"all know", func(*heartbeats) {}, 300},
		{"one has not answered", func(b *heartbeats) { delete(b.trip, "C") }, 150},
		{"it has just ended", func(b *heartbeats) {
			b.until(1100)
			b.p.SetOverloaded(false)
		}, 150},
		{"it has just begun again", func(b *heartbeats) {
			b.until(1050)
			b.p.SetOverloaded(false)
			b.until(1100)
			b.p.SetOverloaded(true)
		}, 150},
	} {
		b := calmHeartbeats()
		b.p.SetOverloaded(true)
		tt.change(b)
		b.until(1150)
		expect(t, tt.name+": pauses at the limit", b.p.CountPauses(b.at()+tt.limit*ms), 1)
		expect(t, tt.name+": pauses beyond it", b.p.CountPauses(b.at()+tt.limit*ms+1), 2)
	}
}

func TestSilenceBeginsAtOneTimeForTakeoversCallsAndPings(t *testing.T) {
	b := newHeartbeats()
	b.p = NewPeers(id("self"), 1, time.Second, firstTime)
	b.p.SetPlacement(firstTime, &Placement{Others: []Member{{id("B"), Active}}})
	state := func(at int64) string {
		b.until(at)
		heard, _ := b.p.HearsAll(b.at())
		return fmt.Sprint(b.p.Silent(b.at(), id("B")), b.p.Patience(b.at(), id("B"), 0), heard)
	}
	expect(t, "silent, patience and heard before the limit", state(1040), "false 10ms true")
	expect(t, "at the limit", state(1050), "true 0s false")
}

// This node's ticks come 20 ms late, as on a busy machine.
func TestSlowPeerStaysSlowWhileThisNodeStalls(t *testing.T) {
	b := calmHeartbeats()
	b.trip["B"] = 110
	b.until(2010)
	for range 30 {
		b.now += 70
		b.p.Tick(b.at(), &Out{})
		b.p.Receive(b.at(), id("B"), &rpc.Message{Kind: pong, Number: uint64(b.at() - 110*ms)}, &Out{})
		b.p.Receive(b.at(), id("C"), &rpc.Message{Kind: pong, Number: uint64(b.at())}, &Out{})
		expect(t, "unresponsive", b.unresponsive("B", "C"), "B")
	}
}

// B runs for a moment in every 100 ms, and then answers two heartbeats: one late, and one in time.
func TestCPULimitMakesNoPeerSlow(t *testing.T) {
	b := calmHeartbeats()
	for b.now < 60_000 {
		b.trip["B"] = 80
		b.until(b.now + 50)
		b.trip["B"] = 30
		b.until(b.now + 50)
		if got := b.unresponsive("B", "C"); got != "" {
			t.Fatalf("%q is unresponsive after %d ms", got, b.now)
		}
	}
}

func TestOverloadedPeerIsNotSlowWhileItAnswersInTime(t *testing.T) {
	for who, want := range map[string]string{"self": "B", "B": ""} {
		b := calmHeartbeats()
		b.p.SetOverloaded(who == "self")
		if who == "B" {
			b.p.Receive(b.at(), id("B"), &rpc.Message{Kind: ping, Epoch: uint64(overloaded)}, &Out{})
		}
		b.trip["B"] = 120
		b.until(60_000)
		expect(t, who+" is overloaded", b.unresponsive("B", "C"), want)
	}
}
