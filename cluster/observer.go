package cluster

import (
	"log/slog"
	"time"

	"weir/cluster/internal/holder"
	"weir/ring"
)

// condition is how a member seems to this node.
type condition uint8

const (
	answering      condition = iota // answering means that nothing is wrong with the member.
	failed                          // failed means that the member has died, or is cut off.
	gossipFails                     // gossipFails means that calls reach the member, but gossip does not.
	slow                            // slow means that the member's answers come too late for calls.
	callsFail                       // callsFail means that gossip reaches the member, but calls fail.
	callsOut                        // callsOut means that the member's calls arrive here, but none reaches it.
	suspectsItself                  // suspectsItself applies only to this node. Most others seem slow, so it may be the slow one.
)

// trouble is a class of conditions. The log names a member once for each trouble, even if its condition changes within that
// class.
type trouble uint8

const (
	none    trouble = iota
	absent          // absent means that the cluster goes on without the member.
	present         // present means that the member takes part, but badly.
	closed          // closed means that the member cannot be called.
	troubles
)

// stages has the trouble that each condition means, and how long it must last before the log names the member. Shorter troubles
// end by themselves, or gossip soon reports a failure.
var stages = [...]struct {
	trouble
	patience time.Duration
}{
	answering:      {none, 0},
	failed:         {absent, 0},
	gossipFails:    {absent, patience},
	slow:           {present, 3 * time.Second}, // The backlog after a pause takes one second.
	callsFail:      {present, patience},
	callsOut:       {closed, 0},
	suspectsItself: {present, patience},
}

const (
	patience = 15 * time.Second // patience is the longest time that a condition must last before the log names the member.

	// rollOut is how long policies may differ before the log warns. Kubernetes takes up to a minute to deliver a new file.
	rollOut = 2 * time.Minute

	// reportAgain is the least time between two warnings of the same kind about one member. The logger may drop a line that
	// repeats within a minute, and the last line in the log must be true.
	reportAgain = 65 * time.Second
)

// observer logs what becomes of the members, once for each event. Only the goroutine that ticks
// the partitions uses it.
type observer struct {
	log *slog.Logger
	// replicas is the number of replicas of each partition. With 0, the log says that the counts of a failed member are lost.
	replicas int
	// members has, by name, what the observer has last seen and logged of each member, so that it logs only changes.
	members map[string]*observed
}

// observed is a member as the observer knows it. Its times are on the steady clock. A trouble is a class of problems: the member
// is absent, takes part badly, or cannot be called.
type observed struct {
	// Member is the member as the last view showed it. Another boot number in the next view reveals a restart.
	ring.Member
	// active is true once the observer has seen the member active. The log announces that only once, and words the failure of a
	// member that was still starting differently.
	active bool
	// trouble is the member's present trouble, or none.
	trouble trouble
	// since is when that trouble began. Most troubles are logged only after they have lasted for some seconds.
	since int64
	// logged is the trouble that the last log line about the member named. The next line waits for another trouble, or for none.
	logged trouble
	// loggedAt has the time at which each trouble was last logged, or 0 if it never was. It keeps a warning from being repeated
	// within reportAgain.
	loggedAt [troubles]int64
	// differs is when the member's policy began to differ from this node's. It is 0 if they are the same or the member is not
	// active, and -1 once the difference is logged. A difference is logged once it has lasted for rollOut.
	differs int64
}

// become notes the member's present condition, and reports whether to log it now.
func (o *observed) become(now int64, to condition) bool {
	next := stages[to]
	if next.trouble != o.trouble {
		o.trouble, o.since = next.trouble, now
	}
	at := o.loggedAt[next.trouble]
	again := to != answering && at != 0 && now-at < int64(reportAgain)
	if next.trouble == o.logged || again || now-o.since < int64(next.patience) {
		return false
	}
	o.logged, o.loggedAt[next.trouble] = next.trouble, now
	return true
}

// observe logs the changes since the last beat.
func (c *Cluster) observe(now int64) {
	members := c.members.Load()
	self := answering
	if c.peers.SuspectsItself() {
		self = suspectsItself
	}
	own, _ := members.view.Member(c.self.Name)
	c.oneWay.review(now, own, members)
	// If no peer can call this node, it can judge neither its own load nor the others. The node logs that fault elsewhere.
	unreached := c.oneWay.isolation() == uncalled
	for _, m := range members.view.Members() {
		o := c.observer.members[m.Name]
		if o == nil {
			o = &observed{Member: m}
			c.observer.members[m.Name] = o
		}
		if unreached {
			o.since = now // No trouble lasts long enough to be logged.
		}
		if m.Name == c.self.Name {
			c.observer.self(now, o, self)
			continue
		}
		c.observer.state(o, m)
		c.observer.policy(now, o, own.Policy)
		if unreached {
			continue
		}
		if m.State == ring.Failed || m.State == ring.Active && self != suspectsItself {
			c.observer.condition(now, o, c.contact(now, m, members.byName[m.Name]))
		}
	}
	c.observer.departures(members.view)
	c.logTakeovers(now, members.view)
}

