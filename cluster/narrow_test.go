package cluster

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"weir/leaky"
	"weir/ring"
	"weir/tests/kit/effort"
	"weir/tests/kit/fabric"
)

const rollingRestart = "rolling restart"

// narrowCell is one case of the sweep over narrow links. The cluster has three nodes, and the event concerns n3.
type narrowCell struct {
	event  string
	counts int
	rate   int // bits a second that each node can send; 0 is no limit
	trip   time.Duration
}

func (c narrowCell) String() string {
	return fmt.Sprintf("%s/%d counts/%d Mbit/%s", c.event, c.counts, c.rate/1e6, c.trip)
}

// cost is what an event has taken.
type cost struct {
	time           time.Duration
	bytes, busiest int // that all nodes have sent, and the one that has sent most
	degraded       int
}

func TestSweepOfNarrowLinks(t *testing.T) {
	effort.Repetition(t)
	cells := []narrowCell{{rollingRestart, effort.Size(60_000, 200_000), 5e6, 2 * hop}}
	for _, event := range []string{joining, leaving, killing, splitting} {
		cells = append(cells, narrowCell{event, 200_000, 5e6, 2 * hop})
		cells = append(cells, narrowCell{event, effort.Size(200_000, 1_000_000), 50e6, 2 * hop})
	}
	for _, c := range cells {
		t.Run(c.String(), func(t *testing.T) {
			quick := narrowCell{c.event, c.counts, 0, c.trip}.run(t)
			narrow := c.run(t)
			needed := time.Duration(8*quick.busiest) * time.Second / time.Duration(c.rate)
			t.Logf("quick: %s; narrow: %s; the link needs %s", quick, narrow, needed)
			if c.event == rollingRestart { // one node sends after the other
				needed *= 3
			}
			same(t, "it takes at most twice the link's time longer", narrow.time <= quick.time+2*needed, true)
			same(t, "it takes at most 1.5 times the bytes", 2*narrow.bytes <= 3*quick.bytes, true)
			if c.event != killing && c.event != splitting {
				same(t, "degraded", narrow.degraded, 0)
			}
		})
	}
}

func (c cost) String() string {
	return fmt.Sprintf("%s, %d bytes, %d degraded", c.time, c.bytes, c.degraded)
}

// meter counts the bytes that each host sends.
type meter struct {
	mu    sync.Mutex
	bytes map[string]int
}

func (m *meter) add(from, _ string, bytes int) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.bytes[from] += bytes
}

// take returns the bytes since its last call.
func (m *meter) take() (all, busiest int) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for bytes := range maps.Values(m.bytes) {
		all += bytes
		busiest = max(busiest, bytes)
	}
	clear(m.bytes)
	return all, busiest
}

func (f *slowFleet) narrow(rate int) {
	for _, name := range namesOf(3) {
		f.net.Narrow(hostOf(name), fabric.Port{Out: rate})
	}
}

// charge has a node take units from many counts.
func (f *slowFleet) charge(n *process, checks []leaky.Check, units int64) {
	for part := range slices.Chunk(checks, 2000) {
		f.apply(n, atHolder(leaky.Take), part, units)
	}
}

// usedOfMany is used for more counts than fit a call.
func (f *slowFleet) usedOfMany(checks []leaky.Check) map[int64]int {
	all := map[int64]int{}
	for part := range slices.Chunk(checks, 2000) {
		for units, counts := range f.used(part) {
			all[units] += counts
		}
	}
	return all
}

func (f *slowFleet) finishSlowly() {
	if why := poll(2*time.Minute, f.unfinished); why != "" {
		f.t.Fatal("not finished:", why)
	}
}

func (c narrowCell) run(t *testing.T) (spent cost) {
	withSlowFleet(t, func(t *testing.T, f *slowFleet) {
		sent := &meter{bytes: map[string]int{}}
		f.net.Sent = sent.add
		f.net.Capacity = 4 << 20 // as much as Linux lets a connection have under way
		f.lag.Store(&lag{trip: c.trip})
		f.launch("n1", "n2")
		if c.event != joining {
			f.launch("n3")
		}
		f.finish("the start")
		old := f.quotas(1, c.counts, 1000)
		f.charge(f.process("n1"), old, 7)
		time.Sleep(time.Second)
		apart := f.quotas(3, 2000, 1000)
		if c.event == splitting {
			f.net.Isolate(hostOf("n3"))
			time.Sleep(10 * time.Second)
		}
		f.charge(f.process("n1"), apart, 2)
		f.charge(f.running()[len(f.running())-1], apart, 3)
		time.Sleep(time.Second)

		f.narrow(c.rate)
		sent.take()
		began := time.Now()
		visitors := f.quotas(2, 1000, 1000)
		stop := f.visit(visitors)
		defer stop()
		c.happen(f)
		spent.time = time.Since(began)
		spent.bytes, spent.busiest = sent.take()
		exact, degraded := stop()
		spent.degraded = degraded

		f.narrow(0)
		time.Sleep(time.Second)
		f.kill("n1") // so that replicas answer, too
		time.Sleep(3 * time.Second)
		same(t, "old counts", fmt.Sprint(f.usedOfMany(old)), fmt.Sprint(map[int64]int{7: len(old)}))
		same(t, "counts of both sides", fmt.Sprint(f.usedOfMany(apart)), fmt.Sprint(map[int64]int{5: len(apart)}))
		counted := 0
		for units, counts := range f.used(visitors) {
			counted += int(units) * counts
		}
		if counted < exact || counted > exact+2*degraded {
			t.Errorf("%d visits are counted, of %d exact and %d degraded ones", counted, exact, degraded)
		}
	})
	return spent
}

func (c narrowCell) happen(f *slowFleet) {
	leave := func(name string) {
		f.leave(name, 2*time.Minute)
		f.background.Wait()
	}
	switch c.event {
	case joining:
		f.launch("n3")
	case leaving:
		leave("n3")
	case killing:
		f.kill("n3")
	case splitting:
		f.net.Reconnect(hostOf("n3"))
	case rollingRestart:
		for _, name := range namesOf(3) {
			f.save(name)
			leave(name)
			f.launch(name)
			f.finishSlowly()
		}
	}
	f.finishSlowly()
}

// visit takes a unit from the next count every 10 ms, at the active nodes in turn, until it is stopped.
func (f *slowFleet) visit(counts []leaky.Check) (stop func() (exact, degraded int)) {
	ctx, cancel := context.WithCancel(f.t.Context())
	var asking sync.WaitGroup
	var exact, degraded atomic.Int64
	asking.Go(func() {
		for turn := 0; ctx.Err() == nil; turn++ {
			time.Sleep(10 * time.Millisecond)
			active := slices.DeleteFunc(f.running(), func(n *process) bool { return n.ring.Self().State != ring.Active })
			asking.Go(func() {
				count := []leaky.Check{counts[turn*37%len(counts)]}
				if f.apply(active[turn%len(active)], atHolder(leaky.Take), count, 1)[0].Degraded {
					degraded.Add(1)
				} else {
					exact.Add(1)
				}
			})
		}
	})
	return func() (int, int) {
		cancel()
		asking.Wait()
		return int(exact.Load()), int(degraded.Load())
	}
}
