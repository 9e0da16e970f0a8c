package cluster

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"weir/leaky"
	"weir/ring"
)

var (
	churnRounds = flag.Int("churn.rounds", 6, "changes of the membership in TestChurn")
	churnSeed   = flag.Uint64("churn.seed", 1, "seed of TestChurn; 0 picks one")
)

const (
	churnLimit = 30
	churnParts = 40
	churnMax   = 5 // members
)

// churn is a cluster whose members change all the time, with the results that its callers got.
type churn struct {
	*world
	rand  *rand.Rand
	rule  leaky.Rule
	boots map[string]uint64

	mu       sync.Mutex
	nodes    []*gossipNode // callers use these
	gone     []*gossipNode // since the last round
	round    uint64
	log      map[churnBucket][]time.Time // instants at which a unit was admitted
	exact    []leaky.Check               // buckets that got a single take, whose result was not degraded
	cut      cut
	differed time.Time     // last instant at which views differed
	slowest  time.Duration // greatest time until the views agreed after a cut
	calls    int
	failed   []failedCall
	degraded int
}

// failedCall is a call that no node has decided.
type failedCall struct {
	at   time.Time
	text string
}

type churnBucket struct {
	Partition   uint32
	Fingerprint uint64
}

// The members change at random while callers take units. No bucket may admit more than its limit
// and the documented loss of the changes. The seed determines the changes and the calls.
func TestChurn(t *testing.T) {
	seed := *churnSeed
	if seed == 0 {
		seed = rand.Uint64() >> 20
	}
	t.Logf("%d changes from seed %d", *churnRounds, seed)
	counts := map[string]int{}
	var calls, degraded, extra int
	var slowest time.Duration
	var before, after runtime.MemStats
	var goroutines [2]int
	var fullHeap uint64 // that the largest cluster would have had at the start
	virtually(t, func(t *testing.T, w *world) {
		c := &churn{
			world: w, rand: rand.New(rand.NewPCG(seed, 3)), rule: rule(t, churnLimit, leaky.MaxWindow),
			boots: map[string]uint64{}, log: map[churnBucket][]time.Time{},
		}
		for range 3 {
			c.join()
		}
		c.rest()
		for i := range *churnRounds {
			if i == min(5, *churnRounds-1) {
				runtime.GC()
				runtime.ReadMemStats(&before)
				fullHeap = before.HeapAlloc / uint64(len(c.nodes)) * churnMax
				goroutines[0] = runtime.NumGoroutine() / len(c.nodes)
			}
			what := "stalled link"
			if i%10 > 0 {
				what = c.next()
			}
			counts[what]++
			extra += c.play(what)
			if t.Failed() {
				t.Logf("in round %d: %s, of seed %d", i, what, seed)
				return
			}
		}
		runtime.GC()
		runtime.ReadMemStats(&after)
		goroutines[1] = runtime.NumGoroutine() / len(c.nodes)
		calls, degraded, slowest = c.calls, c.degraded, c.slowest
	})
	t.Logf("%v: %d calls, %d degraded, %d admitted beyond a limit", counts, calls, degraded, extra)
	t.Logf("views agree %s after a cut has healed, at the latest", slowest)
	t.Logf("heap %d kB, then %d kB; goroutines for each node %d, then %d", before.HeapAlloc>>10, after.HeapAlloc>>10, goroutines[0], goroutines[1])
	if after.HeapAlloc > 2*fullHeap+(16<<20) {
		t.Errorf("the heap grows from %d to %d bytes", before.HeapAlloc, after.HeapAlloc)
	}
	if goroutines[1] > 2*goroutines[0]+20 {
		t.Errorf("goroutines grow from %d to %d for each node", goroutines[0], goroutines[1])
	}
}

// next returns a random change that is possible now.
func (c *churn) next() string {
	for {
		what := []string{"join", "join of two", "leave", "restart", "join and leave", "crash", "crash and return", "hang", "split"}[c.rand.IntN(9)]
		switch n := len(c.nodes); {
		case what == "join of two" && n+2 > churnMax:
		case strings.HasPrefix(what, "join") && n >= churnMax, what != "join" && n < 3:
		default:
			return what
		}
	}
}

// play makes the change while callers take units, and waits until the cluster is at rest. It
// returns the number of units admitted beyond the limits.
func (c *churn) play(what string) int {
	c.mu.Lock()
	c.round++
	c.mu.Unlock()
	stop := c.callers()
	time.Sleep(200 * time.Millisecond)
	costly := c.change(what)
	c.rest()
	time.Sleep(200 * time.Millisecond)
	stop()
	for _, n := range c.gone {
		if !slices.Contains(c.nodes, n) {
			n.Cluster, n.ring = nil, nil // free the memory, because the test's cleanup still refers to n
		}
	}
	c.gone = nil
	c.rest() // meanwhile gossip may have declared a node dead that only hung
	if c.cut != (cut{}) {
		costly = append(costly, c.healing())
		if what == "hang" {
			c.excuseReunion()
		}
		c.cut = cut{}
	}
	return c.check(what, costly)
}

