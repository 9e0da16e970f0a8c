package holder

import (
	"flag"
	"slices"
	"time"

	"weir/internal/storage/roster"
	"weir/leaky"
	"weir/tests/kit/effort"
	"weir/tests/kit/leakytest"
)

var ledgers = flag.Int("ledgers", effort.Rounds(25), "random schedules to compare with a ledger")

// Each partition has quotas of every kind that counts, which are used all the time. They begin nearly empty, so a
// refund often finds fewer units than were reserved. It also has counts of every kind that are filled at the
// start, and then reset or refunded once. Those that count get further takes before and after. The last ones are penalized at the
// start, and half of those are reset.
const (
	quotas       = 24
	correcteds   = 24
	penalized    = 6
	allCounts    = quotas + correcteds + penalized
	openingUnits = 10  // units of each quota at the start
	filled       = 100 // units of the other counts
)

var (
	countingKinds  = kindsThatCount()
	correctedKinds = append([]leaky.Kind{leaky.Meter, leaky.Quota, leaky.Lockout}, countingKinds...)
)

func kindsThatCount() (found []leaky.Kind) {
	for _, kind := range leakytest.AllKinds() {
		if kind.Counts {
			found = append(found, kind.Kind)
		}
	}
	return found
}

// operation is a call of a client.
type operation struct {
	action leaky.Action
	key    key
	cost   int64
	then   func() // runs when a node has first applied it
}

// entry is a line of the ledger: what a node has answered.
type entry struct {
	key      key
	units    int64
	node     *node
	at       int64
	resets   bool
	unaware  bool // its node has been replaced as the holder, but has no sign of that yet
	unshared bool // it corrects a count that drains, which another node has from an unfinished copy
	degraded bool // it was decided alone, or refunds a lost count that drains
}

type crash struct {
	node  *node
	at    int64
	spare bool // no other node crashes with it, and one is left

	leftOver [partitions]bool // a former replica still had its copy
}

// ledger is the books that a client could keep.
type ledger struct {
	w            *world
	operations   []operation // the fingerprint of a call is an index into these
	entries      []entry
	times        map[key]int // how often a node has applied each call
	crashes      []crash
	apart        []pause // times in which nodes were paused or cut off
	disturbances []int64 // times at which a change began or ended
	disks        map[string]*disk
	old          map[string]disk // an earlier state of each
	stale        map[string]bool // the node gets that state when it starts again
	quiet        bool

	hasOldCopy [partitions]bool // a node's disk had a copy, although the node had ended as neither holder nor replica
	reopened   [partitions]bool // a node has opened it again, without its holder and replica

	wasApart           bool     // nodes have missed messages of others
	gone               []string // members that were replaced or renamed
	stoppedWithoutGone bool     // since then, all nodes that knew of one may have stopped
}

func kindOf(k key) leaky.Kind {
	if k.fingerprint > quotas {
		return correctedKinds[int(k.fingerprint)%len(correctedKinds)]
	}
	return countingKinds[int(k.fingerprint)%len(countingKinds)]
}

func isPenalized(k key) bool { return k.fingerprint > quotas+correcteds }

func (l *ledger) check(k key, cost int64) *leaky.Check {
	if isPenalized(k) {
		rule, _ := leaky.NewRule([]leaky.Kind{leaky.Bucket, leaky.Fixed, leaky.Rolling}[k.fingerprint%3], 1, time.Second)
		penalty := &leaky.Penalty{Fingerprint: k.fingerprint + 1000, For: []time.Duration{window, window}}
		return &leaky.Check{Partition: k.partition, Fingerprint: k.fingerprint, Rule: rule, Cost: cost, Penalty: penalty}
	}
	kind, limit := kindOf(k), int64(filled)
	if kind.Traits().Counts {
		limit = leaky.MaxPeriodLimit
	}
	rule, err := leaky.NewRule(kind, limit, window)
	if err != nil {
		panic(err)
	}
	return &leaky.Check{Partition: k.partition, Fingerprint: k.fingerprint, Rule: rule, Cost: cost}
}

// used returns the units of a count at a node. A penalty is like a full count.
func (l *ledger) used(p *Partition, k key) int64 {
	c := l.check(k, 0)
	res := p.Apply(leaky.Peek, c, l.w.now)
	switch {
	case !isPenalized(k):
		return c.Rule.Used(res)
	case res.Allowed:
		return 0
	}
	return filled
}

