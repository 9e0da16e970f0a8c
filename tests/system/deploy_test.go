//go:build system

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
	"weir/internal/testkit/effort"
	"weir/internal/testkit/nodetest"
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
	effort.Slow(t)
	t.Parallel()
	end := quiet + sizeOf(t, "WEIR_TEST_KEYS", 1_000)
	dir := t.TempDir()
	f := newFleet(t, 0)
	start := func(node int) {
		t.Helper()
		f.start(node, "--snapshot", filepath.Join(dir, fmt.Sprint(node)), "--drain-delay", drainDelay.String())
	}
	for node := 1; node <= 3; node++ {
		start(node)
	}
	f.awaitAgreement(3, 1, 2, 3)
	f.spend(quiet, end, 3)

	callers := f.callAllTheTime(hot, dying)
	for node := 1; node <= 3; node++ {
		callers.restart(node)
		start(node)
	}
	f.interruptJoin(4)
	f.awaitAgreement(3, 1, 2, 3)
	callers.stop()
	f.expect("after a deploy", quiet, end, fleetLimit-3)
	f.expect("after a deploy under load", hot, dying, 0)

	f.crash(2, dying, frozen)
	f.awaitAgreement(2, 1, 3)
	f.expect("after a crash", quiet, end, fleetLimit-3)
	start(2)
	f.awaitAgreement(3, 1, 2, 3)

	f.hang(3, frozen, last)
	f.awaitAgreement(3, 1, 2, 3)
	f.expect("after a hang", quiet, end, fleetLimit-3)

	admitted, degraded := f.stopAll(last, quiet)
	for node := 1; node <= 3; node++ {
		start(node)
	}
	f.awaitAgreement(3, 1, 2, 3)
	f.expect("after a stop of all nodes", quiet, end, fleetLimit-3)
	forgotten := 0
	f.each(last, quiet, true, func(item int, a nodetest.Decision) {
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
func (f *fleet) callAllTheTime(from, to int) *callers {
	c := &callers{f: f}
	for caller := range 4 {
		c.running.Go(func() {
			pace := time.NewTicker(10 * time.Millisecond)
			defer pace.Stop()
			for item := caller; !c.ending.Load(); item++ {
				<-pace.C
				out, err := f.ask(someNode, false, from+item%(to-from))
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
	f.t.Helper()
	c.mu.Lock()
	failed := len(c.failures)
	c.mu.Unlock()
	signaled := time.Now()
	f.signal(f.shown[node], syscall.SIGTERM)
	eventually(f.t, "the node is unready", func() bool {
		status, _ := f.get(f.net.At(node, 8080) + "/readyz")
		return status != 200
	})
	d := f.hide(node)
	if late := time.Since(signaled); late > drainDelay {
		// The balancer was late, so calls to this node may have failed.
		f.t.Logf("the balancer hid node %d only after %s; the machine is busy", node, late)
		c.mu.Lock()
		c.failures = c.failures[:failed]
		c.mu.Unlock()
	}
	if status := d.Wait(); status != 0 {
		f.t.Errorf("node %d exits with %d", node, status)
	}
}

// stop ends the calls when all items are exhausted.
func (c *callers) stop() {
	t := c.f.t
	t.Helper()
	eventually(t, "the items are exhausted", func() bool {
		left := int64(0)
		c.f.each(hot, dying, true, func(_ int, a nodetest.Decision) { left += a.Buckets[0].Remaining })
		return left == 0
	})
	c.ending.Store(true)
	c.running.Wait()
	t.Logf("%d calls, %d answers were degraded", c.calls, c.degraded)
	if len(c.failures) > 0 {
		t.Errorf("%d of %d calls failed, such as %s", len(c.failures), c.calls, c.failures[0])
	}
	c.f.expectNoExtra(hot, dying)
}

// expectNoExtra fails if an item in [from, to) was admitted beyond its limit.
func (f *fleet) expectNoExtra(from, to int) {
	f.t.Helper()
	f.mu.Lock()
	defer f.mu.Unlock()
	for item := from; item < to; item++ {
		if n := f.admitted[item]; n > fleetLimit {
			f.t.Errorf("item %d: %d units were admitted, the limit is %d", item, n, fleetLimit)
		}
	}
}

// interruptJoin stops a node while its partitions arrive. The node hands them back.
func (f *fleet) interruptJoin(node int) {
	f.t.Helper()
	d := f.launch(node)
	eventually(f.t, "the node joins", func() bool {
		c, _ := f.cluster(1)
		return len(c.Members) == 4
	})
	f.signal(d, syscall.SIGTERM)
	if status := d.Wait(); status != 0 {
		f.t.Errorf("a node that is stopped while it joins exits with %d", status)
	}
	eventually(f.t, "the node that was stopped while it joined has left", func() bool {
		c, _ := f.cluster(1)
		return len(c.Members) == 3
	})
}

// crash kills a node while API servers use the Go client. No call may fail. A bucket may exceed its
// limit only by the requests since the backups last had all changes.
func (f *fleet) crash(node, from, to int) {
	f.t.Helper()
	const known = 15
	f.spend(from, to, known)
	config := weir.Config{
		WhenAway: weir.Closed, Timeout: time.Minute, Log: slog.New(slog.DiscardHandler),
		OnAway: func(err error) { f.t.Errorf("no node answers: %v", err) },
	}
	for node := range f.shown {
		config.Nodes = append(config.Nodes, "http://"+f.net.At(node, 8080))
	}
	client, err := weir.New(config)
	if err != nil {
		f.t.Fatal(err)
	}
	defer client.Close()

	requests, admitted := make([]atomic.Int64, to-from), make([]atomic.Int64, to-from)
	var calls atomic.Int64
	untilRefused := func(i int) {
		for allowed := true; allowed; {
			requests[i].Add(1)
			calls.Add(1)
			d, err := client.Decide(f.t.Context(), weir.Request{
				Route: "GET /items/:id", Params: map[string]string{"id": fmt.Sprint(from + i)}, Caller: weir.Caller{Account: fmt.Sprint(from + i)},
			})
			if err != nil {
				f.t.Error(err)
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
	eventually(f.t, "API servers are at work", func() bool { return calls.Load() > 100 })
	f.kill(node)
	unknown := make([]int64, to-from)
	for i := range requests {
		unknown[i] = requests[i].Load()
	}
	close(killed)
	working.Wait()
	for i := range admitted {
		// It may be less, because a repeated call can spend its unit twice.
		if n := known + admitted[i].Load(); n > fleetLimit+unknown[i] {
			f.t.Errorf("item %d: %d units were admitted, want %d and at most %d more", from+i, n, fleetLimit, unknown[i])
		}
	}
}

// hang stops a process while other nodes exhaust the items. When it continues, it must refuse
// them.
func (f *fleet) hang(node, from, to int) {
	f.t.Helper()
	f.spend(from, to, fleetLimit-2)
	d := f.hide(node)
	f.signal(d, syscall.SIGSTOP)
	// The backups take over after the forward timeout, and again when the node counts as failed.
	time.Sleep(6 * time.Second)
	eventually(f.t, "the others see that a node has failed", func() bool {
		for other := range f.shown {
			if c, _ := f.cluster(other); len(c.Members) != 3 || !f.agree(2, other) {
				return false
			}
		}
		return true
	})
	for range 3 {
		f.each(from, to, false, func(int, nodetest.Decision) {})
	}
	f.signal(d, syscall.SIGCONT)
	var asking sync.WaitGroup
	for item := from; item < to; item++ {
		asking.Go(func() {
			if out, err := f.ask(node, false, item); err != nil {
				f.t.Error(err)
			} else if out[0].Allowed {
				f.t.Errorf("item %d: the node that hung admits what others have spent", item)
			}
		})
	}
	asking.Wait()
	f.show(node, d)
	f.expectNoExtra(from, to)
}

// stopAll stops all nodes under load. It returns how many units of each item they admitted, and how
// many answers were degraded.
func (f *fleet) stopAll(from, to int) (admitted map[int]int, degraded int) {
	f.t.Helper()
	var running sync.WaitGroup
	var calls, doubtful atomic.Int64
	for caller := range 6 {
		running.Go(func() {
			for item := caller; ; item++ { // until the node is gone
				out, err := f.ask(1+caller%3, false, from+item%(to-from))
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
	eventually(f.t, "callers are at work", func() bool { return calls.Load() > 1000 })
	stopping := maps.Clone(f.shown)
	for _, d := range stopping {
		f.signal(d, syscall.SIGTERM)
	}
	running.Wait()
	for node, d := range stopping {
		if status := d.Wait(); status != 0 {
			f.t.Errorf("node %d exits with %d", node, status)
		}
		f.hide(node)
	}
	return maps.Clone(f.admitted), int(doubtful.Load())
}