// cut is a time in which some nodes could not reach each other.
type cut struct {
	costs  time.Time // units admitted since then may be lost
	healed time.Time
}

// healing returns the span whose units may be lost because of the last cut. It ends when all nodes
// see each other again, and the holders that give way have sent their words. Gossip may still
// declare nodes dead for a while after the cut has healed.
func (c *churn) healing() span {
	agreed := c.cut.healed
	if c.differed.After(agreed) {
		agreed = c.differed
	}
	took := agreed.Sub(c.cut.healed)
	c.slowest = max(c.slowest, took)
	if took > agreeing {
		c.t.Errorf("the views still differed %s after a cut had healed", took)
	}
	return span{c.cut.costs.Add(-unreplicated), agreed.Add(merging)}
}

// excuseReunion forgets the calls that have failed while a node that was cut off rejoined. It may have taken partitions over
// meanwhile, and win them a moment before the others can call it again.
func (c *churn) excuseReunion() {
	c.failed = slices.DeleteFunc(c.failed, func(f failedCall) bool {
		return f.at.After(c.cut.healed) && f.at.Before(c.cut.healed.Add(agreeing))
	})
}

// span is a time in which admitted units may be lost.
type span struct{ from, to time.Time }

// since returns the span from a moment to now, extended by the unreplicated time before it, and by
// longer after it.
func since(moment time.Time, longer time.Duration) span {
	return span{moment.Add(-unreplicated), time.Now().Add(longer)}
}

const (
	unreplicated = 150 * time.Millisecond // a beat, and the time until a batch is acknowledged
	inFlight     = 10 * time.Millisecond  // until an answer has arrived and is logged
	givenUp      = 500 * time.Millisecond // until calls at an isolated node have ended; it may take over its backups for them
	agreeing     = 5 * time.Second        // until all nodes see each other again
	merging      = 300 * time.Millisecond // after that, until the words of a holder that gives way have arrived
)

// change makes the change, and returns the spans whose units may be lost.
func (c *churn) change(what string) (costly []span) {
	began := time.Now()
	pick := func() *gossipNode { return c.nodes[c.rand.IntN(len(c.nodes))] }
	switch what {
	case "join":
		c.join()
	case "join of two":
		var joining sync.WaitGroup
		for _, name := range c.free(2) {
			joining.Go(func() { c.start(name) })
		}
		joining.Wait()
	case "leave":
		c.leave(pick())
	case "restart":
		n := pick()
		c.leave(n)
		c.start(n.self.Name)
	case "join and leave":
		n := pick()
		var leaving sync.WaitGroup
		leaving.Go(func() { c.leave(n) })
		c.join()
		leaving.Wait()
	case "crash", "crash and return":
		n := pick()
		c.hide(n)
		c.crash(n)
		costly = append(costly, since(began, inFlight))
		if what == "crash" {
			time.Sleep(3 * time.Second)
		} else {
			c.start(n.self.Name)
		}
	case "hang":
		n := pick()
		c.hide(n)
		c.net.Isolate(hostOf(n.self.Name))
		costly = append(costly, since(began, givenUp))
		time.Sleep(time.Duration(c.rand.IntN(4000)) * time.Millisecond)
		c.net.Reconnect(hostOf(n.self.Name))
		c.cut = cut{costs: time.Now(), healed: time.Now()}
		c.show(n)
	case "stalled link": // all holders live, but calls time out
		a, b := hostOf(c.nodes[0].self.Name), hostOf(c.nodes[1].self.Name)
		for range 4 {
			c.net.Cut(a, b)
			time.Sleep(200 * time.Millisecond)
			c.net.Heal(a, b)
			time.Sleep(time.Second)
		}
		c.cut = cut{costs: began, healed: time.Now()}
	case "split":
		n := pick()
		for _, other := range c.nodes {
			if other != n {
				c.net.Cut(hostOf(n.self.Name), hostOf(other.self.Name))
			}
		}
		time.Sleep(time.Second + time.Duration(c.rand.IntN(5000))*time.Millisecond)
		for _, other := range c.nodes {
			if other != n {
				c.net.Heal(hostOf(n.self.Name), hostOf(other.self.Name))
			}
		}
		c.cut = cut{costs: began, healed: time.Now()}
	}
	return costly
}

func (c *churn) join() { c.start(c.free(1)[0]) }

// free returns unused names.
func (c *churn) free(count int) (names []string) {
	for i := 1; len(names) < count; i++ {
		name := fmt.Sprintf("n%d", i)
		if !slices.ContainsFunc(c.nodes, func(n *gossipNode) bool { return n.self.Name == name }) {
			names = append(names, name)
		}
	}
	return names
}

