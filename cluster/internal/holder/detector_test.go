package holder

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"weir/rpc"
)

// A node that sends frames may be missing in the view only because gossip is slower.
func TestUnseenNodeIsNotGone(t *testing.T) {
	h := newCluster(t, "B", "C")
	n := h.nodes["A"]
	n.peers.NoteAlive(h.now, id("J"))
	expect(t, "J is gone, after a frame", n.peers.gone(h.now, id("J")), false)
	h.run(2900 * time.Millisecond)
	expect(t, "J is gone, after 2.9 s", n.peers.gone(h.now, id("J")), false)
	h.run(200 * time.Millisecond)
	expect(t, "J is gone, after 3.1 s", n.peers.gone(h.now, id("J")), true)
	h.view("A", "A", "B", "C", "J")
	expect(t, "J is gone, in the view", n.peers.gone(h.now, id("J")), false)
	h.view("A", "A", "B", "C")
	expect(t, "J is gone, removed from the view", n.peers.gone(h.now, id("J")), true)
}

// heartbeats runs a detector whose heartbeats are answered after a given time.
type heartbeats struct {
	p    *Peers
	now  int64            // ms since firstTime
	trip map[string]int64 // ms, a multiple of 10; other nodes do not answer
	pong map[int64][]Outgoing
}

func newHeartbeats(others ...string) *heartbeats {
	b := &heartbeats{p: NewPeers(id("self"), 1, SilenceLimit, firstTime), trip: map[string]int64{}, pong: map[int64][]Outgoing{}}
	pl := &Placement{}
	for _, name := range others {
		pl.Others = append(pl.Others, Member{id(name), Active})
	}
	b.p.SetPlacement(firstTime, pl)
	b.beat()
	return b
}

func (b *heartbeats) at() int64 { return firstTime + b.now*ms }

func (b *heartbeats) beat() {
	var out Out
	b.p.Tick(b.at(), &out)
	for _, m := range out.Messages {
		if d, answers := b.trip[m.To.Name]; answers {
			b.pong[b.now+d] = append(b.pong[b.now+d], m)
		}
	}
}

// until lets time pass until that many milliseconds after the start.
func (b *heartbeats) until(end int64) {
	for b.now < end {
		b.now += 10
		for _, m := range b.pong[b.now] {
			b.p.Receive(b.at(), m.To, &rpc.Message{Kind: pong, Number: m.Number}, &Out{})
		}
		if b.now%50 == 0 {
			b.beat()
		}
	}
}

// unresponsive names silent nodes in lower case and slow nodes in upper case, after a "?" if the
// node suspects itself.
func (b *heartbeats) unresponsive(others ...string) string {
	s := ""
	if b.p.verdictOn(b.at(), id(others[0])).self.suspectsItself() {
		s = "?"
	}
	for _, name := range others {
		v := b.p.verdictOn(b.at(), id(name))
		if v.silent {
			s += strings.ToLower(name)
		}
		if v.peer == peerSlow && v.self == selfWell {
			s += name
		}
	}
	return s
}