// contact is how this node reaches another member. The observer chooses its log line about the member by it.
type contact struct {
	// Health says for how long the member has been silent, and how late it answers heartbeats.
	holder.Health
	failed bool  // failed is true if gossip reports the member as failed.
	oneWay bool  // oneWay is true if the member's calls arrive here, but this node cannot call it.
	err    error // err is the error of the latest failed call to the member. It is nil again once a comparison of clocks succeeds.
}

func (c *Cluster) contact(now int64, m ring.Member, p *peer) contact {
	to := contact{Health: c.peers.Health(now, p.node), failed: m.State == ring.Failed}
	to.oneWay = c.oneWay.toPeers[p.node].isClosed()
	if to.failed {
		p.failure.Store(nil) // An old error must not count when the member is back.
	}
	if err := p.failure.Load(); err != nil {
		to.err = *err
	}
	return to
}

func (c *contact) condition() condition {
	silent := c.Silence >= holder.SilenceLimit
	switch {
	case c.oneWay:
		return callsOut
	case c.failed && silent:
		return failed
	case c.failed:
		return gossipFails
	case c.Delay > 0:
		return slow
	case silent || c.Unanswered >= time.Second || c.err != nil:
		return callsFail
	}
	return answering
}

// self logs when this node begins or ceases to suspect that it is slow itself.
func (w *observer) self(now int64, o *observed, to condition) {
	if !o.become(now, to) {
		return
	}
	if to == suspectsItself {
		w.log.Warn("this node is slow, or most others are; look at the load of this machine and its network", "node", o.Name)
	} else {
		w.log.Info("this node answers in time again", "node", o.Name)
	}
}

// state logs that a member is active for the first time, or that it has restarted so quickly that no View has shown it as failed.
func (w *observer) state(o *observed, m ring.Member) {
	if o.Boot != m.Boot && o.State == ring.Active {
		w.log.Warn("a node died and started again; look for the reason in its log", "node", m.Name)
	}
	o.Member = m
	if m.State == ring.Active && !o.active {
		o.active = true
		if o.logged == none {
			w.log.Info("a node is active", "node", m.Name, "address", m.Gossip, "version", m.Version)
		}
	}
}

// policy warns of a member whose policy has differed from this node's for rollOut. Each node decides by its own policy, so a
// caller's limits then depend on the node that it asks.
func (w *observer) policy(now int64, o *observed, own string) {
	switch {
	case o.State != ring.Active || o.Policy == own:
		o.differs = 0
	case o.differs == 0:
		o.differs = now
	case o.differs > 0 && now-o.differs >= int64(rollOut):
		w.log.Warn("a node has another policy than this one, so limits depend on the node; give all nodes the same file", "node", o.Name, "policy", o.Policy, "own", own)
		o.differs = -1
	}
}

// condition logs how a member answers, if that has changed.
func (w *observer) condition(now int64, o *observed, c contact) {
	to, since := c.condition(), o.loggedAt[o.logged]
	if !o.become(now, to) {
		return
	}
	switch to {
	case answering:
		w.log.Info("a node answers again", "node", o.Name, "after", seconds(now-since))
	case failed:
		switch {
		case !o.active:
			w.log.Warn("a node that was starting does not answer; look at the load of its machine, and at its log", "node", o.Name)
		case w.replicas == 0:
			w.log.Error("a node does not answer, and its counts are lost, because --replicas is 0; restart it or replace it", "node", o.Name, "silent_for", seconds(int64(c.Unheard)))
		default:
			w.log.Warn("a node does not answer, so its replicas decide; restart it or replace it", "node", o.Name, "silent_for", seconds(int64(c.Unheard)))
		}
	case slow:
		w.log.Warn("a node answers too slowly, so calls wait or its replicas decide; look at its load, its CPU limit and its network",
			"node", o.Name, "delay", c.Delay.Round(time.Millisecond).String())
	case callsFail:
		w.log.Warn("calls to a node fail, though gossip reaches it; look at the error, its load and its --rpc port, and at the MTU", "node", o.Name, "error", c.err)
	case callsOut:
		w.log.Warn("a node calls out, but this one cannot reach it; open its ports, or restart it with the right --advertise",
			"node", o.Name, "gossip", o.Gossip, "rpc", o.RPC)
	case gossipFails:
		w.log.Warn("a node answers calls but no gossip, so it counts as failed; look at the CPU load of both nodes, and if that is low, open its --gossip port for TCP and UDP", "node", o.Name)
	}
}

// seconds formats nanoseconds for the log, in whole seconds, or in tenths below ten seconds.
func seconds(ns int64) string {
	unit := time.Second
	if ns < int64(10*time.Second) {
		unit /= 10
	}
	return time.Duration(ns).Round(unit).String()
}

// departures logs which members the View does not show any more.
func (w *observer) departures(view *ring.View) {
	for name, o := range w.members {
		if _, stays := view.Member(name); stays {
			continue
		}
		delete(w.members, name)
		if o.State != ring.Failed { // A failed member has not left, but was forgotten.
			w.log.Info("a node has left", "node", name)
		}
	}
}
