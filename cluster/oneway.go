package cluster

// A firewall or a changed address can leave a node able to call out, while no other node can call it. Gossip does not show that
// reliably, because the node refutes each report of its death. So once a second, in rounds, nodes compare the two directions of
// their connections. Silence alone proves nothing: a peer that hangs, starts or is dead sends in neither direction. But if all
// peers stay silent although gossip lists them as active, both directions are closed.

import (
	"slices"
	"sync/atomic"
	"time"

	"weir/ring"
	"weir/rpc"
)

// These bits are the signs of life that a peer can give in a round.
const (
	inbound   uint32 = 1 << iota // inbound means that a frame has arrived on a connection that the peer has opened.
	outbound                     // outbound means that the peer has answered a call or a heartbeat of this node.
	heartbeat                    // heartbeat means that the peer has answered a heartbeat, which needs both directions.
)

const (
	// oneWayRound is the length of a round. Even a resting peer gives signs of both directions in this time.
	oneWayRound = time.Second
	// oneWayRounds is how many rounds with signs of only one direction prove that the other is closed.
	oneWayRounds = 3
	// quietRounds is how many rounds without any sign erase the evidence that a direction is closed.
	quietRounds = 5
	// healedRounds is how many rounds with answered heartbeats end this node's isolation. In the second round, the node learns of
	// takeovers.
	healedRounds = 2
)

// note notes signs of life. The peer may be nil.
func (p *peer) note(signs uint32) {
	if p != nil && p.signs.Load()&signs != signs {
		p.signs.Or(signs)
	}
}

// direction is the evidence that one direction is closed. It counts rounds, not time, so a pause of this node adds none. missed
// counts the rounds with signs of only the other direction, and quiet the latest rounds without any sign.
type direction struct{ missed, quiet int }

// after returns the evidence after a round with these signs. wanted is the sign that shows that the direction is open.
func (d direction) after(signs, wanted uint32) direction {
	switch {
	case signs&wanted != 0:
		return direction{}
	case signs != 0:
		return direction{missed: d.missed + 1}
	case d.quiet+1 >= quietRounds:
		return direction{}
	}
	return direction{missed: d.missed, quiet: d.quiet + 1}
}

func (d direction) isClosed() bool { return d.missed >= oneWayRounds }

// isolation says whether this node is cut off from its peers, and how.
type isolation uint32

const (
	connected isolation = iota
	uncalled            // uncalled means that peers answer this node, but none calls it.
	mute                // mute means that this node can call none of its peers, although they live.
)

// oneWay detects members that can only call out, and whether this node is cut off in either direction. It looks at the peers'
// signs of life once a second, in rounds.
type oneWay struct {
	// state is this node's isolation as of the last round: connected, uncalled if no peer calls it, or mute if it can call none.
	// A node that is not connected is alone.
	state atomic.Uint32
	// names has the members that can only call out, including this node if it is uncalled. It is nil before the first round. The
	// status shows them.
	names atomic.Pointer[[]string]

	// Only the goroutine that ticks the partitions uses the fields below.
	roundAt int64 // roundAt is when the present round began, on the steady clock.
	// silent is the number of rounds in a row without any sign, although peers were active. A few such rounds make this node
	// mute.
	silent int
	// healed is the number of rounds in a row with an answered heartbeat. After healedRounds, this node is connected again.
	healed  int
	toSelf  direction              // toSelf is the evidence that no peer can call this node.
	toPeers map[rpc.Node]direction // toPeers has the evidence that this node cannot call a peer, for the peers that have any.
}

func (w *oneWay) isolation() isolation { return isolation(w.state.Load()) }

func (w *oneWay) members() []string {
	if names := w.names.Load(); names != nil {
		return slices.Clone(*names)
	}
	return nil
}

// review ends a round if that is due, and updates the evidence and this node's isolation from the signs of that round.
func (w *oneWay) review(now int64, self ring.Member, m *members) {
	if now-w.roundAt < int64(oneWayRound) {
		return
	}
	w.roundAt = now
	var all uint32
	var names []string
	toPeers := make(map[rpc.Node]direction)
	for name, p := range m.byName {
		signs := p.signs.Swap(0)
		all |= signs
		to := w.toPeers[p.node].after(signs, outbound)
		if to.missed > 0 {
			toPeers[p.node] = to
		}
		if to.isClosed() {
			names = append(names, name)
		}
	}
	w.toPeers = toPeers
	active, leaving := countPeers(m.view, self.Name, ring.Active), countPeers(m.view, self.Name, ring.Leaving)
	w.silent++
	if all != 0 || active == 0 {
		w.silent = 0
	}
	w.healed++
	if all&heartbeat == 0 {
		w.healed = 0
	}
	if self.State == ring.Active || w.toSelf.isClosed() { // Peers may not know a node that joins or leaves.
		w.toSelf = w.toSelf.after(all, inbound)
	}
	state := w.isolation()
	switch {
	case w.toSelf.isClosed():
		state = uncalled
	case len(names) > 1 && all&outbound == 0: // With a single peer, the fault may be that peer's.
		state = mute
	case w.silent >= silentRounds(active):
		state = mute
	// Calls may succeed sooner, but this node then still decides partitions that others have taken over.
	case w.healed >= healedRounds:
		state = connected
	case active+leaving == 0:
		state = connected
	}
	if state == uncalled {
		names = append(names, self.Name)
	}
	slices.Sort(names)
	w.names.Store(&names)
	w.state.Store(uint32(state))
}

// silentRounds returns how many rounds without any sign prove that both directions are closed. A single peer gets more rounds,
// because it may just hang, and gossip needs time to report that.
func silentRounds(activePeers int) int {
	if activePeers == 1 {
		return quietRounds
	}
	return oneWayRounds
}

func countPeers(view *ring.View, self string, state ring.State) (n int) {
	for _, m := range view.Members() {
		if m.State == state && m.Name != self {
			n++
		}
	}
	return n
}