func TestDetectorMarksSilentAndSlowPeers(t *testing.T) {
	type trips = map[string]int64
	type phase struct {
		trips trips
		until int64  // ms
		want  string // see unresponsive
	}
	for _, c := range []struct {
		what   string
		others string
		phases []phase
	}{
		{"all answer quickly", "BCD", []phase{{trips{"B": 10, "C": 10, "D": 10}, 2000, ""}}},
		{"one answers in 100 ms, the forward timeout", "BCD", []phase{
			{trips{"B": 30, "C": 10, "D": 10}, 2000, ""},
			{trips{"B": 100, "C": 10, "D": 10}, 2440, ""}, // the first late answer came at 2150
			{trips{"B": 100, "C": 10, "D": 10}, 2450, "B"},
			{trips{"B": 90, "C": 10, "D": 10}, 5000, "B"}, // it stays slow while it is late
			{trips{"B": 30, "C": 10, "D": 10}, 6030, "B"}, // the last late answer before a quick one came at 5040
			{trips{"B": 30, "C": 10, "D": 10}, 6040, ""},
		}},
		{"ten seconds of late answers make a node slow", "BCD", []phase{
			{trips{"B": 10, "C": 10, "D": 10}, 990, ""},
			{trips{"B": 80, "C": 10, "D": 10}, 11_220, ""}, // the first came at 1080, and four count as timeouts
			{trips{"B": 80, "C": 10, "D": 10}, 11_230, "B"},
			{trips{"B": 80, "C": 10, "D": 10}, 60_000, "B"},
			{trips{"B": 10, "C": 10, "D": 10}, 61_080, ""},
		}},
		{"one quick answer begins the ten seconds anew", "BCD", []phase{
			{trips{"B": 50, "C": 10, "D": 10}, 9000, ""},
			{trips{"B": 30, "C": 10, "D": 10}, 9050, ""},
			{trips{"B": 50, "C": 10, "D": 10}, 19_290, ""},
			{trips{"B": 50, "C": 10, "D": 10}, 19_300, "B"},
		}},
		{"a slow node stays slow after this node has suspected itself", "BC", []phase{
			{trips{"B": 80, "C": 10}, 12_000, "B"},
			{trips{"B": 80, "C": 40}, 12_090, "?"},
			{trips{"B": 80, "C": 10}, 12_300, "B"},
		}},
		{"most are late for ten seconds: none is slow", "BCD", []phase{{trips{"B": 80, "C": 80, "D": 10}, 20_000, "?"}}},
		{"the time in which most are late makes no delay chronic", "BC", []phase{
			{trips{"B": 80, "C": 80}, 20_000, "?"},
			{trips{"B": 80, "C": 10}, 31_170, ""}, // C stayed late until 21,030
			{trips{"B": 80, "C": 10}, 31_180, "B"},
		}},
		{"late answers within the timeout make no node slow", "BCD", []phase{
			{trips{"B": 140, "C": 10, "D": 10}, 40, ""}, // the first heartbeat has waited for its connection
			{trips{"B": 90, "C": 10, "D": 10}, 2000, ""},
			{trips{"B": 110, "C": 10, "D": 10}, 2150, ""}, // three timeouts may be lost packets
			{trips{"B": 90, "C": 10, "D": 10}, 4000, ""},
			{trips{"B": 100, "C": 10, "D": 10}, 4290, ""},
			{trips{"B": 100, "C": 10, "D": 10}, 4300, "B"},
		}},
		{"one is silent from the start", "BCD", []phase{
			{trips{"C": 10, "D": 10}, 140, ""},
			{trips{"C": 10, "D": 10}, 150, "b"},
			{trips{"C": 10, "D": 10}, 2000, "b"},
			{trips{"B": 10, "C": 10, "D": 10}, 2050, "b"},
			{trips{"B": 10, "C": 10, "D": 10}, 2060, ""}, // the answer to the ping of 2050
		}},
		{"three late answers do not make a node slow", "BCD", []phase{
			{trips{"B": 100, "C": 10, "D": 10}, 140, ""},
			{trips{"B": 10, "C": 10, "D": 10}, 2000, ""},
		}},
		{"a slow node is trusted after a second of quick answers", "BCD", []phase{
			{trips{"B": 100, "C": 10, "D": 10}, 390, ""},
			{trips{"B": 100, "C": 10, "D": 10}, 400, "B"},
			{trips{"B": 100, "C": 10, "D": 10}, 990, "B"}, // the last late answer is to the ping of 950
			{trips{"B": 10, "C": 10, "D": 10}, 2040, "B"},
			{trips{"B": 10, "C": 10, "D": 10}, 2050, ""},
		}},
		{"most seem slow: this node suspects itself", "BCD", []phase{
			{trips{"B": 60, "C": 60, "D": 10}, 400, "?"},
			{trips{"B": 10, "C": 10, "D": 10}, 2000, ""},
		}},
		{"late answers do not count if this node suspected itself", "BCD", []phase{
			{trips{"B": 60, "C": 60, "D": 10}, 400, "?"},
			{trips{"B": 100, "C": 10, "D": 10}, 1450, "?"}, // the last late answer of C came at 460
			{trips{"B": 100, "C": 10, "D": 10}, 1460, ""},
			{trips{"B": 100, "C": 10, "D": 10}, 1790, ""},
			{trips{"B": 100, "C": 10, "D": 10}, 1800, "B"},
		}},
		{"most are silent: this node suspects itself and waits for 300 ms", "BCD", []phase{
			{trips{"D": 10}, 30, ""},
			{trips{"D": 10}, 40, "?"},
			{trips{"D": 10}, 290, "?"},
			{trips{"D": 10}, 300, "?bc"},
		}},
		{"one of two is silent", "B", []phase{{trips{}, 140, ""}, {trips{}, 150, "b"}}},
		{"one of two is slow: both suspect themselves", "B", []phase{{trips{"B": 60}, 400, "?"}}},
		{"one of three is silent", "BC", []phase{{trips{"C": 10}, 140, ""}, {trips{"C": 10}, 150, "b"}}},
	} {
		t.Run(c.what, func(t *testing.T) {
			others := strings.Split(c.others, "")
			b := newHeartbeats(others...)
			for _, ph := range c.phases {
				if b.now == 0 { // the first ping was sent by newHeartbeats
					for _, name := range others {
						if d, answers := ph.trips[name]; answers {
							b.pong[d] = append(b.pong[d], Outgoing{id(name), rpc.Message{Number: uint64(firstTime)}})
						}
					}
				}
				b.trip = ph.trips
				b.until(ph.until)
				expect(t, fmt.Sprintf("at %d ms", ph.until), b.unresponsive(others...), ph.want)
				for _, name := range others {
					unresponsive := strings.Contains(strings.ToUpper(b.unresponsive(name)), name)
					expect(t, "unresponsive", b.p.unresponsive(b.at(), id(name)), unresponsive)
					expect(t, "failed, after a call of another node", b.p.failed(b.at(), id(name), false), unresponsive)
					expect(t, "failed, after a call of this node", b.p.failed(b.at(), id(name), true), unresponsive || ph.want == "" || ph.want[0] != '?')
				}
			}
		})
	}
}