// decide applies a call at the holder.
func (l *ledger) decide(v *visit) {
	op, at := l.operations[v.key.fingerprint], l.w.now
	if l.times[v.key]++; l.times[v.key] > 1 && op.action == leaky.Refund { // package cluster repeats none
		v.reply(outcome{decided: true})
		return
	}
	c, before := l.check(op.key, op.cost), l.used(v.p, op.key)
	e := entry{key: op.key, units: -op.cost, node: v.n, at: at}
	e.unaware = !v.p.disturbed() && slices.ContainsFunc(l.w.nodes, func(n *node) bool {
		return n != v.n && n.up && n.parts[op.key.partition].role == roleHolder
	})
	v.p.Apply(op.action, c, at)
	drains := !c.Rule.Traits().Counts || isPenalized(op.key)
	switch op.action {
	case leaky.Take:
		e.units = op.cost
	case leaky.Refund:
		e.degraded = drains && v.p.lineage.Lost()
	case leaky.Reset:
		e.resets = !drains
	}
	if l.times[v.key] > 1 && drains {
		e.degraded = true
	}
	e.unshared = drains && e.units < 0 && l.isInUnfinishedCopy(op.key, v.n)
	l.applied(v.key)
	l.w.note("%s decides p%d key %d: %d after %d", v.n.id.Name, op.key.partition, op.key.fingerprint, e.units, before)
	l.entries = append(l.entries, e)
	v.reply(outcome{decided: true, allowed: true})
}

// applied lets the client of a call go on.
func (l *ledger) applied(call key) {
	if op := &l.operations[call.fingerprint]; op.then != nil {
		l.w.after(l.w.rand.Int64N(300*ms), op.then)
		op.then = nil
	}
}

// decideAlone applies a take that no holder has answered.
func (l *ledger) decideAlone(n *node, call key) {
	op := l.operations[call.fingerprint]
	if p := n.parts[op.key.partition]; n.up && op.action == leaky.Take && p.role != roleHolder {
		p.ApplyAlone(leaky.Take, l.check(op.key, op.cost), l.w.now)
		l.w.note("%s decides p%d key %d alone: %d", n.id.Name, op.key.partition, op.key.fingerprint, op.cost)
		l.entries = append(l.entries, entry{key: op.key, units: op.cost, node: n, at: l.w.now, degraded: true})
		l.applied(call)
	}
}

func (l *ledger) call(op operation) {
	able := slices.DeleteFunc(slices.Clone(l.w.nodes), func(n *node) bool { return !n.up || n.paused })
	if len(able) > 0 && !l.w.stop {
		l.operations = append(l.operations, op)
		l.w.call(able[l.w.rand.IntN(len(able))], key{op.key.partition, uint64(len(l.operations) - 1)})
	}
}

// fill spends the first units of all counts.
func (l *ledger) fill() {
	for _, n := range l.w.nodes {
		for _, p := range n.parts {
			for fingerprint := uint64(1); fingerprint <= allCounts && p.Decides(l.w.now); fingerprint++ {
				k, units := key{p.id, fingerprint}, int64(openingUnits)
				if fingerprint > quotas {
					units = filled
				}
				action := leaky.Take
				if isPenalized(k) {
					action = leaky.Charge
				}
				p.Apply(action, l.check(k, units), l.w.now)
				l.entries = append(l.entries, entry{key: k, units: units})
			}
		}
	}
	l.w.run(l.w.now + 2*saveEvery)
}

// clients reserve units at one node, and settle for fewer at any. Operators correct the other counts within the time span.
func (l *ledger) clients(span int64) {
	w := l.w
	var next func()
	next = func() {
		if k := (key{w.rand.Uint32N(partitions), 1 + w.rand.Uint64N(quotas)}); !l.quiet {
			settle := func() { l.call(operation{action: leaky.Refund, key: k, cost: 500 - w.rand.Int64N(20)}) }
			l.call(operation{leaky.Take, k, 500, settle})
		}
		if !w.stop {
			w.after(w.rand.Int64N(20*ms), next)
		}
	}
	next()
	for p := range uint32(partitions) {
		for i := range uint64(correcteds) {
			op := operation{action: leaky.Reset, key: key{p, quotas + 1 + i}, cost: filled}
			if i >= correcteds/2 {
				op.action, op.cost = leaky.Refund, 40
			}
			w.after(w.rand.Int64N(span), func() { l.call(op) })
			for n := 0; n < 3 && kindOf(op.key).Traits().Counts; n++ {
				w.after(w.rand.Int64N(span), func() { l.call(operation{action: leaky.Take, key: op.key, cost: 1 << n}) })
			}
		}
		for i := range uint64(penalized / 2) {
			w.after(w.rand.Int64N(span), func() { l.call(operation{action: leaky.Reset, key: key{p, allCounts - i}, cost: filled}) })
		}
	}
}

