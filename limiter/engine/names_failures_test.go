package engine_test

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"weir/internal/storage/backupfile"
	"weir/limiter"
	"weir/ring"
	"weir/shard"
	"weir/tests/kit/effort"
	"weir/tests/kit/limitertest"
)

// withReplicas is withCrowd for nodes that outlive a failure.
func withReplicas(t *testing.T, test func(*testing.T, *crowd)) {
	synctest.Test(t, func(t *testing.T) {
		c := &crowd{Nodes: limitertest.StartNodes(t, limitertest.Config{
			Policy: limitertest.Parse(t, limitertest.Plans), Replicas: 1, Room: func() *shard.Room { return shard.NewRoom(200) },
		})}
		c.tidyAfter(0)
		c.tidyAfter(10 * time.Second)
		test(t, c)
	})
}

// run lets time pass, while each node tidies its names as often as a real one.
func (c *crowd) run(d time.Duration) {
	for range d / (2 * time.Second) {
		time.Sleep(2 * time.Second)
		var nodes sync.WaitGroup
		for _, l := range c.Limiters {
			nodes.Go(func() { l.Engine().TidyNames(c.T.Context()) })
		}
		nodes.Wait()
	}
}

// flood is invent in steps, between which the nodes learn the names.
func (c *crowd) flood(strangers int) {
	for range strangers / 10 {
		c.invent(10)
	}
}

// use has an organisation use units through one node.
func (c *crowd) use(node int, bucket, org string, units int) limiter.Decision {
	return limitertest.DecideText(c.T, c.Limiters[node], fmt.Sprintf(`"buckets":[%q],"params":{"org":%q},"cost":%d`, bucket, org, units))
}

// list returns the units of each organisation that has any, and whether the node knows of nothing that the list lacks.
func (c *crowd) list(node int) (used map[string]int64, complete bool) {
	l := c.Limiters[node]
	list, err := l.Usage(c.T.Context(), limiter.UsageQuery{})
	same(c.T, "the error of the list", err, nil)
	used = make(map[string]int64)
	for i := range list.Len() {
		if u, _ := list.At(i); u.Used > 0 {
			used[u.Key["org"]] = u.Used
		}
	}
	doubts := list.Unread + list.Waiting + len(l.UsageGaps(false))
	for _, s := range c.Clusters[node].StatusOfAll(c.T.Context()) {
		doubts += s.Loss.Partitions
	}
	return used, doubts == 0 && !l.NamesAreFull()
}

// summary returns the number of customers in the list of the first node, their units, and whether it is complete.
func (c *crowd) summary() string {
	used, complete := c.list(0)
	var sum int64
	for _, units := range used {
		sum += units
	}
	return fmt.Sprint(len(used), sum, complete)
}

func TestWaitingNamesOutlastASplit(t *testing.T) {
	withReplicas(t, func(t *testing.T, c *crowd) {
		c.flood(250)
		same(t, "the purge", c.purge(), 200)
		c.run(2 * time.Second)
		for i := range 30 {
			c.use(2, "monthly", fmt.Sprint("customer", i), 7)
		}
		time.Sleep(200 * time.Millisecond)
		c.CutOff("c")
		c.run(10 * time.Second)
		c.Reconnect("c")
		c.run(4 * time.Second)
		same(t, "the list", c.summary(), "30 210 true")
	})
}

func TestRefundedStrangersLeaveNoGapWhileAMemberIsDead(t *testing.T) {
	withReplicas(t, func(t *testing.T, c *crowd) {
		c.CutOff("c")
		c.Limiters = c.Limiters[:2]
		c.run(2 * time.Second)
		c.flood(250)
		c.use(0, "monthly", "acme", 7)
		c.run(40 * time.Second)
		same(t, "gaps", c.gaps(), "[] []")
		same(t, "the purge", c.purge(), 200)
		c.run(2 * time.Second)
		same(t, "the list", c.summary(), "1 7 true")
	})
}

func TestRefundedStrangersLeaveNoGapInARollingRestart(t *testing.T) {
	withReplicas(t, func(t *testing.T, c *crowd) {
		for i, name := range []string{"a", "b", "c"} {
			c.SetState(name, ring.Leaving)
			c.flood(220)
			c.use(i, "monthly", name, 7)
			c.Limiters[i].Engine().SettleNames(t.Context())
			c.SetState(name, ring.Active)
			c.run(2 * time.Second)
		}
		c.run(14 * time.Second)
		same(t, "the list", c.summary(), "3 21 true")
	})
}

