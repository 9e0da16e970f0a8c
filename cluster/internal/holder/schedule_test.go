package holder

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"runtime"
	"runtime/debug"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"weir/tests/kit/effort"
)

var (
	runs    = flag.Int("schedules", effort.Rounds(50), "random schedules to run")
	seed    = flag.Uint64("seed", 1, "first seed; 0 picks one")
	logFile = flag.String("log", "", "file for the log of a fault")
)

// change is a change to the simulated cluster.
type change struct {
	at   int64 // ms after the start
	what string
	who  int   // index among the stable nodes
	long int64 // duration in ms
}

func (c change) String() string {
	s := fmt.Sprintf("%dms %s %d", c.at, c.what, c.who)
	if c.long > 0 {
		s += fmt.Sprintf(" for %dms", c.long)
	}
	return s
}

// schedule is a run of the simulation. The seed determines all delays.
type schedule struct {
	seed    uint64
	members int
	class   string
	changes []change
	rests   bool   // see world
	primary string // likewise
}

func (s schedule) String() string {
	parts := []string{fmt.Sprintf("seed %d, %d members, %s", s.seed, s.members, s.class)}
	for _, c := range s.changes {
		parts = append(parts, c.String())
	}
	return strings.Join(parts, "; ")
}

var classes = []string{"graceful", "graceful", "crashes", "pauses", "slow", "splits", "lossy", "pairs", "all"}

// random returns a random schedule. In a graceful one no node fails, but several changes may happen
// at the same time.
func random(seed uint64) schedule {
	r := rand.New(rand.NewPCG(seed, 2))
	s := schedule{seed: seed, members: 3 + r.IntN(4), class: classes[r.IntN(len(classes))]}
	if s.class == "pauses" || s.class == "pairs" {
		s.members -= r.IntN(2) // with two, there is no third node to ask
	}
	what := map[string][]string{
		"graceful": {"join", "leave", "restart"},
		"crashes":  {"join", "leave", "restart", "crash", "crash", "return"},
		"pauses":   {"join", "leave", "pause", "pause"},
		"slow":     {"join", "leave", "slow"},
		"splits":   {"join", "leave", "split"},
		"lossy":    {"join", "leave", "restart"},
		"pairs":    {"join", "pause", "pair"},
		"all":      {"join", "leave", "restart", "crash", "return", "pause", "slow", "split", "pair"},
	}[s.class]
	at := int64(300)
	for range 2 + r.IntN(4) {
		c := change{at: at, what: what[r.IntN(len(what))], who: r.IntN(8)}
		switch c.what {
		case "pause":
			c.long = 50 + r.Int64N(4000)
		case "slow", "split", "pair":
			c.long = 1000 + r.Int64N(3000)
		}
		s.changes = append(s.changes, c)
		if r.IntN(3) > 0 { // otherwise at the same time
			at += r.Int64N(1500)
		}
	}
	return s
}

// randomWithLayout is random, but some clusters rest, and some have a primary.
func randomWithLayout(seed uint64) schedule {
	s := random(seed)
	s.rests = seed%4 == 0
	if seed%3 == 0 {
		s.primary = "n0"
	}
	return s
}

// play runs the schedule and returns the final state.
func play(s schedule, logging bool) *world {
	w := newWorld(s.seed)
	w.rests = s.rests
	w.primary = s.primary
	w.logging = logging
	w.graceful = s.class == "graceful"
	single := slices.Contains([]string{"crash", "pause", "slow"}, s.class) // see TestNoCallFailsIfOneNodeFails
	w.oneSide = s.class == "pauses" || s.class == "pause" || s.class == "slow"
	w.oneHolder = w.graceful || s.class == "crashes" || single && s.class != "slow"
	w.keeps = w.graceful || single
	w.firstMembers(s.members)
	w.callers()
	if single {
		w.spendIdle()
	}
	if s.class == "lossy" {
		w.loss, w.hold = 0.03, 0.01
	}
	last := int64(0)
	for _, c := range s.changes {
		w.after(c.at*ms, func() { w.apply(c) })
		last = max(last, c.at+c.long)
	}
	w.run(w.now + (last+500)*ms)
	w.calm = true
	w.loss, w.hold = 0, 0
	w.settle()
	return w
}

// firstMembers starts the first nodes, and waits until each has its partitions.
func (w *world) firstMembers(n int) {
	for i := range n {
		w.start(fmt.Sprintf("n%d", i))
		w.run(w.now + 400*ms)
	}
	w.run(w.now + 600*ms)
}

// callers starts calls to all nodes, for two keys of each partition. One is soon exhausted, the other
// never.
func (w *world) callers() {
	for p := range uint32(partitions) {
		w.limits[key{p, 1}] = 20
		w.limits[key{p, 2}] = 900
	}
	var next func()
	next = func() {
		if w.stop {
			return
		}
		var able []*node
		for _, n := range w.nodes {
			if n.up && !n.paused && n.started {
				able = append(able, n)
			}
		}
		if len(able) > 0 {
			n := able[w.rand.IntN(len(able))]
			w.call(n, key{uint32(w.rand.IntN(partitions)), 1 + uint64(w.rand.IntN(2))})
		}
		w.after(w.rand.Int64N(3*ms), next)
	}
	next()
}