func TestDetectorKnowsWhichRunsAreGone(t *testing.T) {
	const first, later = firstTime, firstTime + 3100*ms
	in := func(nodes ...rpc.Node) *Placement {
		pl := &Placement{}
		for _, n := range nodes {
			pl.Others = append(pl.Others, Member{n, Active})
		}
		return pl
	}
	b, second := id("B"), rpc.Node{Name: "B", Boot: 2}
	for _, c := range []struct {
		what string
		do   func(p *Peers)
		node rpc.Node
		at   int64
		want bool
	}{
		{"this node", func(*Peers) {}, id("self"), later, false},
		{"an earlier run of this node", func(*Peers) {}, rpc.Node{Name: "self", Boot: 9}, first, true},
		{"no node", func(*Peers) {}, rpc.Node{}, later, false},
		{"an unknown node", func(*Peers) {}, b, later, false},
		{"never in the view, silent for 3 s", func(p *Peers) { p.NoteAlive(first, b) }, b, first + 3000*ms, false},
		{"never in the view, silent for more than 3 s", func(p *Peers) { p.NoteAlive(first, b) }, b, first + 3001*ms, true},
		{"in the view, silent", func(p *Peers) { p.SetPlacement(first, in(b)) }, b, later, false},
		{"removed from the view, silent for 99 ms", func(p *Peers) { p.SetPlacement(first, in(b)); p.SetPlacement(first, in()) }, b, first + 99*ms, false},
		{"removed from the view, silent for 100 ms", func(p *Peers) { p.SetPlacement(first, in(b)); p.SetPlacement(first, in()) }, b, first + 100*ms, true},
		{"removed from the view, disconnected", func(p *Peers) {
			p.SetPlacement(first, in(b))
			p.SetPlacement(first, in())
			p.NoteDisconnected(first, b)
		}, b, first, true},
		{"removed from the view, not silent", func(p *Peers) { p.SetPlacement(first, in(b)); p.SetPlacement(first, in()); p.NoteAlive(later, b) }, b, later, false},
		{"never in the view, not silent", func(p *Peers) { p.SetPlacement(first, in()); p.NoteAlive(later, b) }, b, later, false},
		{"removed from the view and back", func(p *Peers) {
			p.SetPlacement(first, in(b))
			p.SetPlacement(first, in())
			p.SetPlacement(first, in(b))
		}, b, first, false},
		{"replaced by a later run", func(p *Peers) { p.SetPlacement(first, in(b)); p.SetPlacement(first, in(second)) }, b, first, true},
		{"a later run than the view shows", func(p *Peers) { p.SetPlacement(first, in(b)); p.NoteAlive(first, second); p.SetPlacement(first, in(b)) }, second, first, false},
		{"the later run", func(p *Peers) { p.SetPlacement(first, in(b)); p.SetPlacement(first, in(second)) }, second, first, false},
	} {
		p := NewPeers(id("self"), 1, SilenceLimit, first)
		c.do(p)
		expect(t, c.what, p.gone(c.at, c.node), c.want)
	}
}

