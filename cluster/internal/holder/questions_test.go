package holder

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
)

// beatVerdict is what a beat has concluded about a peer.
type beatVerdict struct {
	peer                            string
	at                              int64 // ms
	open, complains, suspectsItself bool
}

// playDelays lets round trips change at random for half a minute, and this node stall. It calls ask every 10 ms for each peer.
func playDelays(seed uint64, ask func(b *heartbeats, peer string)) (verdicts []beatVerdict) {
	r := rand.New(rand.NewPCG(seed, 1))
	peers := []string{"B", "C", "D", "E"}[:1+r.IntN(4)]
	trips := []int64{10, 10, 10, 30, 40, 60, 80, 100, 130, 250}
	b := newHeartbeats(peers...)
	for b.now < 30_000 {
		for _, peer := range peers {
			if b.now == 0 || r.IntN(200) == 0 {
				b.trip[peer] = trips[r.IntN(len(trips))]
			}
		}
		if r.IntN(300) == 0 {
			b.freeze(20 + 10*r.Int64N(20))
		} else {
			b.until(b.now + 10)
		}
		for _, peer := range peers {
			ask(b, peer)
			if b.now%50 == 0 {
				verdicts = append(verdicts, beatVerdict{peer, b.now, b.p.CircuitOpen(id(peer)), b.complainsTo(peer), b.p.SuspectsItself()})
			}
		}
	}
	return verdicts
}

// Calls ask the detector at any time, so its verdicts would otherwise depend on the traffic.
func TestQuestionsChangeNoVerdict(t *testing.T) {
	onlyNoticePauses := func(b *heartbeats, _ string) { b.p.CountPauses(b.at()) }
	askAll := func(b *heartbeats, peer string) {
		b.p.Silent(b.at(), id(peer))
		b.p.unresponsive(b.at(), id(peer))
		b.p.failed(b.at(), id(peer), true)
		b.p.Patience(b.at(), id(peer), 0)
		b.p.Health(b.at(), id(peer))
		b.p.HearsAll(b.at())
		b.p.Lag(b.at())
	}
	withSlowPeer := 0
	for seed := range uint64(50) {
		unasked := playDelays(seed, onlyNoticePauses)
		for i, asked := range playDelays(seed, askAll) {
			if asked != unasked[i] {
				t.Errorf("seed %d: %+v after questions, but %+v without", seed, asked, unasked[i])
				break
			}
		}
		if slices.ContainsFunc(unasked, func(v beatVerdict) bool { return v.complains }) {
			withSlowPeer++
		}
	}
	expect(t, "schedules with a slow peer", withSlowPeer, 29)
}

// The next beat would come too late for a caller that is about to decide.
func TestQuestionsNoticeAPause(t *testing.T) {
	for name, ask := range map[string]func(p *Peers, now int64){
		"Silent":       func(p *Peers, now int64) { p.Silent(now, id("B")) },
		"unresponsive": func(p *Peers, now int64) { p.unresponsive(now, id("B")) },
		"failed":       func(p *Peers, now int64) { p.failed(now, id("B"), true) },
		"Patience":     func(p *Peers, now int64) { p.Patience(now, id("B"), 0) },
		"HearsAll":     func(p *Peers, now int64) { p.HearsAll(now) },
	} {
		b := calmHeartbeats()
		ask(b.p, b.at()+400*ms)
		expect(t, fmt.Sprint("pauses after ", name), b.p.pauses.Load(), 2)
	}
}
