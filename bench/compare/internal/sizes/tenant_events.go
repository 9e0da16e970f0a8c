package sizes

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"golang.org/x/sync/errgroup"

	"weir/bench/compare/internal/process"
)

// event does something to the holder of a large tenant. The time to settle is that from the start of end.
type event struct {
	name       string
	begin, end func(*tenantRun) error // begin may be nil
}

var events = []event{
	{"leave", nil, (*tenantRun).leave},
	{"join", (*tenantRun).leave, (*tenantRun).restart},
	{"hang", (*tenantRun).freeze, func(r *tenantRun) error { return r.nodes[r.holder].Signal(syscall.SIGCONT) }},
	{"kill", (*tenantRun).crash, (*tenantRun).restart},
}

// CheckEvents returns an error if [Tenant.Run] cannot play these events.
func CheckEvents(names []string) error {
	_, err := eventsNamed(names)
	return err
}

func eventsNamed(names []string) (named []event, _ error) {
	previous := ""
	for _, name := range names {
		i := slices.IndexFunc(events, func(e event) bool { return e.name == name })
		switch {
		case i < 0:
			return nil, fmt.Errorf("%q is none of leave, join, hang and kill", name)
		case previous == "leave" && name != "join":
			return nil, errors.New("only join can follow leave")
		}
		named = append(named, events[i])
		previous = name
	}
	return named, nil
}

func (r *tenantRun) leave() error {
	if r.nodes[r.holder] != nil { // before a join it has left already, unless the nodes are new
		r.stop(r.holder)
	}
	return nil
}

func (r *tenantRun) restart() error {
	if err := r.launch(r.holder); err != nil {
		return err
	}
	return r.nodes[r.holder].AwaitReady(givenUp)
}

func (r *tenantRun) freeze() error {
	r.show(r.holder, false)
	err := r.nodes[r.holder].Signal(syscall.SIGSTOP)
	time.Sleep(outage)
	return err
}

func (r *tenantRun) crash() error {
	r.kill(r.holder)
	time.Sleep(outage)
	return nil
}

// play lets an event happen while all tenants get calls, and then compares their counts with the ledgers.
func (r *tenantRun) play(ctx context.Context, e event) (Aftermath, error) {
	result := Aftermath{Event: e.name}
	r.other.calls, r.large.calls = new(calls), new(calls)
	calling, endCalls := context.WithCancel(ctx)
	defer endCalls()
	var callers errgroup.Group
	for i, l := range []*ledger{r.large, r.other, r.other, r.other} {
		callers.Go(func() error { return r.keepAsking(calling, l, i) })
	}
	err := r.observe(ctx, e, &result)
	endCalls()
	if err := errors.Join(err, callers.Wait()); err != nil {
		return result, err
	}
	result.Longest = r.other.calls.longest
	result.Extra, result.Lost, err = r.audit()
	return result, err
}

func (r *tenantRun) keepAsking(ctx context.Context, l *ledger, turn int) error {
	caller := r.newCaller(turn)
	defer caller.close()
	for i := turn * sampled / 4; sleep(ctx, callEvery) == nil; i++ {
		if _, err := caller.ask(l, "take", i%sampled, 1); err != nil {
			return err
		}
	}
	return nil
}

// observe runs an event, and notes the time to settle and the take-overs meanwhile.
func (r *tenantRun) observe(ctx context.Context, e event, result *Aftermath) error {
	before := make(map[*process.Process]int)
	if err := errors.Join(sleep(ctx, time.Second), r.readTakeOvers(ctx, before)); err != nil {
		return err
	}
	if e.begin != nil {
		if err := errors.Join(e.begin(r), r.readTakeOvers(ctx, before)); err != nil {
			return err
		}
	}
	began := time.Now()
	err := e.end(r)
	switch {
	case time.Since(began) >= givenUp: // the node is still loading or leaving
	case err != nil:
		return err
	default:
		r.show(r.holder, r.nodes[r.holder] != nil)
		if at, ok := r.awaitQuiet(ctx, began.Add(givenUp)); ok {
			result.Settled = at.Sub(began)
		}
	}
	after := make(map[*process.Process]int)
	err = r.readTakeOvers(ctx, after)
	for node, n := range after {
		result.TakeOvers += n - before[node]
	}
	return err
}

// awaitQuiet returns the time from which the cluster has been settled and has given no degraded answer.
func (r *tenantRun) awaitQuiet(ctx context.Context, deadline time.Time) (since time.Time, ok bool) {
	ctx, cancel := context.WithDeadline(ctx, deadline.Add(quiet))
	defer cancel()
	for r.settle(ctx) == nil {
		since = time.Now()
		if sleep(ctx, quiet) == nil && !r.other.calls.degradedSince(since) && !r.large.calls.degradedSince(since) {
			return since, true
		}
	}
	return since, false
}

// readTakeOvers reads the metric of each node that gets calls.
func (r *tenantRun) readTakeOvers(ctx context.Context, into map[*process.Process]int) error {
	for i, isShown := range r.shown {
		if !isShown {
			continue
		}
		var n int
		if err := r.readMetric(ctx, i, `weir_handoff_partitions{state="taken"}`, &n); err != nil {
			return err
		}
		into[r.nodes[i]] = n
	}
	return nil
}

func (c *cluster) readMetric(ctx context.Context, node int, name string, value *int) error {
	text, err := get(ctx, c.addresses[node].Admin, "/metrics")
	if err != nil {
		return err
	}
	_, rest, _ := strings.Cut(string(text), "\n"+name+" ")
	var number float64 // large ones have an exponent
	if _, err := fmt.Sscan(rest, &number); err != nil {
		return fmt.Errorf("%s: %w", name, err)
	}
	*value = int(number)
	return nil
}

// audit compares the counts with the takes, whether degraded or not. The ledgers then go on from the counts.
func (r *tenantRun) audit() (extra, lost int64, _ error) {
	const batch = 100
	caller := r.newCaller(0)
	defer caller.close()
	for _, l := range []*ledger{r.other, r.large} {
		for first := 0; first < sampled; first += batch {
			decisions, err := caller.ask(l, "peek", first, batch)
			if err != nil {
				return 0, 0, err
			}
			for i, d := range decisions {
				used := d.Buckets[0].Limit - d.Buckets[0].Remaining
				taken := l.exact[first+i].Swap(used) + l.degraded[first+i].Swap(0)
				extra += max(used-taken, 0)
				lost += max(taken-used, 0)
			}
		}
	}
	return extra, lost, nil
}

// calls remembers the worst of some calls.
type calls struct {
	mu         sync.Mutex
	longest    time.Duration
	degradedAt time.Time
}

// note notes a call that has just ended.
func (c *calls) note(began time.Time, degraded bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.longest = max(c.longest, time.Since(began))
	if degraded {
		c.degradedAt = time.Now()
	}
}

func (c *calls) degradedSince(then time.Time) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.degradedAt.After(then)
}
