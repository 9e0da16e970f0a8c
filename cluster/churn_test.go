package cluster

import (
	"flag"
	"math/rand/v2"
	"runtime"
	"slices"
	"sync"
	"testing"
	"time"

	"weir/leaky"
	"weir/ring"
	"weir/tests/kit/effort"
)

var (
	churnRounds = flag.Int("churn.rounds", len(churnKinds), "changes of the membership in TestChurn")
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

	round    uint64
	excuses  excuses               // of this round
	healed   time.Time             // the end of this round's split, if it has one
	differed time.Time             // last instant at which views differed
	slowest  time.Duration         // greatest time until the views agreed after a cut
	earlier  map[leaky.Check]int   // units of the shared counts of the last rounds
	totals   map[string]churnTotal // by kind of change

	mu    sync.Mutex
	nodes []*gossipNode               // callers use these
	gone  []*gossipNode               // since the last round
	takes map[leaky.Check][]churnTake // of this round
}

// churnTake is a take of one unit, with its result.
type churnTake struct {
	node                         string // that was asked
	partition                    uint32
	span                         // from the call to its result
	allowed, degraded, undecided bool
	abandoned                    bool // the node has gone meanwhile, and a real caller would retry elsewhere
}

// The members change at random while callers take units. Every call must be decided, and every unit must count once,
// except where docs/failures.md says otherwise. The seed determines the changes and the calls.
func TestChurn(t *testing.T) { testChurn(t, "") }

func TestChurnWithAPrimary(t *testing.T) {
	effort.Repetition(t)
	testChurn(t, "n1")
}

func testChurn(t *testing.T, primary string) {
	seed := *churnSeed
	if seed == 0 {
		seed = rand.Uint64() >> 20
	}
	t.Logf("%d changes from seed %d", *churnRounds, seed)
	totals := map[string]churnTotal{}
	var slowest time.Duration
	var before, after runtime.MemStats
	var goroutines [2]int
	var fullHeap uint64                    // that the largest cluster would have had at the start
	ofOtherTests := runtime.NumGoroutine() // each parallel test has one while it waits for its turn
	serially(t, func(t *testing.T, w *world) {
		w.primary = primary
		c := &churn{
			world: w, rand: rand.New(rand.NewPCG(seed, 3)), rule: rule(t, churnLimit, leaky.MaxWindow),
			boots: map[string]uint64{}, earlier: map[leaky.Check]int{}, totals: totals,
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
				goroutines[0] = (runtime.NumGoroutine() - ofOtherTests) / len(c.nodes)
			}
			kind := c.next()
			c.play(kind)
			if t.Failed() {
				t.Logf("in round %d: %s, of seed %d", i, kind.name, seed)
				return
			}
		}
		runtime.GC()
		runtime.ReadMemStats(&after)
		goroutines[1] = (runtime.NumGoroutine() - ofOtherTests) / len(c.nodes)
		slowest = c.slowest
	})
	for _, kind := range churnKinds {
		t.Logf("%s: %+v", kind.name, totals[kind.name])
	}
	same(t, "kinds of change that were played", len(totals), min(*churnRounds, len(churnKinds)))
	t.Logf("views agree %s after a cut has healed, at the latest", slowest)
	t.Logf("heap %d kB, then %d kB; goroutines for each node %d, then %d", before.HeapAlloc>>10, after.HeapAlloc>>10, goroutines[0], goroutines[1])
	if after.HeapAlloc > 2*fullHeap+(16<<20) {
		t.Errorf("the heap grows from %d to %d bytes", before.HeapAlloc, after.HeapAlloc)
	}
	if goroutines[1] > 2*goroutines[0]+20 {
		t.Errorf("goroutines grow from %d to %d for each node", goroutines[0], goroutines[1])
	}
}

// next returns one of the possible changes that were played least, so that each is played before any is repeated.
func (c *churn) next() churnKind {
	var possible []churnKind
	for _, i := range c.rand.Perm(len(churnKinds)) {
		if churnKinds[i].fits(len(c.nodes)) {
			possible = append(possible, churnKinds[i])
		}
	}
	return slices.MinFunc(possible, func(a, b churnKind) int { return c.totals[a.name].rounds - c.totals[b.name].rounds })
}

// play makes a change while callers take units, waits until the cluster is at rest, and checks the counts.
func (c *churn) play(kind churnKind) {
	c.round++
	c.takes = map[leaky.Check][]churnTake{}
	c.excuses = excuses{}
	c.healed = time.Time{}
	stop := c.callers()
	time.Sleep(c.between(200*time.Millisecond, 300*time.Millisecond))
	kind.play(c)
	c.rest()
	time.Sleep(200 * time.Millisecond)
	stop()
	for _, n := range c.gone {
		if !slices.Contains(c.nodes, n) {
			n.Cluster, n.ring = nil, nil // free the memory, because the test's cleanup still refers to n
		}
	}
	c.gone = nil
	c.rest() // meanwhile gossip may have declared a node dead that was only cut off
	if !c.healed.IsZero() {
		c.excuseReunion()
	}
	c.audit(kind.name)
}

// callers starts callers that take from this round's counts.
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

// call takes from two counts. All calls of the round share the first, which may reach its limit. The second gets no other
// take, so it shows what has become of this very unit.
func (c *churn) call(random *rand.Rand) {
	c.mu.Lock()
	n := c.nodes[random.IntN(len(c.nodes))]
	c.mu.Unlock()
	partition := uint32(random.IntN(churnParts) * ring.Partitions / churnParts)
	groups := [][]leaky.Check{{check(partition, c.round, c.rule)}, {check(partition, random.Uint64(), c.rule)}}
	began := time.Now()
	results := n.Decide(c.t.Context(), groups, take)
	c.mu.Lock()
	defer c.mu.Unlock()
	for i, out := range results {
		count := groups[i][0]
		c.takes[count] = append(c.takes[count], churnTake{
			node: n.self.Name, partition: partition, span: span{began, time.Now()},
			allowed:   len(out.Results) == 1 && out.Results[0].Allowed,
			degraded:  out.Degraded,
			undecided: len(out.Results) == 0,
			abandoned: !slices.Contains(c.nodes, n),
		})
	}
}
