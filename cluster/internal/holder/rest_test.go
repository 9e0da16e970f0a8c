package holder

import (
	"slices"
	"testing"
	"time"

	"weir/rpc"
)

// restBeside runs an idle detector beside a peer that answers at once, and whose heartbeats say so much. It returns
// after the detector has had time to begin its rest. beat runs one more beat, and returns the heartbeats sent.
func restBeside(peer activity) (b *heartbeats, beat func(answers bool) int) {
	b = newHeartbeats("B")
	beat = func(answers bool) int {
		b.now += 50
		var out Out
		b.p.TickIdle(b.at(), &out)
		for _, m := range out.Messages {
			if answers {
				b.p.Receive(b.at(), m.To, &rpc.Message{Kind: ping, Epoch: uint64(peer)}, &Out{})
				b.p.Receive(b.at(), m.To, &rpc.Message{Kind: pong, Number: m.Number}, &Out{})
			}
		}
		return len(out.Messages)
	}
	for b.now < 1200 {
		beat(true)
	}
	return b, beat
}

func TestNodeRestsOnlyBesideRestingOnes(t *testing.T) {
	for peer, want := range map[activity]int{working: 20, resting: 2} {
		b, beat := restBeside(peer)
		sent := 0
		for range 20 {
			sent += beat(true)
			expect(t, "the peer is silent", b.p.Silent(b.at()+49*ms, id("B")), false)
		}
		expect(t, "heartbeats in a second", sent, want)
	}
}

// A replica may replace a silent holder, so by then the holder must have stood still long enough to know it.
func TestRestingPeerIsSilentOnlyAfterAnUnansweredHeartbeat(t *testing.T) {
	b, beat := restBeside(resting)
	for beat(false) == 0 {
	}
	asked := b.at()
	expect(t, "heartbeats in the next beat", beat(false), 1)
	beat(false)
	expect(t, "silent before the limit", b.p.Silent(asked+int64(SilenceLimit+Beat)-1, id("B")), false)
	expect(t, "silent at the limit", b.p.Silent(asked+int64(SilenceLimit+Beat), id("B")), true)
}

func TestTroubleEndsRest(t *testing.T) {
	for name, trouble := range map[string]func(*heartbeats){
		"a broken connection": func(b *heartbeats) { b.p.NoteDisconnected(b.at(), id("B")) },
		"a new view": func(b *heartbeats) {
			b.p.SetPlacement(b.at(), &Placement{Others: slices.Clone(b.p.Placement().Others)})
		},
		"a pause":        func(b *heartbeats) { b.now += int64((SilenceLimit + Beat) / time.Millisecond) },
		"a working peer": func(b *heartbeats) { b.p.Receive(b.at(), id("B"), &rpc.Message{Kind: ping}, &Out{}) },
		"a late answer": func(b *heartbeats) {
			b.p.Receive(b.at(), id("B"), &rpc.Message{Kind: pong, Number: uint64(b.at() - 40*ms)}, &Out{})
		},
	} {
		b, beat := restBeside(resting)
		for beat(true) == 0 {
		}
		trouble(b)
		expect(t, "heartbeats after "+name, beat(true), 1)
	}
}

func TestRestingPeerIsHeardUntilItIsSilent(t *testing.T) {
	b, beat := restBeside(resting)
	hears := func(after int64) bool {
		heard, _ := b.p.HearsAll(b.at() + after)
		return heard
	}
	for range 20 {
		beat(true)
		expect(t, "heard while it rests", hears(49*ms), true)
	}
	for beat(false) == 0 {
	}
	beat(false)
	beat(false)
	expect(t, "heard before the limit", hears(50*ms-1), true)
	expect(t, "heard at the limit", hears(50*ms), false)
}
