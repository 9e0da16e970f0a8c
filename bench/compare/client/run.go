package client

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"weir/bench/internal/load"
)

// Run configures one run.
type Run struct {
	Route string `json:"route"` // of the policy

	// The limits, for the Redis scripts. weir reads them from its policy.
	Limit     int64 `json:"limit"`      // of each account
	Every     int64 `json:"every"`      // microseconds until a unit drains
	Quota     int64 `json:"quota"`      // of each organisation in a month
	MonthEnds int64 `json:"month_ends"` // Unix time

	// The global bucket of [Chat], as Limit and Every.
	GlobalLimit int64 `json:"global_limit"`
	GlobalEvery int64 `json:"global_every"`

	// Accounts and organisations are ranges of numbers. The accounts are dealt to the organisations in turn.
	First    uint64 `json:"first"`
	Accounts uint64 `json:"accounts"` // 0: each request has a new one
	FirstOrg uint64 `json:"first_org"`
	Orgs     uint64 `json:"orgs"`

	AtOnce int   `json:"at_once"` // concurrent callers; in Python at most 512
	Pause  int64 `json:"pause"`   // mean milliseconds that each caller waits between requests; if any, the result has all latencies

	// A run either sends a number of requests, for one account after another, and only counts the
	// answers. Or it asks for random accounts, for so many milliseconds before and during a measurement.
	Requests uint64 `json:"requests"`
	Warmup   int64  `json:"warmup"`
	Duration int64  `json:"duration"`
}

// NameOf returns the name of an account or an organisation.
func NameOf(number uint64) string { return fmt.Sprintf("%012d", number) }

// OrgOf returns the name of an account's organisation.
func (r *Run) OrgOf(account uint64) string { return NameOf(r.FirstOrg + (account-r.First)%r.Orgs) }

// Serve executes runs through a client. It reads each [Run] as a line of JSON, and writes its
// [load.Result]. The reader of a result must check the number of admissions.
func (clientOf Callers) Serve(ctx context.Context, runs io.Reader, results io.Writer) (err error) {
	in, out := json.NewDecoder(runs), json.NewEncoder(results)
	for {
		run := new(Run)
		if err := in.Decode(run); errors.Is(err, io.EOF) {
			return nil
		} else if err != nil {
			return err
		}
		var result *load.Result
		if run.Requests > 0 {
			result = run.count(ctx, clientOf)
		} else if result, err = run.measure(ctx, clientOf); err != nil {
			return err
		}
		if err := out.Encode(result); err != nil {
			return err
		}
	}
}

// count sends the requests of a run that has a number of them.
func (r *Run) count(ctx context.Context, clientOf Callers) *load.Result {
	result := &load.Result{Connections: r.AtOnce, Errors: make(map[string]int64)}
	var mu sync.Mutex
	var sent atomic.Uint64
	var callers sync.WaitGroup
	began := time.Now()
	for i := range r.AtOnce {
		client := clientOf(i)
		callers.Go(func() {
			for n := sent.Add(1); n <= r.Requests; n = sent.Add(1) {
				allowed, err := client(ctx, r, r.First+(n-1)%r.Accounts)
				mu.Lock()
				switch {
				case err != nil:
					result.Errors[err.Error()]++
				case allowed:
					result.Admitted++
				default:
					result.Refused++
				}
				mu.Unlock()
			}
		})
	}
	callers.Wait()
	result.Seconds = time.Since(began).Seconds()
	result.DecisionsPerSecond = float64(result.Admitted+result.Refused) / result.Seconds
	return result
}

// measure executes a run that has a duration.
func (r *Run) measure(ctx context.Context, clientOf Callers) (*load.Result, error) {
	spread := load.Uniform
	if r.Accounts == 0 {
		spread = load.New
	}
	return load.Run(ctx, load.Config{
		Dial:        func(i int) (load.Caller, error) { return newWorker(clientOf(i), r), nil },
		Connections: r.AtOnce, Batch: 1, Spread: spread, Keys: r.Accounts, First: r.First, Seed: rand.Uint64(),
		KeepLatencies: r.Pause > 0,
		Pause:         time.Duration(r.Pause) * time.Millisecond,
		Warmup:        time.Duration(r.Warmup) * time.Millisecond,
		Duration:      time.Duration(r.Duration) * time.Millisecond,
	})
}

// worker sends one request after another. Its context can be cancelled but has no deadline, like that
// of an HTTP request.
type worker struct {
	ask    Ask
	run    *Run
	ctx    context.Context
	cancel context.CancelFunc
}

func newWorker(ask Ask, run *Run) *worker {
	ctx, cancel := context.WithCancel(context.Background())
	return &worker{ask, run, ctx, cancel}
}

// Call implements [load.Caller], for one key.
func (w *worker) Call(keys []uint64, verdicts []load.Verdict, _ bool) error {
	allowed, err := w.ask(w.ctx, w.run, keys[0])
	if verdicts[0] = load.Refused; allowed {
		verdicts[0] = load.Allowed
	}
	return err
}

// Close implements [load.Caller].
func (w *worker) Close() error {
	w.cancel()
	return nil
}
