package limitertest

import (
	"sync/atomic"
	"time"

	"weir/ring"
)

// gossip is a membership that a test changes.
type gossip struct {
	fixedMembers
	latest  atomic.Pointer[ring.View]
	changed chan struct{}
	alone   atomic.Bool
}

func newGossip(view *ring.View) *gossip {
	g := &gossip{changed: make(chan struct{}, 1)}
	g.latest.Store(view)
	return g
}

func (g *gossip) View() *ring.View         { return g.latest.Load() }
func (g *gossip) Changed() <-chan struct{} { return g.changed }
func (g *gossip) Alone() bool              { return g.alone.Load() }

// announce gives each member the state that the function returns.
func (g *gossip) announce(stateOf func(name string) ring.State) {
	var members []ring.Member
	for _, m := range g.View().Members() {
		m.State = stateOf(m.Name)
		members = append(members, m)
	}
	g.latest.Store(ring.NewView(members))
	select {
	case g.changed <- struct{}{}:
	default:
	}
}

// SetState makes all nodes see one member in a state, and the others as active.
func (n *Nodes) SetState(member string, state ring.State) {
	for _, g := range n.gossips {
		g.alone.Store(false)
		g.announce(func(name string) ring.State {
			if name == member {
				return state
			}
			return ring.Active
		})
	}
}

// CutOff separates a node from the others. After a second, each side lists the other as failed.
func (n *Nodes) CutOff(member string) {
	n.Network.Isolate(member)
	time.Sleep(time.Second)
	for i, g := range n.gossips {
		isCutOff := n.Clusters[i].Self() == member
		g.alone.Store(isCutOff)
		g.announce(func(name string) ring.State {
			if (name == member) != isCutOff {
				return ring.Failed
			}
			return ring.Active
		})
	}
}

// Reconnect undoes [Nodes.CutOff].
func (n *Nodes) Reconnect(member string) {
	n.Network.Reconnect(member)
	n.SetState(member, ring.Active)
}