func TestNoNameIsRemovedDuringARestore(t *testing.T) {
	withReplicas(t, func(t *testing.T, c *crowd) {
		var file bytes.Buffer
		_, err := c.Clusters[0].Backups().Write(t.Context(), &file, backupfile.Source{Incomplete: func() []string { return nil }})
		same(t, "the backup", err, nil)
		checked, err := c.Clusters[0].Backups().Restore(t.Context(), bytes.NewReader(file.Bytes()), backupfile.Target{})
		same(t, "its check", err, nil)
		c.invent(200)

		resume := make(stall)
		var restoring sync.WaitGroup
		restoring.Go(func() {
			_, err := c.Clusters[0].Backups().Restore(t.Context(), &file, backupfile.Target{Confirm: checked.ID, Progress: resume})
			same(t, "the restore", err, nil)
		})
		time.Sleep(time.Second)
		c.tidyAfter(0)
		same(t, "names after a sweep", c.names().Records, 200)
		same(t, "a purge", c.purge(), 0)
		_, why := c.Next().Engine().PurgeNames(t.Context(), true)
		same(t, "its reason", why, "a restore is running, and its counts arrive after their names; try again when it has ended")
		close(resume)
		restoring.Wait()
		same(t, "a purge afterwards", c.purge(), 200)
	})
}

// stall holds a restore up until it is closed.
type stall chan struct{}

func (s stall) Advance() { <-s }

// fill has strangers spend in a bucket, slowly enough that nodes can drop counts in between.
func (c *crowd) fill(bucket string, strangers int) {
	for range strangers {
		c.invented++
		c.use(c.invented%len(c.Limiters), bucket, fmt.Sprint(c.invented), 1)
		time.Sleep(20 * time.Millisecond)
	}
}

func (c *crowd) turnedAway() (sum int64) {
	for _, node := range c.Clusters {
		admitted, _ := node.Room().TurnedAway()
		sum += admitted
	}
	return sum
}

func TestDroppedCountsOfCustomersLeaveAGap(t *testing.T) {
	withReplicas(t, func(t *testing.T, c *crowd) {
		c.fill("monthly", 170)
		same(t, "uncounted takes", c.turnedAway(), 0)
		used, complete := c.list(0)
		same(t, "some are dropped, and the list is complete", fmt.Sprint(len(used) < 170, complete), "true false")
		c.On("02-10")
		same(t, "in the next period", c.gaps(), "[] [monthly]")
		same(t, "dismissed", fmt.Sprint(c.Next().DismissUsageGaps(t.Context())), "1 <nil>")
		same(t, "afterwards", c.gaps(), "[] []")
	})
}

func TestPurgeLeavesAGapOnlyIfItDropsAReportedCount(t *testing.T) {
	for _, test := range []struct {
		name      string
		strangers int   // that fill the names
		asked     []int // the nodes that a late customer asks
		want      string
	}{
		{"no late customer", 0, nil, "1 7 true"},
		{"its name is recorded", 0, []int{0}, "1 7 false"},
		{"its name waits at a", 220, []int{0}, "1 7 false"},
		{"its name waits at b", 220, []int{1}, "1 7 false"},
	} {
		t.Run(test.name, func(t *testing.T) {
			withReplicas(t, func(t *testing.T, c *crowd) {
				c.use(0, "monthly", "early", 7)
				c.flood(test.strangers)
				time.Sleep(10 * time.Second) // the tables drop the empty counts
				c.fill("daily", 130)
				c.use(0, "monthly", "refunded", 1)
				c.Ask("monthly", "refunded", `"action":"refund","cost":1`)
				for _, node := range test.asked {
					c.use(node, "monthly", "late", 5)
				}
				c.Clusters[0].Purge(t.Context(), 0, false)
				c.purge()
				c.run(2 * time.Second)
				same(t, "uncounted takes", c.turnedAway(), 0)
				same(t, "the list", c.summary(), test.want)
			})
		})
	}
}

func TestUnitsThatAFullNodeDoesNotCountLeaveAGap(t *testing.T) {
	const rules = `
version: 1
buckets:
  monthly: {limit: 9, period: month, key: [account], counts: cost, report: true}
  plain: {limit: 9, period: month, key: [account]}
`
	for _, test := range []struct{ onFull, fields, want string }{
		{"admit", `"buckets":["monthly"]`, "[monthly] []"},
		{"admit", `"buckets":["monthly"],"action":"charge","cost":3`, "[monthly] []"},
		{"admit", `"buckets":["monthly"],"action":"peek"`, "[] []"},
		{"admit", `"buckets":["monthly"],"cost":0`, "[] []"},
		{"admit", `"buckets":["monthly"],"cost":10`, "[] []"},
		{"admit", `"buckets":["plain"]`, "[] []"},
		{"refuse", `"buckets":["monthly"]`, "[] []"},
		{"refuse", `"buckets":["monthly"],"action":"charge","cost":3`, "[monthly] []"},
	} {
		synctest.Test(t, func(t *testing.T) {
			c := &crowd{Nodes: limitertest.StartNodes(t, limitertest.Config{
				Policy: limitertest.Parse(t, rules+"on_full: "+test.onFull), Names: []string{"a"},
				Room: func() *shard.Room { return shard.NewRoom(16) },
			})}
			for account := range 16 {
				c.Ask("plain", "", fmt.Sprintf(`"caller":{"account":"other%d"}`, account))
			}
			limitertest.DecideText(t, c.Next(), test.fields)
			time.Sleep(200 * time.Millisecond)
			same(t, test.onFull+" "+test.fields, c.gaps(), test.want)
		})
	}
}

