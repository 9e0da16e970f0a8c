package main

// This file has the part queues, in which jobs wait for the slots of a concurrency limit on three nodes.

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"weir/bench/internal/report"
	weir "weir/clients/go"
)

// queuePolicy takes the number of slots. No job of this part waits for as long as the bucket allows.
const queuePolicy = "version: 1\nbuckets: {jobs: {limit: %d, hold: 5m, wait: 5m, queue: 10000, key: []}}\n"

func (c *comparison) queues() error {
	if c.dryRun {
		return c.dryRunWorkshop()
	}
	for _, length := range []time.Duration{time.Second, 50 * time.Millisecond} {
		if err := c.measureIdleSlots(length); err != nil {
			return err
		}
	}
	if err := c.measureAsks(); err != nil {
		return err
	}
	for node := range 3 {
		if err := c.killBehindQueue(node); err != nil {
			return err
		}
	}
	return nil
}

// dryRunWorkshop starts one workshop. Those of the measurements differ only in their number of slots.
func (c *comparison) dryRunWorkshop() error {
	w, err := c.startWorkshop(2, time.Second)
	if err != nil {
		return err
	}
	w.stop()
	return nil
}

// measureIdleSlots keeps ten jobs waiting for two slots.
func (c *comparison) measureIdleSlots(length time.Duration) error {
	const slots, waiters = 2, 10
	w, err := c.startWorkshop(slots, length)
	if err != nil {
		return err
	}
	defer w.stop()
	var idle []float64
	err = w.keepBusy(c.ctx, slots+waiters, func() {
		time.Sleep(2 * time.Second)
		for range 4 {
			began := time.Now()
			time.Sleep(5 * time.Second)
			idle = append(idle, 100*(1-w.usedShare(began, time.Now())))
		}
	})
	c.row(report.Absolute(fmt.Sprintf("%d waiters, %d slots, jobs of %s: idle time of the slots", waiters, slots, length), "%", report.Mean(idle...)))
	return err
}

// measureAsks keeps 5,000 jobs waiting for 100 slots.
func (c *comparison) measureAsks() error {
	const slots, waiters, turn = 100, 5000, 3 * time.Second
	w, err := c.startWorkshop(slots, time.Second)
	if err != nil {
		return err
	}
	defer w.stop()
	var asks, idle []float64
	err = w.keepBusy(c.ctx, slots+waiters, func() {
		time.Sleep(2 * turn)
		for range 4 {
			began, before := time.Now(), w.asks.Load()
			time.Sleep(turn)
			asks = append(asks, float64(w.asks.Load()-before)/waiters/time.Since(began).Seconds())
			idle = append(idle, 100*(1-w.usedShare(began, time.Now())))
		}
	})
	what := fmt.Sprintf("%d waiters, %d slots, jobs of 1s: ", waiters, slots)
	c.row(report.Absolute(what+"asks of each waiter", "a second", report.Mean(asks...)))
	c.row(report.Absolute(what+"idle time of the slots", "%", report.Mean(idle...)))
	return err
}

// killBehindQueue lets twelve jobs arrive 50 ms apart, and kills a node while they wait behind two others.
func (c *comparison) killBehindQueue(node int) error {
	const slots, waiters = 2, 12
	w, err := c.startWorkshop(slots, time.Second)
	if err != nil {
		return err
	}
	defer w.stop()
	errs := make([]error, slots+waiters)
	var jobs sync.WaitGroup
	for number := range errs {
		jobs.Go(func() { errs[number] = w.run(c.ctx, number) })
		time.Sleep(50 * time.Millisecond)
	}
	w.cluster.processes[node].Kill()
	jobs.Wait()
	what := fmt.Sprintf("%d waiters, %d slots, node %d of 3 killed: ", waiters, slots, node+1)
	c.row(report.Row{What: what + "most jobs at once", Value: float64(w.mostAtOnce), Unit: "jobs"})
	c.row(report.Row{What: what + "began before their turn", Value: float64(countEarly(w.order, slots)), Unit: "jobs"})
	return errors.Join(errs...)
}

// countEarly returns how many jobs began before their turn. order has their numbers, which are those of their arrival. A job's turn
// has come once fewer earlier ones wait than there are slots, because several slots can be free at once.
func countEarly(order []int, slots int) (early int) {
	for i, number := range order {
		passed := slices.DeleteFunc(slices.Clone(order[i+1:]), func(later int) bool { return later > number })
		if len(passed) >= slots {
			early++
		}
	}
	return early
}

