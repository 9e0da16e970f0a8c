package load

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/HdrHistogram/hdrhistogram-go"
)

// Config configures a run.
type Config struct {
	Dial        func(worker int) (Caller, error) // each worker has its own caller
	Connections int                              // workers
	Rate        float64                          // calls a second of all workers (open loop); 0: as fast as the target answers (closed loop)
	Pause       time.Duration                    // mean time that each worker of a closed loop waits before a call
	Warmup      time.Duration                    // not measured, but verified
	Duration    time.Duration                    // measured
	Batch       int                              // decisions in one call
	Spread      Spread
	Keys        uint64 // number of keys; unused by Hot and New
	First       uint64 // number of the first key, so that runs have different keys
	Fill        bool   // first call once for each key
	Model       Model  // expected bucket of each key; zero: not verified
	Seed        uint64

	KeepLatencies bool // so that percentiles can span several runs

	Until <-chan struct{} // ends an open loop before its Duration; nil: never

	CPU      func() (time.Duration, error) // processor time of the target so far; nil: not measured
	Progress io.Writer                     // gets a line each second; nil: none
}

const (
	sampleEvery = 1000            // one in this many calls is inspected
	graceAtEnd  = 5 * time.Second // for the late calls of an open loop
)

// Check validates the configuration.
func (c *Config) Check() error {
	switch {
	case c.Connections < 1:
		return errors.New("at least one connection is required")
	case c.Batch < 1 || c.Batch > 1000:
		return fmt.Errorf("a batch of %d is not within 1 to 1000", c.Batch)
	case c.Duration <= 0 || c.Warmup < 0:
		return errors.New("a run takes some time")
	case c.Rate < 0:
		return fmt.Errorf("%v calls a second are none", c.Rate)
	case c.Keys < 1 && (c.Spread == Uniform || c.Spread == Zipf):
		return errors.New("at least one key is required")
	case c.Model.Limit < 0 || c.Model.Limit > 0 && c.Model.Window <= 0:
		return errors.New("a limit has a window")
	}
	return nil
}

// run is a run in progress.
type run struct {
	Config
	book       *book
	began      time.Time     // of the warm-up
	from, to   time.Duration // measured interval, since began
	workers    []*worker
	done       atomic.Int64 // calls, for the progress
	failures   atomic.Int64
	cpu        time.Duration // of the target
	ownCPU     time.Duration
	cpuFailure error
}

// worker is one connection with its measurements.
type worker struct {
	*run
	number    int
	caller    Caller
	keys      []uint64
	verdicts  []Verdict
	pick      picker
	histogram *hdrhistogram.Histogram
	oversleep *hdrhistogram.Histogram // how late its timer woke it
	busy      time.Duration           // in measured calls
	calls     int64                   // measured
	made      int64                   // in all
	result    Result
}

// Run executes a run and returns its result. It returns an error if the context ends early.
func Run(ctx context.Context, config Config) (*Result, error) {
	if config.Spread == Hot {
		config.Keys = 1
	}
	if err := config.Check(); err != nil {
		return nil, fmt.Errorf("load: %w", err)
	}
	r := &run{Config: config, from: config.Warmup, to: config.Warmup + config.Duration}
	r.book = newBook(config.Model, config.Spread, config.Keys)
	defer r.close()
	for i := range config.Connections {
		caller, err := config.Dial(i)
		if err != nil {
			return nil, fmt.Errorf("load: %w", err)
		}
		random := rand.New(rand.NewPCG(config.Seed, uint64(i)))
		r.workers = append(r.workers, &worker{
			run: r, number: i, caller: caller,
			keys: make([]uint64, config.Batch), verdicts: make([]Verdict, config.Batch),
			pick:      config.Spread.picker(random, config.Keys, i, config.Connections),
			histogram: newHistogram(),
			oversleep: hdrhistogram.New(int64(time.Microsecond), int64(2*time.Minute), 1),
			result:    Result{Errors: make(map[string]int64)},
		})
	}
	r.began = time.Now()
	if config.Fill && config.Spread != New {
		r.each(func(w *worker) { w.fill(ctx) })
	}
	// Times keep counting from the start of the warm-up.
	offset := time.Since(r.began)
	r.from, r.to = r.from+offset, r.to+offset
	watching, stop := context.WithCancel(ctx)
	var watchers sync.WaitGroup
	watchers.Go(func() { r.measureCPU(watching) })
	if config.Progress != nil {
		watchers.Go(func() { r.report(watching, offset) })
	}
	r.each(func(w *worker) {
		if config.Rate > 0 {
			w.open(ctx, offset)
		} else {
			w.closed(ctx)
		}
	})
	stop()
	watchers.Wait()
	if config.Until != nil {
		r.Duration = min(r.Duration, time.Since(r.began)-r.from)
	}
	if err := ctx.Err(); err != nil {
		return nil, fmt.Errorf("load: %w", err)
	}
	return r.result(), nil
}