// shrink removes changes that are not needed for a fault.
func shrink(s schedule) schedule {
	return shrinkBy(s, func(less schedule) bool { return len(play(less, false).faults) > 0 })
}

func shrinkBy(s schedule, fails func(schedule) bool) schedule {
	for changed := true; changed; {
		changed = false
		for i := range s.changes {
			less := s
			less.changes = append(append([]change(nil), s.changes[:i]...), s.changes[i+1:]...)
			if fails(less) {
				s, changed = less, true
				break
			}
		}
		if !changed && s.members > 3 {
			less := s
			less.members--
			if fails(less) {
				s, changed = less, true
			}
		}
	}
	return s
}

// sum adds up the results of several runs.
type sum struct {
	runs, calls, failed, degraded int
	slowest, extra, worst         int64
}

func (s *sum) add(w *world) {
	s.runs++
	s.calls += w.calls
	s.failed += w.failed
	s.degraded += w.degraded
	s.slowest = max(s.slowest, w.slowest)
	for k, limit := range w.limits {
		extra := max(0, w.admitted[k]-limit)
		s.extra, s.worst = s.extra+extra, max(s.worst, extra)
	}
}

func TestMain(m *testing.M) {
	debug.SetGCPercent(1600) // most of the memory is garbage soon
	os.Exit(m.Run())
}

// Each of these schedules has shown a fault that only one in thousands does. Their seeds determine only delays and calls.
func TestRareSchedules(t *testing.T) {
	for name, s := range map[string]schedule{
		"a replica whose holder is unreachable is not idle": {
			seed: 4012219846028, members: 3, class: "pairs", rests: true,
			changes: []change{
				{at: 300, what: "join"},
				{at: 347, what: "pair", who: 0, long: 3543},
				{at: 1661, what: "pair", who: 1, long: 2568},
				{at: 2819, what: "pause", who: 0, long: 3831},
				{at: 3864, what: "pair", who: 4, long: 3003},
			},
		},
		"a holder learns that its replica has yielded to another one": {
			seed: 4012219850570, members: 6, class: "pauses",
			changes: []change{
				{at: 300, what: "leave", who: 7},
				{at: 1164, what: "pause", who: 3, long: 3608},
				{at: 1223, what: "leave", who: 3},
				{at: 1223, what: "pause", who: 4, long: 2338},
			},
		},
	} {
		if w := play(s, false); len(w.faults) > 0 {
			t.Errorf("%s: %s\n  %s", name, s, strings.Join(w.faults, "\n  "))
		}
	}
}

func TestFewCallsFindNoHolderWhileMovesOverlap(t *testing.T) {
	for _, seed := range []uint64{5342141574012, 5342141598463} {
		w := play(randomWithLayout(seed), false)
		expect(t, fmt.Sprint("faults of seed ", seed), strings.Join(w.faults, "\n"), "")
		expect(t, "calls without a holder", w.failed, 2)
		expect(t, "degraded calls", w.degraded, 2)
	}
}

func TestRandomSchedules(t *testing.T) {
	effort.Long(t)
	first := *seed
	if first == 0 {
		first = rand.Uint64() >> 20
	}
	t.Logf("%d schedules from seed %d", *runs, first)
	var mu sync.Mutex
	sums := map[string]*sum{}
	var failing *schedule
	next := 0
	var players sync.WaitGroup
	for range runtime.GOMAXPROCS(0) {
		players.Go(func() {
			for {
				mu.Lock()
				i := next
				next++
				done := i >= *runs || failing != nil
				mu.Unlock()
				if done {
					return
				}
				s := randomWithLayout(first + uint64(i))
				w := play(s, false)
				mu.Lock()
				if len(w.faults) > 0 {
					failing = &s
				}
				if sums[s.class] == nil {
					sums[s.class] = &sum{}
				}
				sums[s.class].add(w)
				mu.Unlock()
			}
		})
	}
	players.Wait()
	if failing != nil {
		s := shrink(*failing)
		w := play(s, true)
		if *logFile != "" {
			if err := os.WriteFile(*logFile, []byte(strings.Join(w.log, "\n")), 0o600); err != nil {
				t.Error(err)
			}
		}
		t.Fatalf("%s\n  %s", s, strings.Join(w.faults, "\n  "))
	}
	for class, c := range sums {
		t.Logf("%-9s %6d runs, %8d calls, %d failed, %d degraded, slowest %s, %d admitted above a limit",
			class, c.runs, c.calls, c.failed, c.degraded, time.Duration(c.slowest), c.extra)
	}
}
