package system

import (
	"fmt"
	"log/slog"
	"maps"
	"path/filepath"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	weir "weir/clients/go"
	"weir/tests/kit/nodetest"
)

// First items of the ranges that the steps of the test use.
const (
	hot    = 0     // used all the time
	dying  = 50    // while a node is killed
	frozen = 150   // while a node hangs
	last   = 250   // while all nodes stop
	quiet  = 1_250 // only peeked at
)

// The incidents are a deployment, a crash, a node that hangs, and a stop of all nodes, each while
// callers send requests.
func TestIncidentsRefillNoBucket(t *testing.T) {
	t.Parallel()
	end := quiet + sizeOf(t, "WEIR_TEST_KEYS", 1_000)
	dir := t.TempDir()
	f := newFleet(t, 0)
	start := func(node int) {
		t.Helper()
		f.Start(node, "--snapshot", filepath.Join(dir, fmt.Sprint(node)), "--drain-delay", drainDelay.String())
	}
	for node := 1; node <= 3; node++ {
		start(node)
	}
	f.AwaitAgreement(3, 1, 2, 3)
	f.Spend(quiet, end, 3)

	callers := callAllTheTime(f, hot, dying)
	for node := 1; node <= 3; node++ {
		callers.restart(node)
		start(node)
	}
	interruptJoin(f, 4)
	f.AwaitAgreement(3, 1, 2, 3)
	callers.stop()
	f.Expect("after a deploy", quiet, end, fleetLimit-3)
	f.Expect("after a deploy under load", hot, dying, 0)

	crash(f, 2, dying, frozen)
	f.AwaitAgreement(2, 1, 3)
	f.Expect("after a crash", quiet, end, fleetLimit-3)
	start(2)
	f.AwaitAgreement(3, 1, 2, 3)

	hang(f, 3, frozen, last)
	f.AwaitAgreement(3, 1, 2, 3)
	f.Expect("after a hang", quiet, end, fleetLimit-3)

	admitted, degraded := stopAll(f, last, quiet)
	for node := 1; node <= 3; node++ {
		start(node)
	}
	f.AwaitAgreement(3, 1, 2, 3)
	f.Expect("after a stop of all nodes", quiet, end, fleetLimit-3)
	forgotten := 0
	f.Each(last, quiet, true, func(item int, a nodetest.Decision) {
		forgotten += max(0, admitted[item]-int(fleetLimit-a.Buckets[0].Remaining))
	})
	t.Logf("%d units are forgotten, %d answers were degraded", forgotten, degraded)
	if forgotten > degraded {
		t.Errorf("%d units are forgotten, and only %d answers were degraded", forgotten, degraded)
	}
}

// callers send requests all the time. No call may fail, and the nodes may not admit more than the
// limit. Answers may be degraded, because on a busy machine a call can arrive before the partition
// that it needs. (Tests in virtual time exclude that.)
type callers struct {
	f       *fleet
	ending  atomic.Bool
	running sync.WaitGroup

	mu       sync.Mutex
	calls    int
	degraded int
	failures []string
}

// callAllTheTime takes from the items in [from, to), slowly enough for a small machine.
func callAllTheTime(f *fleet, from, to int) *callers {
	c := &callers{f: f}
	for caller := range 4 {
		c.running.Go(func() {
			pace := time.NewTicker(10 * time.Millisecond)
			defer pace.Stop()
			for item := caller; !c.ending.Load(); item++ {
				<-pace.C
				out, err := f.Ask(someNode, false, from+item%(to-from))
				c.mu.Lock()
				c.calls++
				if err != nil {
					c.failures = append(c.failures, err.Error())
				} else if out[0].Degraded {
					c.degraded++
				}
				c.mu.Unlock()
			}
		})
	}
	return c
}

// drainDelay is how long a node that stops stays unready before it leaves.
const drainDelay = time.Second

// restart restarts a node under load. The balancer hides it as soon as it is unready.
func (c *callers) restart(node int) {
	f := c.f
	f.T.Helper()
	c.mu.Lock()
	failed := len(c.failures)
	c.mu.Unlock()
	signaled := time.Now()
	f.Signal(f.Shown[node], syscall.SIGTERM)
	eventually(f.T, "the node is unready", func() bool {
		status, _ := f.Get(f.Net.At(node, 8080) + "/readyz")
		return status != 200
	})
	d := f.Hide(node)
	if late := time.Since(signaled); late > drainDelay {
		// The balancer was late, so calls to this node may have failed.
		f.T.Logf("the balancer hid node %d only after %s; the machine is busy", node, late)
		c.mu.Lock()
		c.failures = c.failures[:failed]
		c.mu.Unlock()
	}
	if status := d.Wait(); status != 0 {
		f.T.Errorf("node %d exits with %d", node, status)
	}
}

// stop ends the calls when all items are exhausted.
func (c *callers) stop() {
	t := c.f.T
	t.Helper()
	eventually(t, "the items are exhausted", func() bool {
		left := int64(0)
		c.f.Each(hot, dying, true, func(_ int, a nodetest.Decision) { left += a.Buckets[0].Remaining })
		return left == 0
	})
	c.ending.Store(true)
	c.running.Wait()
	t.Logf("%d calls, %d answers were degraded", c.calls, c.degraded)
	if len(c.failures) > 0 {
		t.Errorf("%d of %d calls failed, such as %s", len(c.failures), c.calls, c.failures[0])
	}
	expectNoExtra(c.f, hot, dying)
}

