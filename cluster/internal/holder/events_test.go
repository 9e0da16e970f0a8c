package holder

import (
	"fmt"
	"slices"
)

// stable returns the nodes to which no change happens at the moment.
func (w *world) stable() []*node {
	var out []*node
	for _, n := range w.nodes {
		if n.up && !n.leaving && !n.paused && !n.slow {
			out = append(out, n)
		}
	}
	return out
}

// apply makes a change happen.
func (w *world) apply(c change) {
	able := w.stable()
	w.note("%s", c)
	if c.what == "join" && len(w.stable()) < 8 {
		w.beginMove()
		w.start(fmt.Sprintf("n%d", len(w.nodes)))
		return
	}
	if c.what == "return" {
		for _, n := range w.nodes {
			if !n.up && w.current(n.id.Name) == n {
				w.start(n.id.Name)
				return
			}
		}
		return
	}
	if len(able) < 3 && (c.what != "pause" && c.what != "pair" || len(able) < 2) {
		return
	}
	n := able[c.who%len(able)]
	switch c.what {
	case "leave":
		n.leave(false)
	case "restart":
		n.leave(true)
	case "crash":
		n.crash()
	case "pause":
		n.pause(c.long * ms)
	case "slow":
		n.slow = true
		w.after(c.long*ms, func() { n.slow = false })
	case "split":
		w.cut(n, c.long*ms)
	case "pair":
		other := able[(c.who+1)%len(able)]
		w.apart = append(w.apart, [2]*node{n, other})
		w.after(c.long*ms, func() { w.apart = w.apart[1:] })
	}
}

// current returns the last run of that name.
func (w *world) current(name string) *node {
	var out *node
	for _, n := range w.nodes {
		if n.id.Name == name {
			out = n
		}
	}
	return out
}

// leave makes a node leave. It hands over its partitions, waits until it has no copies and until all
// others know, and stops. If again is set, it starts again.
func (n *node) leave(again bool) {
	w := n.w
	w.beginMove()
	n.leaving = true
	w.announce(n, Leaving)
	if again {
		w.returning++
	}
	crashed := func() bool {
		if !n.up && again {
			w.returning--
		}
		return !n.up
	}
	began := w.now
	var wait func()
	wait = func() {
		if crashed() {
			return
		}
		empty := true
		for _, p := range n.parts {
			empty = empty && p.role == roleNone
		}
		if !empty && w.now-began < 20_000*ms {
			w.after(20*ms, wait)
			return
		}
		if !empty {
			if w.graceful {
				w.fault("%s left at its drain timeout", n.id.Name)
			}
			w.lose(n)
		}
		w.after(400*ms, func() {
			if crashed() {
				return
			}
			if w.ledger != nil && slices.Contains(n.was[:], true) { // no other node could take these
				w.ledger.disks[n.id.Name].writeSnapshot(n)
			}
			w.announce(n, left)
			n.up = false
			w.note("%s has left", n.id.Name)
			if again {
				w.after(200*ms, func() {
					w.returning--
					if w.current(n.id.Name) == n {
						w.start(n.id.Name)
					}
				})
			}
		})
	}
	w.after(20*ms, wait)
}

func (n *node) crash() {
	w := n.w
	w.lose(n)
	n.up = false
	w.note("%s crashes", n.id.Name)
	w.after(1500*ms+w.rand.Int64N(200*ms), func() { w.announceDead(n) })
}

// announceDead spreads that a node does not answer any more.
func (w *world) announceDead(n *node) {
	if c := w.current(n.id.Name); c != n {
		return
	}
	w.version++
	item := news{n.id, Failed, w.version}
	for _, other := range w.nodes {
		if other != n && other.up {
			w.inform(other, n, item, w.gossip())
		}
	}
}

func (n *node) pause(long int64) {
	w := n.w
	w.note("%s pauses", n.id.Name)
	n.paused = true
	if long > 1600*ms {
		w.after(1500*ms, func() { w.announceDead(n) })
	}
	w.after(long, func() {
		n.paused = false
		n.resumed = w.now
		w.note("%s goes on", n.id.Name)
		held := n.held
		n.held = nil
		// Queued messages come before timers.
		for _, do := range held {
			do()
		}
		if long > 1600*ms {
			n.refute()
		}
	})
}

// refute spreads that a node lives after all. This may take up to two seconds. Meanwhile the others
// ignore the node's probes, so it believes that they are dead.
func (n *node) refute() {
	w := n.w
	lag := w.rand.Int64N(2000 * ms)
	if lag > 1000*ms {
		w.after(1000*ms, func() {
			for _, other := range w.nodes {
				if have, ok := n.known[other.id.Name]; ok && other != n && n.up && have.node == other.id && have.state <= Leaving {
					w.version++
					n.learn(news{other.id, Failed, w.version})
				}
			}
		})
	}
	w.after(lag, func() {
		for _, other := range w.nodes {
			if !other.up {
				continue
			}
			if other.leaving {
				w.announce(other, Leaving)
			} else if other == n || n.known[other.id.Name].state == Failed {
				w.announce(other, Active)
			}
		}
	})
}

// cut separates one or two nodes from the others.
func (w *world) cut(n *node, long int64) {
	if w.split {
		return
	}
	w.split, w.sides = true, w.sides+1
	n.side = 1
	if able := w.stable(); len(able) > 4 {
		able[w.rand.IntN(len(able))].side = 1
	}
	w.note("split: %v", n.id.Name)
	began := w.now
	w.after(1500*ms, func() {
		if !w.split || w.now-began < 1400*ms {
			return
		}
		for _, a := range w.nodes {
			for _, b := range w.nodes {
				if a.up && b.up && a.side != b.side {
					w.version++
					item := news{a.id, Failed, w.version}
					w.inform(b, a, item, w.gossip())
				}
			}
		}
	})
	w.after(long, func() {
		w.split = false
		w.note("healed")
		for _, a := range w.nodes {
			w.after(w.rand.Int64N(1000*ms), func() {
				if a.up && a.leaving {
					w.announce(a, Leaving)
				} else if a.up {
					w.announce(a, Active)
				}
			})
		}
	})
}