// Customers, strangers, purges and failures come in random order. Unless a member has failed, a list that is called
// complete must have every customer that was served, with at least its units.
func TestCompleteListHasEveryCustomer(t *testing.T) {
	effort.Long(t)
	complete := 0
	for seed := range uint64(effort.Size(2, 200)) {
		withReplicas(t, func(t *testing.T, c *crowd) {
			s := &mishaps{crowd: c, random: rand.New(rand.NewPCG(seed, 0)), served: make(map[string]int64)}
			for range 6 {
				s.play(seed)
				if s.check(seed) {
					complete++
				}
			}
		})
	}
	same(t, "some lists were complete", complete > 0, true)
}

// mishaps is a random schedule.
type mishaps struct {
	*crowd
	random *rand.Rand
	served map[string]int64 // units by organisation
	steps  []string
}

// play takes some steps before, during and after one failure.
func (s *mishaps) play(seed uint64) {
	s.step()
	s.serve()
	time.Sleep(200 * time.Millisecond)
	node := s.random.IntN(len(s.Limiters))
	name := s.Clusters[node].Self()
	switch s.random.IntN(4) {
	case 0:
		s.steps = append(s.steps, "restart "+name)
		s.SetState(name, ring.Leaving)
		s.step()
		s.checkAt(s.random.IntN(len(s.Limiters)), seed)
		s.Limiters[node].Engine().SettleNames(s.T.Context())
		s.SetState(name, ring.Active)
	case 1:
		s.steps = append(s.steps, "cut "+name+" off, unnoticed by gossip")
		s.serve()
		s.Network.Isolate(name)
		s.serve()
		for asked := range s.Limiters {
			s.checkAt(asked, seed)
		}
		s.Network.Reconnect(name)
	default:
		s.steps = append(s.steps, "cut "+name+" off")
		s.CutOff(name)
		s.run(time.Duration(2+s.random.IntN(8)) * time.Second)
		s.step()
		s.Reconnect(name)
	}
	s.run(time.Duration(4+s.random.IntN(12)) * time.Second)
}

func (s *mishaps) step() {
	kind := []string{"customers", "refunded strangers", "refunded strangers and a purge", "a flood and a purge"}[s.random.IntN(4)]
	s.steps = append(s.steps, kind)
	switch kind {
	case "customers":
		s.serve()
	case "refunded strangers":
		s.flood(220)
	case "refunded strangers and a purge":
		s.flood(220)
		s.purge()
	default:
		s.fill("daily", 90)
		s.serve()
		s.Clusters[0].Purge(s.T.Context(), 0, false)
		s.purge()
	}
}

// serve lets a few new customers use units through one node.
func (s *mishaps) serve() {
	node := s.random.IntN(len(s.Limiters))
	for range 1 + s.random.IntN(4) {
		org := fmt.Sprint("customer", len(s.served))
		if d := s.use(node, "monthly", org, 7); d.Allowed() {
			s.served[org] = 7
		}
	}
}

// check reports whether the list is called complete. An operator dismisses a gap, and with it the customers that it covers.
func (s *mishaps) check(seed uint64) bool {
	node := s.random.IntN(len(s.Limiters))
	used, complete := s.checkAt(node, seed)
	if slices.Contains(s.Limiters[node].UsageGaps(false), "monthly") {
		for org := range s.served {
			s.served[org] = used[org]
		}
	}
	_, err := s.Limiters[node].DismissUsageGaps(s.T.Context())
	same(s.T, "the dismissal", err, nil)
	return complete
}

// checkAt returns the list of a node, which must have all units if it is called complete.
func (s *mishaps) checkAt(node int, seed uint64) (used map[string]int64, complete bool) {
	used, complete = s.list(node)
	for org, units := range s.served {
		if complete && used[org] < units {
			s.T.Errorf("seed %d: a complete list has %d of the %d units of %s, after %q", seed, used[org], units, org, s.steps)
		}
	}
	return used, complete
}
