package flood

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"
)

const (
	workers  = 8
	interval = 20 * time.Millisecond // between two requests of a worker; a request that takes longer has waited
	leadIn   = time.Second           // of traffic before the event
	ending   = 5 * time.Second       // the last part of a trial, which shows whether the waiting goes on
)

// Failover measures what the end of one server costs workers that each serve one request at a time.
type Failover struct {
	Duration time.Duration          // from the event on
	Connect  func() (Client, error) // returns a new client
	Event    func() error           // ends the server
	Settle   func() error           // waits until the other servers have replaced it
}

// Outage is the result of a [Failover]. It has the requests that ended after the event began.
type Outage struct {
	Event, Server                  string
	Answered, Unanswered, Degraded int
	Waited, WaitedAtEnd            time.Duration // the mean of the workers
	Audit
}

// call is a request of a worker. Its times count from the event.
type call struct {
	answer
	began, ended time.Duration
}

// worker has a client and customers of its own.
type worker struct {
	client  Client
	ledger  *ledger
	account uint64 // of its next request
}

// Run runs the trial against servers that have counted nothing yet.
func (f *Failover) Run(ctx context.Context) (*Outage, error) {
	l := newLedger()
	var all []*worker
	for i := range uint64(workers) {
		client, err := f.Connect()
		if err != nil {
			return nil, err
		}
		w := &worker{client: client, ledger: l, account: i}
		if err := w.warm(ctx); err != nil {
			return nil, err
		}
		all = append(all, w)
	}
	reader, err := f.Connect()
	if err != nil {
		return nil, err
	}
	opening, err := reader.counts(ctx, l.keys())
	if err != nil {
		return nil, err
	}
	l.open(opening)
	calls, err := f.play(ctx, all)
	if err != nil {
		return nil, err
	}
	outage, err := f.summarize(calls)
	if err != nil {
		return nil, err
	}
	if err := f.Settle(); err != nil {
		return nil, fmt.Errorf("the server was not replaced (%d requests went unanswered): %w", outage.Unanswered, err)
	}
	counts, err := finalCounts(ctx, reader, l.keys())
	outage.Audit = l.audit(counts)
	return outage, err
}

// play lets the workers send their requests, evenly staggered, and meanwhile ends the server.
func (f *Failover) play(ctx context.Context, all []*worker) ([]call, error) {
	event := time.Now().Add(leadIn)
	calls := make([][]call, len(all))
	group, ctx := errgroup.WithContext(ctx)
	for i, w := range all {
		group.Go(func() error {
			calls[i] = w.work(ctx, event, time.Duration(i)*interval/workers-leadIn, f.Duration)
			return ctx.Err()
		})
	}
	group.Go(func() error {
		if !sleepUntil(ctx, event) {
			return ctx.Err()
		}
		return f.Event()
	})
	err := group.Wait()
	return slices.Concat(calls...), err
}

func (f *Failover) summarize(calls []call) (*Outage, error) {
	o := new(Outage)
	for _, c := range calls {
		if c.ended < 0 {
			if !c.allowed || c.degraded {
				return nil, fmt.Errorf("a request before the event was degraded or not allowed (error: %v)", c.err)
			}
			continue
		}
		switch {
		case c.err != nil:
			o.Unanswered++
		case !c.allowed:
			return nil, errors.New("a request within its limits was refused")
		case c.degraded:
			o.Answered++
			o.Degraded++
		default:
			o.Answered++
		}
		o.Waited += c.waitBetween(0, f.Duration) / workers
		o.WaitedAtEnd += c.waitBetween(max(0, f.Duration-ending), f.Duration) / workers
	}
	return o, nil
}

// waitBetween returns how much of the call lies between two times, or 0 if it was quick.
func (c call) waitBetween(from, to time.Duration) time.Duration {
	if c.ended-c.began <= interval {
		return 0
	}
	return max(0, min(c.ended, to)-max(c.began, from))
}

// warm sends a request for each of the worker's accounts.
func (w *worker) warm(ctx context.Context) error {
	for range bystanderAccounts / workers {
		if a := w.ask(ctx); !a.allowed {
			return fmt.Errorf("a request of the warm-up was not allowed (error: %v)", a.err)
		}
	}
	return nil
}

// work sends requests between two times, which count from the event. It does not make up for the time that it has waited.
func (w *worker) work(ctx context.Context, event time.Time, from, to time.Duration) (calls []call) {
	for due := from; due < to; {
		if !sleepUntil(ctx, event.Add(due)) {
			break
		}
		c := call{began: time.Since(event)}
		c.answer = w.ask(ctx)
		c.ended = time.Since(event)
		calls = append(calls, c)
		due = max(due+interval, c.ended)
	}
	return calls
}

func (w *worker) ask(ctx context.Context) answer {
	r := search(w.account, w.account%bystanderOrgs)
	w.account = (w.account + workers) % bystanderAccounts
	a := w.client.ask(ctx, r)
	w.ledger.note(r.key, a)
	return a
}

// OutageHeading has the first lines of a table in Markdown.
const OutageHeading = "| event  | server        | answered | unanswered | degraded | waited | in the last 5 s | lost  | extra |\n" +
	"|---|---|---|---|---|---|---|---|---|\n"

// Line returns the outage as a line of the table.
func (o *Outage) Line() string {
	return fmt.Sprintf("| %-6s | %-13s | %-8s | %-10s | %-8s | %-6.2f | %-15.2f | %-5s | %-5s |\n", o.Event, o.Server,
		count(o.Answered), count(o.Unanswered), count(o.Degraded), o.Waited.Seconds(), o.WaitedAtEnd.Seconds(), count(o.Lost), count(o.Extra))
}