// workshop runs jobs of one length through the Go client, and notes when they run.
type workshop struct {
	cluster *target
	client  *weir.Client
	slots   int
	length  time.Duration
	// asks is the number of requests that the client has sent with a place.
	asks atomic.Int64

	mu sync.Mutex
	// starts and order have the start and the number of each job that has got a slot.
	starts []time.Time
	order  []int
	// running is the number of jobs that are at work, and mostAtOnce its highest value.
	running, mostAtOnce int
}

func (c *comparison) startWorkshop(slots int, length time.Duration) (*workshop, error) {
	policy, err := c.writePolicy(fmt.Appendf(nil, queuePolicy, slots))
	if err != nil {
		return nil, err
	}
	cluster, err := c.startWeir(c.ctx, 3, policy)
	if err != nil {
		return nil, err
	}
	w := &workshop{cluster: cluster, slots: slots, length: length}
	config := weir.Config{WhenAway: weir.Failing, MaxWaiting: 10_000, Log: slog.New(slog.DiscardHandler)}
	config.HTTPClient = &http.Client{Transport: &askCounter{&http.Transport{MaxIdleConnsPerHost: 64}, &w.asks}}
	for _, host := range cluster.hosts {
		config.Nodes = append(config.Nodes, "http://"+host)
	}
	if w.client, err = weir.New(config); err != nil {
		cluster.stop()
		return nil, err
	}
	return w, nil
}

func (w *workshop) stop() {
	w.client.Close()
	w.cluster.stop()
}

// run waits for a slot, and then works.
func (w *workshop) run(ctx context.Context, number int) error {
	permit, err := w.client.Acquire(ctx, weir.Request{Buckets: []string{"jobs"}, Caller: weir.Caller{Account: fmt.Sprint(number)}})
	if err != nil {
		return err
	}
	defer permit.Finish(http.StatusOK)
	w.mu.Lock()
	w.starts = append(w.starts, time.Now())
	w.order = append(w.order, number)
	w.running++
	w.mostAtOnce = max(w.mostAtOnce, w.running)
	w.mu.Unlock()

	time.Sleep(w.length)

	w.mu.Lock()
	defer w.mu.Unlock()
	w.running--
	return nil
}

// keepBusy lets so many workers run one job after another until measure returns. It fails if a job is refused, or if more
// jobs run than there are slots.
func (w *workshop) keepBusy(ctx context.Context, workers int, measure func()) error {
	ctx, end := context.WithCancelCause(ctx)
	var all sync.WaitGroup
	for number := range workers {
		all.Go(func() {
			for ctx.Err() == nil {
				if err := w.run(ctx, number); err != nil {
					end(err)
				}
			}
		})
		time.Sleep(w.length / time.Duration(workers)) // otherwise all slots would become free at the same instants
	}
	measure()
	err := context.Cause(ctx)
	end(nil)
	all.Wait()
	if w.mostAtOnce > w.slots {
		return fmt.Errorf("%d jobs have run at once in %d slots", w.mostAtOnce, w.slots)
	}
	return err
}

// usedShare returns the share of a time span in which the slots had a job at work.
func (w *workshop) usedShare(from, to time.Time) float64 {
	w.mu.Lock()
	defer w.mu.Unlock()
	var used time.Duration
	for _, start := range w.starts {
		begins := start.Sub(from)
		used += max(min(begins+w.length, to.Sub(from))-max(begins, 0), 0)
	}
	return used.Seconds() / to.Sub(from).Seconds() / float64(w.slots)
}

// askCounter counts the requests with a place in the calls that pass through it.
type askCounter struct {
	next http.RoundTripper
	asks *atomic.Int64
}

func (a *askCounter) RoundTrip(r *http.Request) (*http.Response, error) {
	if r.Body == nil {
		return a.next.RoundTrip(r)
	}
	body, err := io.ReadAll(r.Body)
	if err := errors.Join(err, r.Body.Close()); err != nil {
		return nil, err
	}
	a.asks.Add(int64(bytes.Count(body, []byte(`"place":`))))
	r = r.Clone(r.Context())
	r.Body = io.NopCloser(bytes.NewReader(body))
	return a.next.RoundTrip(r)
}
