package holder

import (
	"time"

	"weir/leaky"
	"weir/rpc"
)

// visit is a call while one node handles it.
type visit struct {
	n     *node
	p     *Partition
	call  Call
	key   key
	reply func(outcome)
}

type outcome struct {
	decided, allowed, degraded bool
	to                         rpc.Node // the node to ask instead
}

// handle lets the node handle a call.
func (n *node) handle(k key, hop uint8, failed rpc.Node, reply func(outcome)) {
	v := &visit{n: n, p: n.parts[k.partition], key: k, reply: reply}
	v.call = Call{Hop: hop, Failed: failed, Tag: v}
	n.step(func(out *Out) {
		r := v.p.Route(n.w.now, &v.call, out)
		out.Ready = append(out.Ready, Ready{&v.call, r})
	})
}

// goOn decides the call, or sends it where its route says.
func (v *visit) goOn(r Route) {
	w := v.n.w
	switch r.Action {
	case Decide:
		if w.ledger != nil {
			w.ledger.decide(v)
			return
		}
		rule, err := leaky.NewRule(leaky.Bucket, w.limits[v.key], window)
		if err != nil {
			panic(err)
		}
		if v.p.role != roleHolder {
			w.fault("%s should decide partition %d but is not its holder", v.n.id.Name, v.p.id)
		}
		res := v.p.Apply(leaky.Take, &leaky.Check{Partition: v.key.partition, Fingerprint: v.key.fingerprint, Rule: rule, Cost: 1}, w.now)
		if res.Allowed {
			w.admit(v)
		}
		v.reply(outcome{decided: true, allowed: res.Allowed, degraded: r.Degraded})
	case Forward:
		if v.call.Hop == 0 {
			v.reply(outcome{to: r.To})
			return
		}
		pauses, sentAt := v.n.peers.CountPauses(w.now), w.now
		w.ask(v.n, r.To, v.key, v.call.Hop+1, v.call.Failed, int64(v.n.peers.RelayTimeout()), func(out outcome, ok bool) {
			if ok && out.decided {
				v.reply(out)
				return
			}
			if v.n.peers.CountPauses(w.now) != pauses { // the timeout proves nothing
				v.reply(outcome{})
				return
			}
			v.call.NoteFailure(r.To, sentAt)
			v.n.step(func(o *Out) {
				again := v.p.Route(w.now, &v.call, o)
				if again.Action == Forward && again.To == r.To && (w.now-sentAt < int64(v.n.peers.RelayTimeout()) || !v.n.peers.SuspectsItself()) {
					again = Route{Action: Fail}
				}
				o.Ready = append(o.Ready, Ready{&v.call, again})
			})
		})
	case Fail:
		v.reply(outcome{})
	}
}

// ask sends a call to another node.
func (w *world) ask(from *node, id rpc.Node, k key, hop uint8, failed rpc.Node, timeout int64, then func(outcome, bool)) {
	done := false
	finish := func(out outcome, ok bool) {
		if !done {
			done = true
			then(out, ok)
		}
	}
	to := w.find(id)
	if to == from {
		to.handle(k, hop, failed, func(out outcome) { finish(out, true) })
		return
	}
	timeout = int64(from.peers.Timeout(time.Duration(timeout)))
	w.after(timeout, func() { from.deliver(func() { finish(outcome{}, false) }) })
	if to == nil {
		return
	}
	if !from.hasRoute(id) { // as if that node did not know the holder
		from.deliver(func() { finish(outcome{}, true) })
		return
	}
	if !to.up { // connection refused
		w.after(w.delay(from, to), func() {
			from.deliver(func() {
				from.peers.NoteDisconnected(w.now, id)
				finish(outcome{}, false)
			})
		})
		return
	}
	if !w.reach(from, to) || w.loss > 0 && w.rand.Float64() < w.loss {
		return
	}
	w.after(w.delay(from, to), func() {
		if !to.up { // the connection is closed
			from.deliver(func() { finish(outcome{}, false) })
		}
		if !w.reach(from, to) {
			return
		}
		to.deliver(func() {
			to.peers.NoteAlive(w.now, from.id)
			to.handle(k, hop, failed, func(out outcome) {
				if !w.reach(to, from) {
					return
				}
				w.after(w.delay(to, from), func() {
					if w.reach(to, from) {
						from.deliver(func() {
							from.peers.NoteAlive(w.now, to.id)
							finish(out, true)
						})
					}
				})
			})
		})
	})
}

