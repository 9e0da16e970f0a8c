package client

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"time"

	"weir/bench/load"
)

// Run configures one run.
type Run struct {
	Route  string `json:"route"` // of the policy; its bucket has the limit below
	Limit  int64  `json:"limit"` // of each key; weir reads it from the policy, the Redis script from here
	Every  int64  `json:"every"` // microseconds until a unit drains; also for the Redis script
	Teams  bool   `json:"teams"` // each key has its own address, and a hundred share an organisation; in Go only
	Keys   uint64 `json:"keys"`
	First  uint64 `json:"first"`   // number of the first key
	AtOnce int    `json:"at_once"` // concurrent requests, at most 512
	Pause  int64  `json:"pause"`   // mean milliseconds that each caller waits before a request

	// Milliseconds before and during the measurement.
	Warmup   int64 `json:"warmup"`
	Duration int64 `json:"duration"`
}

const maxAtOnce = 512

// Serve executes runs against a server through the client with that name. It reads each [Run] as a
// line of JSON, and writes its [load.Result].
func Serve(ctx context.Context, name, address string, runs io.Reader, results io.Writer) error {
	client, err := newClient(name, address)
	if err != nil {
		return err
	}
	in, out := json.NewDecoder(runs), json.NewEncoder(results)
	for {
		run := new(Run)
		if err := in.Decode(run); errors.Is(err, io.EOF) {
			return nil
		} else if err != nil {
			return err
		}
		result, err := load.Run(ctx, load.Config{
			Dial:        func(int) (load.Caller, error) { return newWorker(client, run), nil },
			Connections: run.AtOnce, Batch: 1, Spread: load.Uniform, Keys: run.Keys, First: run.First, Seed: rand.Uint64(),
			Fill:     run.Limit == 1, // larger buckets would drain before the run begins
			Pause:    time.Duration(run.Pause) * time.Millisecond,
			Warmup:   time.Duration(run.Warmup) * time.Millisecond,
			Duration: time.Duration(run.Duration) * time.Millisecond,
			Model:    load.Model{Limit: run.Limit, Window: time.Duration(run.Limit*run.Every) * time.Microsecond},
		})
		if err != nil {
			return err
		}
		if err := out.Encode(result); err != nil {
			return err
		}
	}
}

// worker sends one request after another. Its context can be cancelled but has no deadline, like that
// of an HTTP request.
type worker struct {
	ask    ask
	run    *Run
	ctx    context.Context
	cancel context.CancelFunc
}

func newWorker(ask ask, run *Run) *worker {
	ctx, cancel := context.WithCancel(context.Background())
	return &worker{ask, run, ctx, cancel}
}

// Call implements [load.Caller], for one key.
func (w *worker) Call(keys []uint64, verdicts []load.Verdict, _ bool) (err error) {
	verdicts[0], err = w.ask(w.ctx, w.run, fmt.Sprintf("%012d", keys[0]))
	return err
}

// Close implements [load.Caller].
func (w *worker) Close() error {
	w.cancel()
	return nil
}
