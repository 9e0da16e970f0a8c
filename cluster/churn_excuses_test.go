package cluster

import (
	"slices"
	"time"
)

// The bounds of docs/failures.md. The functions below quote its headings.
const (
	unsent      = 50*time.Millisecond + hop // until a change has reached the replica
	knownDead   = 3 * time.Second           // until a side opens the partitions that it lacks
	slowProbe   = 2 * time.Second           // more for each node beyond three, if the side is a single node
	agreeing    = 5 * time.Second           // until all nodes see each other again
	merging     = 300 * time.Millisecond    // after that, until the copies have merged
	aFew        = 5                         // calls that find no holder while a split heals
	mostRepeats = 3                         // how often a degraded take may count
)

// excuses are all that a change may cost. A planned change has none.
type excuses struct {
	degraded  bool
	lost      selections // their units may be gone
	apart     selections // two nodes may have decided them, and only the higher count stays
	undecided selections
	healing   selections // a few of them may be undecided
}

type span struct{ from, to time.Time }

// around returns a span around the present.
func around(before, after time.Duration) span {
	return span{time.Now().Add(-before), time.Now().Add(after)}
}

func (s span) overlaps(other span) bool { return !s.to.Before(other.from) && !other.to.Before(s.from) }

// selection selects takes that were under way during a span.
type selection struct {
	span
	node       string            // that was asked; "": any
	partitions func(uint32) bool // nil: all
}

func (s selection) has(t churnTake) bool {
	if s.node != "" && s.node != t.node {
		return false
	}
	if s.partitions != nil && !s.partitions(t.partition) {
		return false
	}
	return s.overlaps(t.span)
}

type selections []selection

func (all *selections) add(s selection) { *all = append(*all, s) }

func (all selections) have(t churnTake) bool {
	return slices.ContainsFunc(all, func(s selection) bool { return s.has(t) })
}

// where selects partitions by the nodes that have them now.
func (c *churn) where(fits func(owner, replica string) bool) func(uint32) bool {
	v := c.nodes[0].View()
	return func(p uint32) bool {
		owner, _ := v.Owner(p)
		replica, _ := v.Replica(p)
		return fits(v.Members()[owner].Name, v.Members()[replica].Name)
	}
}

// unsentBy selects the takes of a holder that its replicas may lack.
func (c *churn) unsentBy(name string) selection {
	return selection{span: around(unsent, 0), partitions: c.where(func(owner, _ string) bool { return owner == name })}
}

// "A node is killed": it loses what it allowed in its last 50 ms. The test cuts its connections before it stops the node, so
// in that instant the node can also allow a call as a replica.
func (c *churn) excuseKill(name string) {
	c.excuses.degraded = true
	c.excuses.lost.add(c.unsentBy(name))
	c.excuses.lost.add(selection{span: around(0, 0), node: name})
}

// "A node hangs": that costs as much as a kill, but the node brings its counts back. The calls that it has already got
// are on their own side of a split.
func (c *churn) excuseSilence(name string) {
	c.excuses.degraded = true
	c.excuses.apart.add(c.unsentBy(name))
	c.excuses.apart.add(selection{span: around(0, 0), node: name})
}

// "The network splits": the lone node counts by itself. For the partitions that it lacks, "a holder and its replica
// are lost". After three seconds its replicas are out of date, so it lacks those too.
func (c *churn) excuseSplit(name string, length time.Duration) {
	lacking := c.where(func(owner, replica string) bool { return owner != name && replica != name })
	c.excuses.degraded = true
	c.excuses.apart.add(c.unsentBy(name))
	c.excuses.apart.add(selection{span: around(0, length), node: name})
	unsure := min(length, knownDead+time.Duration(len(c.nodes)-3)*slowProbe)
	c.excuses.undecided.add(selection{span: around(0, unsure), node: name, partitions: lacking})
	if unsure > knownDead {
		copied := c.where(func(_, replica string) bool { return replica == name })
		c.excuses.undecided.add(selection{span: around(-knownDead, unsure), node: name, partitions: copied})
	}
}

// "The network splits": the sides stay apart until shortly after all nodes see each other again.
func (c *churn) excuseReunion() {
	took := max(0, c.differed.Sub(c.healed))
	c.slowest = max(c.slowest, took)
	if took > agreeing {
		c.t.Errorf("the views still differed %s after a cut had healed", took)
	}
	reunion := selection{span: span{c.healed, c.healed.Add(took + merging)}}
	c.excuses.apart.add(reunion)
	c.excuses.healing.add(reunion)
}

// "Two nodes cannot reach each other": both may decide the partitions of which one is the holder and the other the replica.
func (c *churn) excuseCut(a, b string, length time.Duration) {
	pair := []string{a, b}
	shared := c.where(func(owner, replica string) bool {
		return slices.Contains(pair, owner) && slices.Contains(pair, replica)
	})
	c.excuses.degraded = true
	c.excuses.apart.add(selection{span: around(unsent, length+merging), partitions: shared})
}
