package cluster

import (
	"fmt"
	"testing/synctest"

	"weir/leaky"
)

// churnTotal sums up the rounds of one kind of change.
type churnTotal struct {
	rounds                     int
	calls, degraded, undecided int
	allowed, excused, missing  int // units
}

func (t churnTake) String() string {
	const clock = "04:05.000"
	return fmt.Sprintf("partition %d through %s, %s to %s", t.partition, t.node, t.from.Format(clock), t.to.Format(clock))
}

// audit compares the results of the round with its excuses, and with the holders' counts.
func (c *churn) audit(kind string) {
	synctest.Wait()
	c.auditEarlier()
	total := c.totals[kind]
	total.rounds++
	var calls []churnTake
	var singles [][]leaky.Check
	for count, takes := range c.takes {
		c.auditCount(count, takes, &total)
		if count.Fingerprint == c.round {
			c.earlier[count] = c.counted(count)
			calls = append(calls, takes...)
		} else {
			singles = append(singles, []leaky.Check{count})
		}
	}
	c.auditAnswers(calls, &total)
	c.totals[kind] = total
	c.nodes[0].Decide(c.t.Context(), singles, atHolder(leaky.Reset)) // frees their memory
}

// counted returns the units in the holder's table.
func (c *churn) counted(count leaky.Check) int {
	for _, n := range c.nodes {
		if p := &n.partitions[count.Partition]; p.status(n.now()).Holds {
			return int(churnLimit - c.rule.Peek(p.Table().Get(count.Fingerprint), n.clock(), 0).Remaining)
		}
	}
	c.t.Fatalf("partition %d has no holder", count.Partition)
	return 0
}

// auditEarlier checks that the change has not touched the counts of the three rounds before it.
func (c *churn) auditEarlier() {
	for count, want := range c.earlier {
		if got := c.counted(count); got != want {
			c.t.Errorf("an earlier count of partition %d has changed from %d to %d", count.Partition, want, got)
		}
		if count.Fingerprint+3 <= c.round {
			delete(c.earlier, count)
		}
	}
}

// auditCount checks the units of one count. No count exceeds the limit, so units beyond it are missing, too.
func (c *churn) auditCount(count leaky.Check, takes []churnTake, total *churnTotal) {
	var allowed, lost, apart, most int
	for _, t := range takes {
		most += t.mostUnits()
		if !t.allowed {
			continue
		}
		allowed++
		switch {
		case c.excuses.lost.have(t):
			lost++
		case c.excuses.apart.have(t):
			apart++
		}
	}
	excused := lost + min(apart, allowed/2) // the higher of two counts has at least half of the units
	least := allowed - excused
	counted := c.counted(count)
	if counted < least || counted > most {
		c.t.Errorf("%d units were allowed and %d count; want %d to %d. The first take: %s", allowed, counted, least, most, takes[0])
	}
	total.allowed += allowed
	total.excused += excused
	total.missing += max(0, allowed-counted)
}

// mostUnits returns how often the take may count.
func (t churnTake) mostUnits() int {
	switch {
	case t.degraded:
		return mostRepeats
	case t.allowed:
		return 1
	}
	return 0
}

// auditAnswers checks that calls were degraded or undecided only with an excuse.
func (c *churn) auditAnswers(calls []churnTake, total *churnTotal) {
	var healing []churnTake
	for _, t := range calls {
		total.calls++
		switch {
		case t.abandoned:
		case t.undecided:
			total.undecided++
			if c.excuses.undecided.have(t) {
				continue
			}
			if c.excuses.healing.have(t) {
				healing = append(healing, t)
				continue
			}
			c.t.Errorf("no holder has decided a call: %s", t)
		case t.degraded:
			total.degraded++
			if !c.excuses.degraded {
				c.t.Errorf("a call is degraded, although nothing has failed: %s", t)
			}
		}
	}
	if len(healing) > aFew {
		c.t.Errorf("no holder has decided %d calls while the split healed: %s", len(healing), healing)
	}
}
