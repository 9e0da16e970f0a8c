package holder

import (
	"fmt"
	"hash/fnv"
	"maps"
	"slices"
	"strings"

	"weir/rpc"
)

// left is the state of a member that has left.
const left = Failed + 1

// news is what gossip says about a member. The higher version is newer.
type news struct {
	node    rpc.Node
	state   State
	version int
}

// exchange gives all news to a node that has just started, because gossip repeats them for a while.
func (w *world) exchange(n *node) {
	for _, other := range w.nodes {
		if other.up && n.up && w.reach(other, n) && other != n {
			for _, name := range slices.Sorted(maps.Keys(other.known)) {
				n.deliver(func() { n.learn(other.known[name]) })
			}
			return
		}
	}
}

// announce spreads the state of a node. Each other node learns it after a while.
func (w *world) announce(n *node, s State) {
	w.version++
	item := news{n.id, s, w.version}
	if n.up {
		n.learn(item)
	}
	for _, other := range w.nodes {
		if other == n || !other.up {
			continue
		}
		w.inform(other, n, item, w.gossip())
	}
}

// gossip returns how long news take to reach one node: up to three rounds, and a tenth of a second
// in which the node waits for more news before it makes a new view.
func (w *world) gossip() int64 { return 100*ms + w.rand.Int64N(150*ms) }

// inform delivers news about a node. They do not cross a network split.
func (w *world) inform(to, about *node, item news, lag int64) {
	w.after(lag, func() {
		if w.split && to.side != about.side && item.state != Failed {
			w.after(500*ms, func() { w.inform(to, about, item, 0) })
			return
		}
		to.deliver(func() { to.learn(item) })
	})
}

// learn updates the view of a node if the news are new.
func (n *node) learn(item news) {
	if have, ok := n.known[item.node.Name]; ok && have.version >= item.version {
		return
	}
	n.known[item.node.Name] = item
	if n.started {
		n.updateView()
	}
}

// place returns the owner of a partition. That is the member with the highest hash, or sometimes the
// second, as if the load had to be balanced.
func place(partition uint32, names []string) string {
	best, second := "", ""
	var bestSum, secondSum uint64
	all := fnv.New64a()
	for _, name := range names {
		h := fnv.New64a()
		fmt.Fprintf(h, "%d/%s/%d", partition, name, len(name))
		all.Write([]byte(name))
		switch sum := h.Sum64() * 0x9e3779b97f4a7c15; {
		case best == "" || sum > bestSum:
			second, secondSum = best, bestSum
			best, bestSum = name, sum
		case second == "" || sum > secondSum:
			second, secondSum = name, sum
		}
	}
	fmt.Fprint(all, partition)
	if second != "" && all.Sum64()*0x9e3779b97f4a7c15>>61 == 0 {
		return second
	}
	return best
}

// updateView makes a Placement of the news that the node has.
func (n *node) updateView() {
	pl := &Placement{Leaving: n.leaving}
	var names []string
	ids := map[string]rpc.Node{}
	for _, item := range n.known {
		if item.state == Active {
			names = append(names, item.node.Name)
		}
		ids[item.node.Name] = item.node
		if item.state != left && item.node != n.id {
			pl.Others = append(pl.Others, Member{item.node, item.state})
		}
	}
	slices.Sort(names)
	slices.SortFunc(pl.Others, func(a, b Member) int { return strings.Compare(a.Name, b.Name) })
	for p := range uint32(partitions) {
		var owner, replica rpc.Node
		if len(names) > 0 {
			name := place(p, names)
			if slices.Contains(names, n.w.primary) {
				name = n.w.primary
			}
			owner = ids[name]
			if rest := slices.DeleteFunc(slices.Clone(names), func(s string) bool { return s == name }); len(rest) > 0 {
				replica = ids[place(p, rest)]
			}
		}
		pl.Owners, pl.Replicas = append(pl.Owners, owner), append(pl.Replicas, replica)
	}
	n.peers.SetPlacement(n.w.now, pl)
	if n.roster != nil {
		n.showRoster(pl.Others)
	}
	for _, p := range n.parts {
		n.step(func(out *Out) { p.Tick(n.w.now, out) })
	}
}