func (r *run) each(do func(*worker)) {
	var workers sync.WaitGroup
	for _, w := range r.workers {
		workers.Go(func() { do(w) })
	}
	workers.Wait()
}

func (r *run) close() {
	for _, w := range r.workers {
		w.caller.Close()
	}
}

// fill makes calls for each key once.
func (w *worker) fill(ctx context.Context) {
	next := counting(w.number, w.Connections)
	for key := next(); key < w.Keys && ctx.Err() == nil; {
		n := 0
		for ; n < w.Batch && key < w.Keys; n++ {
			w.keys[n], key = key, next()
		}
		for i := n; i < w.Batch; i++ {
			w.keys[i] = w.keys[n-1] // the number of keys in a body is fixed
		}
		w.call(time.Since(w.began))
	}
}

// closed runs a closed loop.
func (w *worker) closed(ctx context.Context) {
	for ctx.Err() == nil {
		if w.Pause > 0 {
			time.Sleep(w.Pause/2 + rand.N(w.Pause)) // varied, so that the workers do not call in step
		}
		sent := time.Since(w.began)
		if sent >= w.to {
			return
		}
		w.choose()
		answered, ok := w.call(sent)
		if ok && sent >= w.from { // also if it ends late, or a short run would miss its slowest calls
			w.record(answered - sent)
		}
	}
}

// open runs an open loop. Late calls start at once.
func (w *worker) open(ctx context.Context, offset time.Duration) {
	every := time.Duration(float64(w.Connections) / w.Rate * float64(time.Second))
	intended := offset + every*time.Duration(w.number)/time.Duration(w.Connections)
	timer := time.NewTimer(0)
	defer timer.Stop()
	for ; intended < w.to; intended += every {
		sent := time.Since(w.began)
		if wait := intended - sent; wait > 0 {
			timer.Reset(wait)
			select {
			case <-timer.C:
			case <-ctx.Done():
				return
			}
			sent = time.Since(w.began)
			if intended >= w.from {
				w.oversleep.RecordValue(int64(sent - intended))
			}
		}
		select {
		case <-ctx.Done():
			return
		case <-w.Until:
			return
		default:
		}
		if sent > w.to+graceAtEnd {
			w.result.Unsent += int64((w.to-intended-1)/every) + 1
			return
		}
		w.choose()
		if answered, ok := w.call(sent); ok && intended >= w.from {
			w.record(answered - intended)
			w.busy += time.Since(w.began) - sent
		}
	}
}

func (w *worker) choose() {
	for i := range w.keys {
		w.keys[i] = w.pick()
	}
}

// call makes one call about the chosen keys and records the answer.
func (w *worker) call(sent time.Duration) (answered time.Duration, ok bool) {
	for i := range w.keys {
		w.keys[i] += w.First
	}
	w.made++
	inspect := w.made%sampleEvery == 1
	err := w.caller.Call(w.keys, w.verdicts, inspect)
	answered = time.Since(w.began)
	if f, ok := w.caller.(finisher); ok {
		err = cmp.Or(err, f.Finish())
	}
	w.done.Add(1)
	if err != nil {
		w.failures.Add(1)
		w.result.Errors[describe(err)]++
		return answered, false
	}
	if inspect {
		w.result.Sampled++
	}
	for i, key := range w.keys {
		w.book.note(key-w.First, sent, answered, w.verdicts[i])
		switch {
		case w.verdicts[i]&Allowed != 0:
			w.result.Admitted++
		default:
			w.result.Refused++
		}
		if w.verdicts[i]&Degraded != 0 {
			w.result.Degraded++
		}
	}
	return answered, true
}