// admit counts an admitted unit. If another holder decides too, because of a failure, it may be above
// the limit.
func (w *world) admit(v *visit) {
	w.admitted[v.key]++
	if other := w.follower(v); w.oneSide && other != nil {
		w.fault("%s decides partition %d, which %s took over during its pause", v.n.id.Name, v.p.id, other.id.Name)
	}
	if w.split && v.n.side == 1 { // only the count of the other side remains
		w.allowance[v.key]++
		return
	}
	for _, n := range w.nodes {
		q := n.parts[v.key.partition]
		if n != v.n && n.up && !n.paused && q.Decides(w.now) {
			if w.oneHolder {
				w.fault("%s and %s decide partition %d", v.n.id.Name, n.id.Name, v.key.partition)
			}
			w.allowance[v.key]++
			return
		}
	}
}

// follower returns the node that took the partition over during this node's pause and still holds it.
func (w *world) follower(v *visit) *node {
	if v.n.took[v.p.id] > v.n.resumed {
		return nil // this node took it back since
	}
	for _, n := range w.nodes {
		p := n.parts[v.p.id]
		if n.up && !n.paused && p.role == roleHolder && p.epoch > v.p.epoch && n.took[v.p.id] < v.n.resumed {
			return n
		}
	}
	return nil
}

// isReady reports whether callers may use the node. They may as soon as it has held all partitions that
// its view assigns to it.
func (n *node) isReady() bool {
	if !n.ready {
		n.ready = true
		for i, p := range n.parts {
			owner, _ := n.peers.Placement().assigned(uint32(i))
			n.ready = n.ready && (owner != n.id || p.role == roleHolder)
		}
	}
	return n.ready
}

// call makes a call to a node and counts its result.
func (w *world) call(n *node, k key) {
	w.calls++
	began := w.now
	path := n.peers.Path(k.partition)
	var try func()
	end := func(out outcome) {
		took := w.now - began
		if !n.paused && n.resumed < began {
			w.slowest = max(w.slowest, took)
		}
		if !out.decided && !n.isReady() {
			w.early++
		} else if !out.decided {
			w.failed++
			w.note("call to %s for partition %d failed", n.id.Name, k.partition)
			w.checkFailedCall(n, k)
		}
		if out.degraded || !out.decided {
			w.degraded++
		}
		if !out.decided && w.ledger != nil {
			w.ledger.decideAlone(n, k)
		}
	}
	try = func() {
		w.ask(n, path.To, k, path.Hop, path.Failed, forward, func(out outcome, ok bool) {
			switch {
			case out.decided:
				end(out)
				return
			case ok && !out.to.IsZero():
				if path.Redirect(out.to) {
					try()
					return
				}
			default:
				if path.Fail() {
					try()
					return
				}
			}
			if ok && path.LastResort(n.id) {
				try()
				return
			}
			end(outcome{})
		})
	}
	try()
}

// spendIdle takes five units of a key in each partition. No one uses the key again, so the replica has
// the units before anything fails.
func (w *world) spendIdle() {
	for p := range uint32(partitions) {
		k := key{p, 3}
		w.limits[k] = 20
		for _, n := range w.nodes {
			if !n.parts[p].Decides(w.now) {
				continue
			}
			rule, err := leaky.NewRule(leaky.Bucket, w.limits[k], window)
			if err != nil {
				panic(err)
			}
			n.parts[p].Apply(leaky.Take, &leaky.Check{Partition: p, Fingerprint: k.fingerprint, Rule: rule, Cost: 5}, w.now)
			w.admitted[k] += 5
		}
	}
}

// lose allows for the units that only a stopped node knows.
func (w *world) lose(n *node) {
	for k := range w.limits {
		mine, best := w.spent(k, n.parts[k.partition].table.Get(k.fingerprint)), int64(0)
		for _, other := range w.nodes {
			if other != n && other.up && w.reach(n, other) {
				best = max(best, w.spent(k, other.parts[k.partition].table.Get(k.fingerprint)))
			}
		}
		w.allowance[k] += max(0, mine-best)
	}
}

// window is so long that nothing drains in a run.
const window = 300 * time.Hour

// spent returns how many units of a count are used.
func (w *world) spent(k key, word leaky.Word) int64 {
	interval := int64(window) / w.limits[k]
	return (max(0, int64(word)-w.now) + interval - 1) / interval
}