// After a pause the silence of the others proves nothing.
func TestDetectorCountsPauses(t *testing.T) {
	b := newHeartbeats("B", "C")
	b.trip = map[string]int64{"B": 10, "C": 10}
	b.until(1000)
	expect(t, "pauses", b.p.CountPauses(b.at()), 1)
	b.now += 150
	expect(t, "150 ms after a beat", b.p.CountPauses(b.at()), 1)
	b.pong = map[int64][]Outgoing{}
	b.now += 10
	expect(t, "160 ms after a beat", b.p.CountPauses(b.at()), 2)
	expect(t, "the same pause again", b.p.CountPauses(b.at()), 2)
	expect(t, "unresponsive after the pause", b.unresponsive("B", "C"), "")
	b.trip = map[string]int64{"C": 10}
	b.until(1300)
	expect(t, "unresponsive 140 ms later", b.unresponsive("B", "C"), "")
	b.until(1310)
	expect(t, "unresponsive 150 ms later", b.unresponsive("B", "C"), "b")
	expect(t, "pauses", b.p.CountPauses(b.at()), 2)
}

func TestDetectorMarksDisconnectedPeerSilent(t *testing.T) {
	b := newHeartbeats("B", "C", "D")
	b.trip = map[string]int64{"B": 10, "C": 10, "D": 10}
	b.until(510)
	b.p.NoteDisconnected(b.at(), id("B"))
	expect(t, "unresponsive", b.unresponsive("B", "C", "D"), "b")
	expect(t, "circuit to B open", b.p.CircuitOpen(id("B")), true)
	expect(t, "circuit to C open", b.p.CircuitOpen(id("C")), false)
	b.p.NoteAlive(b.at(), id("B"))
	expect(t, "unresponsive after a frame", b.unresponsive("B", "C", "D"), "")
	expect(t, "circuit to B open before the next beat", b.p.CircuitOpen(id("B")), true)
	b.until(550)
	expect(t, "circuit to B open after the next beat", b.p.CircuitOpen(id("B")), false)
	// A node that suspects itself tolerates 300 ms of silence, but no lost connection.
	b.trip = map[string]int64{}
	b.until(650)
	expect(t, "all are silent", b.unresponsive("B", "C", "D"), "?")
	b.p.NoteDisconnected(b.at(), id("B"))
	expect(t, "all are silent, and B is disconnected", b.unresponsive("B", "C", "D"), "?b")
}

func TestTimeoutsFollowTheForwardTimeout(t *testing.T) {
	for _, c := range []struct{ forward, silence, relay, longest time.Duration }{
		{50, 150, 40, 300},
		{100, 150, 40, 300},
		{250, 300, 100, 750},
	} {
		p := NewPeers(id("self"), 1, c.forward*time.Millisecond, firstTime)
		what := (c.forward * time.Millisecond).String()
		expect(t, what+": silence limit", p.normalLimits.Silence, c.silence*time.Millisecond)
		expect(t, what+": relay timeout", p.RelayTimeout(), c.relay*time.Millisecond)
		expect(t, what+": longest timeout", p.MaxTimeout(), c.longest*time.Millisecond)
		expect(t, what+": usual timeout", p.Timeout(70*time.Millisecond), 70*time.Millisecond)
		p.suspectsItself.Store(true)
		expect(t, what+": timeout of a node that suspects itself", p.Timeout(70*time.Millisecond), c.longest*time.Millisecond)
		expect(t, what+": longer timeout of a node that suspects itself", p.Timeout(time.Second), time.Second)
	}
}

// The reader of one connection can wait for the lock while that of another reports a later frame.
func TestOldReadingOfTheClockMakesNoPeerSilent(t *testing.T) {
	b := newHeartbeats("a", "b")
	b.trip["a"], b.trip["b"] = 10, 10
	b.until(1010)
	b.p.NoteAlive(b.at()-200*ms, id("a"))
	expect(t, "silent", b.p.Silent(b.at(), id("a")), false)
}