// expectNoExtra fails if an item in [from, to) was admitted beyond its limit.
func expectNoExtra(f *fleet, from, to int) {
	f.T.Helper()
	f.Mu.Lock()
	defer f.Mu.Unlock()
	for item := from; item < to; item++ {
		if n := f.Admitted[item]; n > fleetLimit {
			f.T.Errorf("item %d: %d units were admitted, the limit is %d", item, n, fleetLimit)
		}
	}
}

// interruptJoin stops a node while its partitions arrive. The node hands them back.
func interruptJoin(f *fleet, node int) {
	f.T.Helper()
	d := f.Launch(node)
	eventually(f.T, "the node joins", func() bool {
		c, _ := f.Cluster(1)
		return len(c.Members) == 4
	})
	f.Signal(d, syscall.SIGTERM)
	if status := d.Wait(); status != 0 {
		f.T.Errorf("a node that is stopped while it joins exits with %d", status)
	}
	eventually(f.T, "the node that was stopped while it joined has left", func() bool {
		c, _ := f.Cluster(1)
		return len(c.Members) == 3
	})
}

// crash kills a node while API servers use the Go client. No call may fail. A bucket may exceed its
// limit only by the requests since the replicas last had all changes.
func crash(f *fleet, node, from, to int) {
	f.T.Helper()
	const known = 15
	f.Spend(from, to, known)
	config := weir.Config{
		WhenAway: weir.Closed, Timeout: time.Minute, Log: slog.New(slog.DiscardHandler),
		OnAway: func(err error) { f.T.Errorf("no node answers: %v", err) },
	}
	for node := range f.Shown {
		config.Nodes = append(config.Nodes, "http://"+f.Net.At(node, 8080))
	}
	client, err := weir.New(config)
	if err != nil {
		f.T.Fatal(err)
	}
	defer client.Close()

	requests, admitted := make([]atomic.Int64, to-from), make([]atomic.Int64, to-from)
	var calls atomic.Int64
	untilRefused := func(i int) {
		for allowed := true; allowed; {
			requests[i].Add(1)
			calls.Add(1)
			d, err := client.Decide(f.T.Context(), weir.Request{
				Route: "GET /items/:id", Params: map[string]string{"id": fmt.Sprint(from + i)}, Caller: weir.Caller{Account: fmt.Sprint(from + i)},
			})
			if err != nil {
				f.T.Error(err)
			}
			if allowed = d.Allowed; allowed {
				admitted[i].Add(1)
			}
		}
	}
	const workers = 8
	killed := make(chan struct{})
	var working sync.WaitGroup
	for worker := range workers {
		working.Go(func() {
			for i := worker; i < to-from; i += workers {
				untilRefused(i)
			}
			<-killed
			for i := worker; i < to-from; i += workers {
				untilRefused(i)
			}
		})
	}
	eventually(f.T, "API servers are at work", func() bool { return calls.Load() > 100 })
	f.Kill(node)
	unknown := make([]int64, to-from)
	for i := range requests {
		unknown[i] = requests[i].Load()
	}
	close(killed)
	working.Wait()
	for i := range admitted {
		// It may be less, because a repeated call can spend its unit twice.
		if n := known + admitted[i].Load(); n > fleetLimit+unknown[i] {
			f.T.Errorf("item %d: %d units were admitted, want %d and at most %d more", from+i, n, fleetLimit, unknown[i])
		}
	}
}

// hang stops a process while other nodes exhaust the items. When it continues, it must refuse
// them.
func hang(f *fleet, node, from, to int) {
	f.T.Helper()
	f.Spend(from, to, fleetLimit-2)
	d := f.Hide(node)
	f.Signal(d, syscall.SIGSTOP)
	// The replicas take over after the forward timeout, and again when the node counts as failed.
	time.Sleep(6 * time.Second)
	eventually(f.T, "the others see that a node has failed", func() bool {
		for other := range f.Shown {
			if c, _ := f.Cluster(other); len(c.Members) != 3 || !f.Agree(2, other) {
				return false
			}
		}
		return true
	})
	for range 3 {
		f.Each(from, to, false, func(int, nodetest.Decision) {})
	}
	f.Signal(d, syscall.SIGCONT)
	var asking sync.WaitGroup
	for item := from; item < to; item++ {
		asking.Go(func() {
			if out, err := f.Ask(node, false, item); err != nil {
				f.T.Error(err)
			} else if out[0].Allowed {
				f.T.Errorf("item %d: the node that hung admits what others have spent", item)
			}
		})
	}
	asking.Wait()
	f.Show(node, d)
	expectNoExtra(f, from, to)
}

// stopAll stops all nodes under load. It returns how many units of each item they admitted, and how
// many answers were degraded.
func stopAll(f *fleet, from, to int) (admitted map[int]int, degraded int) {
	f.T.Helper()
	var running sync.WaitGroup
	var calls, doubtful atomic.Int64
	for caller := range 6 {
		running.Go(func() {
			for item := caller; ; item++ { // until the node is gone
				out, err := f.Ask(1+caller%3, false, from+item%(to-from))
				if err != nil {
					return
				}
				calls.Add(1)
				if out[0].Degraded {
					doubtful.Add(1)
				}
			}
		})
	}
	eventually(f.T, "callers are at work", func() bool { return calls.Load() > 1000 })
	stopping := maps.Clone(f.Shown)
	for _, d := range stopping {
		f.Signal(d, syscall.SIGTERM)
	}
	running.Wait()
	for node, d := range stopping {
		if status := d.Wait(); status != 0 {
			f.T.Errorf("node %d exits with %d", node, status)
		}
		f.Hide(node)
	}
	return maps.Clone(f.Admitted), int(doubtful.Load())
}