// apply makes a change happen.
func (l *ledger) apply(c change) {
	w := l.w
	end := w.now + c.long*ms
	if c.what == "replace" || c.what == "rename" { // as for a crash; only the quiet time after them is long
		end = w.now
	}
	l.disturbances = append(l.disturbances, w.now, end)
	able := w.stable()
	switch c.what {
	case "crash":
		l.kill(able, c.who, 1)
	case "crash two":
		l.kill(able, c.who, 2)
	case "crash all":
		l.kill(able, c.who, len(able))
	case "join": // a new node that meets no other cannot know that there are counts
		if len(able) > 0 && !w.split {
			w.apply(c)
		}
	case "return": // in any order
		down := slices.DeleteFunc(slices.Clone(w.nodes), func(n *node) bool { return !l.isMissing(n) })
		if len(able) == 0 { // as with a join
			down = slices.DeleteFunc(down, func(n *node) bool { return l.disks[n.id.Name].saved == 0 })
		}
		if len(down) > 0 {
			w.start(down[c.who%len(down)].id.Name)
		}
	case "replace", "rename":
		l.replace(c)
	case "pause", "split", "pair":
		l.wasApart = true
		l.apart = append(l.apart, pause{w.now, end})
		w.apply(c)
	case "restart all":
		l.restartAll()
	case "rest": // long enough for folding
		l.quiet = true
		w.after(c.long*ms, func() { l.quiet = false })
	case "restart", "leave", "stale restart":
		if len(able) < 3 {
			return
		}
		n := able[c.who%len(able)]
		l.disks[n.id.Name].writeSnapshot(n)
		l.stale[n.id.Name] = c.what == "stale restart"
		n.leave(c.what != "leave")
	default:
		w.apply(c)
	}
}

func (l *ledger) kill(able []*node, first, count int) {
	for i := range min(count, len(able)) {
		n := able[(first+i)%len(able)]
		n.crash()
		l.crashes = append(l.crashes, crash{n, l.w.now, count == 1 && len(able) > 1, l.leftOverCopies()})
	}
	for _, name := range l.gone {
		knows := func(n *node) bool { return n.up && slices.Contains(n.roster.Attendance().Met, roster.ID(name)) }
		if !slices.ContainsFunc(able, knows) {
			l.stoppedWithoutGone = true
		}
	}
}

// boot gives a node that starts its disk.
func (l *ledger) boot(n *node) {
	name := n.id.Name
	if l.disks[name] == nil {
		l.disks[name] = new(disk)
	}
	if l.stale[name] && !l.keptAnything(name) {
		*l.disks[name] = l.old[name]
	}
	delete(l.stale, name)
	n.peers.SetCountsLast(func() time.Duration { return window })
	l.startRoster(n, l.disks[name])
	l.disks[name].load(n)
	last := l.w.current(name)
	for i, p := range n.parts {
		if last != nil && last.parts[i].role < roleReplica && p.lineage.Known() {
			l.hasOldCopy[i] = true
		}
	}
}

// keptAnything reports whether the last run of a node has stopped before it could hand everything over.
func (l *ledger) keptAnything(name string) bool {
	last := l.w.current(name)
	return slices.ContainsFunc(last.parts[:], func(p *Partition) bool { return !p.Status(l.w.now).Empty })
}

// compare compares each count with the ledger. It returns how many it could compare without any tolerance.
func (l *ledger) compare() (exact, all int) {
	least, most := map[key]int64{}, map[key]int64{}
	for _, e := range l.entries {
		excused := l.excused(e)
		if e.resets {
			least[e.key] = 0
			if !excused {
				most[e.key] = 0
			}
			continue
		}
		if !excused || e.units < 0 {
			least[e.key] += e.units
		}
		if !excused || e.units > 0 {
			most[e.key] += e.units
		}
	}
	for _, n := range l.w.nodes {
		for _, p := range n.parts {
			if !n.up || !p.hasCopy() {
				continue
			}
			if p.lineage.Lost() {
				l.w.fault("%s reports that partition %d lacks counts", n.id.Name, p.id)
			}
			if l.reliesOnOldCopy(p.id) {
				continue
			}
			for fingerprint := uint64(1); fingerprint <= allCounts; fingerprint++ {
				k := key{p.id, fingerprint}
				if used := l.used(p, k); used < least[k] || used > most[k] {
					l.w.fault("%s has %d units of %s %d in partition %d; the ledger has %d to %d",
						n.id.Name, used, l.check(k, 0).Rule.Kind(), fingerprint, p.id, least[k], most[k])
				}
				if all++; least[k] == most[k] {
					exact++
				}
			}
		}
	}
	return exact, all
}