// describe removes addresses from an error, so that the same error counts as one.
func describe(err error) string {
	if op, ok := errors.AsType[*net.OpError](err); ok {
		return op.Op + ": " + op.Err.Error()
	}
	return err.Error()
}

func (w *worker) record(latency time.Duration) {
	w.histogram.RecordValue(min(int64(latency), w.histogram.HighestTrackableValue()))
	w.calls++
	if w.KeepLatencies {
		w.result.Latencies = append(w.result.Latencies, float64(latency)/float64(time.Microsecond))
	}
}

// measureCPU measures the processor time of the target and of this process.
func (r *run) measureCPU(ctx context.Context) {
	var at, own [2]time.Duration
	for i, when := range []time.Duration{r.from, r.to} {
		select {
		case <-time.After(when - time.Since(r.began)):
		case <-ctx.Done():
			// The workers may end slightly earlier.
		}
		if own[i], r.cpuFailure = ownCPU(); r.cpuFailure == nil && r.CPU != nil {
			at[i], r.cpuFailure = r.CPU()
		}
		if r.cpuFailure != nil {
			return
		}
	}
	r.cpu, r.ownCPU = at[1]-at[0], own[1]-own[0]
}

// ownCPU returns the processor time of this process.
func ownCPU() (time.Duration, error) {
	var used syscall.Rusage
	err := syscall.Getrusage(syscall.RUSAGE_SELF, &used)
	return time.Duration(used.Utime.Nano() + used.Stime.Nano()), err
}

// report writes a line of progress each second.
func (r *run) report(ctx context.Context, offset time.Duration) {
	tick := time.NewTicker(time.Second)
	defer tick.Stop()
	before := r.done.Load()
	for {
		select {
		case <-tick.C:
		case <-ctx.Done():
			fmt.Fprintln(r.Progress)
			return
		}
		done := r.done.Load()
		fmt.Fprintf(r.Progress, "\r%4.0f s of %.0f  %8d calls/s  %d errors ", (time.Since(r.began) - offset).Seconds(),
			(r.Warmup + r.Duration).Seconds(), done-before, r.failures.Load())
		before = done
	}
}

// result merges the results of the workers.
func (r *run) result() *Result {
	all := newHistogram()
	oversleep := newHistogram()
	res := &Result{
		Connections: r.Connections, Rate: r.Rate, Batch: r.Batch, Spread: r.Spread, Keys: r.Keys,
		Seconds: r.Duration.Seconds(), Errors: make(map[string]int64),
	}
	for _, w := range r.workers {
		all.Merge(w.histogram)
		oversleep.Merge(w.oversleep)
		res.Busy += w.busy.Seconds() / res.Seconds / float64(r.Connections)
		res.Calls += w.calls
		res.Latencies = append(res.Latencies, w.result.Latencies...)
		res.Admitted += w.result.Admitted
		res.Refused += w.result.Refused
		res.Degraded += w.result.Degraded
		res.Sampled += w.result.Sampled
		res.Unsent += w.result.Unsent
		for what, n := range w.result.Errors {
			res.Errors[what] += n
		}
	}
	res.CallsPerSecond = float64(res.Calls) / res.Seconds
	res.DecisionsPerSecond = res.CallsPerSecond * float64(r.Batch)
	res.Latency = percentiles(all)
	res.Oversleep = percentiles(oversleep).P99
	if res.Calls > 0 {
		res.ServerCPU = float64(r.cpu.Nanoseconds()) / 1000 / float64(res.Calls)
		res.ClientCPU = float64(r.ownCPU.Nanoseconds()) / 1000 / float64(res.Calls)
	}
	res.Faults = r.book.faults()
	if r.cpuFailure != nil {
		res.Faults = append(res.Faults, r.cpuFailure.Error())
	}
	if res.Degraded > 0 {
		res.Faults = append(res.Faults, fmt.Sprintf("%d decisions were degraded", res.Degraded))
	}
	if res.Calls == 0 {
		res.Faults = append(res.Faults, "nothing was answered while it was measured")
	}
	res.Verified = len(res.Errors) == 0 && len(res.Faults) == 0 && res.Unsent == 0
	return res
}
