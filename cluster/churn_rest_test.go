package cluster

import (
	"cmp"
	"fmt"
	"time"

	"weir/ring"
)

// rest waits until all partitions are at their owners, with a current replica.
func (c *churn) rest() {
	c.t.Helper()
	var clusters []*Cluster
	for _, n := range c.nodes {
		clusters = append(clusters, n.Cluster)
	}
	why := ""
	for range 600 {
		time.Sleep(50 * time.Millisecond)
		if why = c.apart(); why != "" {
			c.differed = time.Now()
		} else if why = building(clusters); why == "" {
			if why = cmp.Or(misplaced(clusters), lagging(clusters)); why == "" {
				return
			}
		}
	}
	c.t.Errorf("the cluster is not at rest after 30 s: %s", why)
}

// placed waits until no partition is moving. Unlike settle it works while callers take units.
func (w *world) placed(nodes ...*Cluster) {
	w.t.Helper()
	why := ""
	for range 200 {
		if why = building(nodes); why == "" {
			return
		}
		time.Sleep(50 * time.Millisecond)
	}
	w.t.Fatalf("not placed: %s", why)
}

// building returns which partition is moving, or "". It ignores the lag of copies, which callers
// cause all the time.
func building(nodes []*Cluster) string {
	for p := range uint32(ring.Partitions) {
		holders, copies := 0, 0
		for _, n := range nodes {
			switch s := n.partitions[p].status(n.now()); {
			case s.Moving:
				return fmt.Sprintf("partition %d is being copied by %s", p, n.self.Name)
			case s.Holds:
				holders++
			case !s.Empty:
				copies++
			}
		}
		if holders != 1 || copies != min(1, len(nodes)-1) {
			return fmt.Sprintf("partition %d has %d holders and %d copies", p, holders, copies)
		}
	}
	return ""
}

// misplaced returns which partition is not at its owner, or "". The views must agree.
func misplaced(nodes []*Cluster) string {
	for p := range uint32(ring.Partitions) {
		owner, _ := nodes[0].View().Owner(p)
		name := nodes[0].View().Members()[owner].Name
		for _, n := range nodes {
			if holds := n.partitions[p].status(n.now()).Holds; holds != (n.self.Name == name) {
				return fmt.Sprintf("partition %d of %s: held by %s: %v", p, name, n.self.Name, holds)
			}
		}
	}
	return ""
}

// lagging returns whose copies are older than usual, or "". After a cut, a replica can take
// a second to catch up.
func lagging(nodes []*Cluster) string {
	const unreplicated = 150 * time.Millisecond // a beat, and the time until a batch is acknowledged
	for _, n := range nodes {
		if lag := n.Replication().Lag; lag > unreplicated {
			return fmt.Sprintf("the replicas of %s lag by %s", n.self.Name, lag)
		}
	}
	return ""
}

// apart returns whose view differs, or "".
func (c *churn) apart() string {
	for _, n := range c.nodes {
		active := 0
		for _, m := range n.View().Members() {
			if m.State == ring.Active {
				active++
			}
		}
		if active != len(c.nodes) || n.View().Digest() != c.nodes[0].View().Digest() {
			return n.self.Name + " sees other members"
		}
	}
	return ""
}