// start starts a node. Its name may have been used before.
func (c *churn) start(name string) {
	c.mu.Lock()
	c.boots[name]++
	boot := c.boots[name]
	var seeds []string
	for _, n := range c.nodes {
		seeds = append(seeds, n.self.Name)
	}
	c.mu.Unlock()
	c.show(c.world.start(name, boot, seeds...))
}

func (c *churn) show(n *gossipNode) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.nodes = append(c.nodes, n)
	slices.SortFunc(c.nodes, func(a, b *gossipNode) int { return strings.Compare(a.self.Name, b.self.Name) })
}

func (c *churn) hide(n *gossipNode) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.nodes = slices.DeleteFunc(c.nodes, func(have *gossipNode) bool { return have == n })
	c.gone = append(c.gone, n)
}

// leave stops a node in the regular way. Callers use it until it is empty.
func (c *churn) leave(n *gossipNode) {
	c.drain(n)
	c.hide(n)
	c.goodbye(n)
}

// callers starts callers that take from this round's buckets.
func (c *churn) callers() (stop func()) {
	done := make(chan struct{})
	var running sync.WaitGroup
	for i := range 2 {
		random := rand.New(rand.NewPCG(c.round, uint64(i)))
		running.Go(func() {
			for {
				select {
				case <-done:
					return
				case <-time.After(time.Duration(1+random.IntN(10)) * time.Millisecond):
					c.call(random)
				}
			}
		})
	}
	return func() {
		close(done)
		running.Wait()
	}
}

func (c *churn) call(random *rand.Rand) {
	c.mu.Lock()
	n := c.nodes[random.IntN(len(c.nodes))]
	bucket := check(uint32(random.IntN(churnParts)*ring.Partitions/churnParts), c.round, c.rule)
	c.mu.Unlock()
	began, single := time.Now(), check(bucket.Partition, random.Uint64(), c.rule)
	results := n.Decide(c.t.Context(), [][]leaky.Check{{bucket}, {single}}, take)
	out := results[0]
	c.mu.Lock()
	defer c.mu.Unlock()
	c.calls++
	if !results[1].Degraded {
		c.exact = append(c.exact, single)
	}
	switch {
	case !slices.Contains(c.nodes, n): // the node is gone, and a real caller would retry elsewhere
	case len(out.Results) == 0:
		text := fmt.Sprintf("%s, partition %d: no result after %s, at %s", n.self.Name, bucket.Partition, time.Since(began), time.Now().Format("04:05.000"))
		c.failed = append(c.failed, failedCall{time.Now(), text})
	case out.Degraded:
		c.degraded++
	}
	if len(out.Results) == 1 && out.Results[0].Allowed {
		counted := churnBucket{bucket.Partition, bucket.Fingerprint}
		c.log[counted] = append(c.log[counted], time.Now())
	}
}

// check compares the admitted units with those in the holder's table, for the buckets of this round
// and some earlier ones. Units admitted in the costly spans may be lost.
func (c *churn) check(what string, costly []span) int {
	synctest.Wait()
	c.checkOnce(what)
	extra := 0
	for bucket, times := range c.log {
		known := int64(-1)
		for _, n := range c.nodes {
			p := &n.partitions[bucket.Partition]
			if p.status(n.now()).Holds {
				res := c.rule.Peek(p.Table().Get(bucket.Fingerprint), n.clock(), 0)
				known = churnLimit - res.Remaining
			}
		}
		allowed := int64(0)
		for _, at := range times {
			if slices.ContainsFunc(costly, func(s span) bool { return at.After(s.from) && at.Before(s.to) }) {
				allowed++
			}
		}
		admitted := int64(len(times))
		if admitted > churnLimit {
			extra += int(admitted - churnLimit)
		}
		if admitted > churnLimit+allowed || known < min(churnLimit, admitted-allowed) {
			c.t.Errorf("%s: bucket %d of partition %d: %d admitted, %d known, limit %d, %d may be lost",
				what, bucket.Fingerprint, bucket.Partition, admitted, known, churnLimit, allowed)
		}
		if bucket.Fingerprint+3 < c.round || admitted-known > 0 {
			delete(c.log, bucket) // report a loss only once
		}
	}
	for _, f := range c.failed {
		if what != "split" {
			c.t.Errorf("%s: a call failed: %s", what, f.text)
		}
	}
	c.failed = nil
	return extra
}

// checkOnce checks that no take was applied twice, unless its result said that it was degraded.
func (c *churn) checkOnce(what string) {
	var groups [][]leaky.Check
	for _, single := range c.exact {
		groups = append(groups, []leaky.Check{single})
	}
	for i, out := range c.nodes[0].Decide(c.t.Context(), groups, Options{Action: leaky.Peek}) {
		if len(out.Results) == 0 || c.rule.Used(out.Results[0]) > 1 {
			c.t.Errorf("%s: one take in partition %d leaves %q of %d", what, c.exact[i].Partition, show([]GroupResult{out}), churnLimit)
		}
	}
	c.nodes[0].Decide(c.t.Context(), groups, Options{Action: leaky.Reset}) // frees their memory
	c.exact = nil
}
