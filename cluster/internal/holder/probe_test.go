package holder

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"weir/rpc"
)

// probe tests one node of the cluster A, B, C and D. Heartbeats arrive, but the node's other messages do not: the
// test reads them, and writes the answers. At first A is the holder in epoch 1, and B its replica.
type probe struct {
	h    *harness
	name string
	p    *Partition
	sent []string // since the last action
}

// fresh is a number above that of any earlier message.
const fresh = 1000

var roleNames = []string{"none", "copy", "replica", "recovering", "granting", "holder"}

func probeOf(h *harness, name string) *probe {
	n := &probe{h: h, name: name, p: h.nodes[name].p}
	h.lose = func(m packet) bool {
		if !AboutPartition(&m.Message) {
			return false
		}
		if m.from == name {
			n.sent = append(n.sent, messageNames[m.Kind]+" to "+m.to)
		}
		return true
	}
	return n
}

func holderA(t *testing.T) *probe    { return probeOf(newCluster(t, "B", "C", "D"), "A") }
func replicaB(t *testing.T) *probe   { return probeOf(newCluster(t, "B", "C", "D"), "B") }
func bystanderC(t *testing.T) *probe { return probeOf(newCluster(t, "B", "C", "D"), "C") }

// offeringA has offered the lease to B.
func offeringA(t *testing.T) *probe { return holderA(t).sees("B", "A").ticks() }

// grantingA has granted the lease to B, with epoch 2.
func grantingA(t *testing.T) *probe { return offeringA(t).gets("B", offerAccepted, 1, 0) }

// mergingA has stepped down, and offers its copy to B, the holder in epoch 3.
func mergingA(t *testing.T) *probe { return holderA(t).hears("B", notHolder, 3, "B") }

// revokedB has a copy that must not take over.
func revokedB(t *testing.T) *probe { return replicaB(t).gets("A", revokeReplica, 1, fresh) }

// acts runs an action, and collects the node's messages.
func (n *probe) acts(action func()) *probe {
	n.sent = nil
	action()
	n.h.deliver()
	return n
}

func (n *probe) receives(from string, m rpc.Message) *probe {
	return n.acts(func() { n.h.receive(packet{from, n.name, m}) })
}

// gets delivers a message that fits the node's lineage.
func (n *probe) gets(from string, kind rpc.MessageKind, epoch, number uint64) *probe {
	return n.receives(from, rpc.Message{Kind: kind, Epoch: epoch, Number: number, Stamp: n.p.stamp()})
}

// hears delivers a message that names a holder, or none for "".
func (n *probe) hears(from string, kind rpc.MessageKind, epoch uint64, holder string) *probe {
	return n.receives(from, rpc.Message{Kind: kind, Epoch: epoch, Node: idOrZero(holder)})
}

// finds delivers an answer to the node's survey, or to its question to the holder.
func (n *probe) finds(from string, r role, epoch uint64, holder string) *probe {
	number := max(n.p.survey.number, n.p.leaseQuery)
	return n.receives(from, rpc.Message{Kind: statusReply, Number: number, Flags: uint8(r), Epoch: epoch, Node: idOrZero(holder)})
}

func (n *probe) findsNothingAt(names ...string) *probe {
	for _, name := range names {
		n.finds(name, roleNone, 0, "")
	}
	return n
}

func idOrZero(name string) rpc.Node {
	if name == "" {
		return rpc.Node{}
	}
	return id(name)
}

func (n *probe) ticks() *probe {
	return n.acts(func() { n.h.step(n.name, func(_ *member, out *Out) { n.p.Tick(n.h.now, out) }) })
}

func (n *probe) waits(d time.Duration) *probe { return n.acts(func() { n.h.run(d) }) }

func (n *probe) isCalled() *probe { return n.acts(func() { n.h.route(n.name, &Call{}) }) }

func (n *probe) pauses() *probe { return n.acts(n.p.peers.NotePause) }

// sees gives the node another view.
func (n *probe) sees(owner, replica string) *probe {
	n.h.view(n.name, owner, replica, n.h.order...)
	return n
}

// misses stops another node, and waits until that is silent.
func (n *probe) misses(name string) *probe {
	n.h.nodes[name].down = true
	return n.waits(SilenceLimit + Beat)
}

// is checks the node's role, and the holder and the epoch that it knows.
func (n *probe) is(r role, epoch uint64, holder string) *probe {
	n.h.t.Helper()
	const format = "%s, with the holder %q in epoch %d"
	got := fmt.Sprintf(format, roleNames[n.p.role], n.p.holder.Name, n.p.epoch)
	expect(n.h.t, n.name, got, fmt.Sprintf(format, roleNames[r], holder, epoch))
	return n
}

// sends checks all messages of the last action.
func (n *probe) sends(want string) *probe {
	n.h.t.Helper()
	expect(n.h.t, "messages of "+n.name, strings.Join(n.sent, ", "), want)
	return n
}

func (n *probe) decides(want bool) *probe {
	n.h.t.Helper()
	expect(n.h.t, n.name+" decides", n.p.Decides(n.h.now), want)
	return n
}

func (n *probe) forwardsTo(name string) {
	n.h.t.Helper()
	expect(n.h.t, "call", n.h.route(n.name, &Call{}), Route{Action: Forward, To: id(name)})
}

func (n *probe) isIdle(want bool) *probe {
	n.h.t.Helper()
	expect(n.h.t, n.name+" is idle", n.p.IdleUntil() > n.h.now, want)
	return n
}
