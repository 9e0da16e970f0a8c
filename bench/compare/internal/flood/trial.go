package flood

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"syscall"
	"time"

	"golang.org/x/sync/errgroup"

	"weir/bench/compare/internal/process"
)

const (
	recovery = 2 * time.Second        // from the end of a flood to the probe
	probe    = 500 * time.Millisecond // in which the bystander measures the latency again
	patience = 30 * time.Second       // for counts to come to rest
)

// Client is a [Server] or [Sentinel].
type Client interface {
	ask(context.Context, request) answer
	counts(context.Context, []key) (map[key]int, error)
}

// Server is [Weir] or [Redis].
type Server interface {
	Client
	command(Sender) []string
}

// Trial plays one row against servers that have counted nothing yet.
type Trial struct {
	Row
	Seconds   int
	Network   *Network
	Server    Server
	Hosts     []string
	Processes []*process.Process // of the hosts
	Target    string             // the only host to flood; "": all

	// Settle waits until the first n hosts are at rest, and returns how many partitions they have ever taken over.
	Settle func(n int) (takeOvers int, err error)
}

// Result is the result of a trial.
type Result struct {
	Row           Row
	Server        string
	Flood         Answers
	During, After Calls
	Audit
	TakeOvers int   // partitions
	Peak      int64 // resident bytes of the largest process that stays in service
}

// Run runs the trial.
func (t *Trial) Run(ctx context.Context) (*Result, error) {
	b := &bystander{ask: t.Server.ask, ledger: newLedger()}
	if err := t.warm(ctx, b); err != nil {
		return nil, err
	}
	before, err := t.Settle(len(t.Hosts))
	if err != nil {
		return nil, err
	}
	opening, err := t.Server.counts(ctx, b.ledger.keys())
	if err != nil {
		return nil, err
	}
	b.ledger.open(opening)
	r := &Result{Row: t.Row}
	if err := t.play(ctx, b, r); err != nil {
		return nil, err
	}
	after, err := t.Settle(len(t.survivors()))
	if err != nil {
		return nil, fmt.Errorf("the servers do not come to rest (flood %+v, bystander %+v): %w", r.Flood, r.During, err)
	}
	r.TakeOvers = max(0, after-before)
	if r.Peak, err = t.peak(); err != nil {
		return nil, err
	}
	counts, err := finalCounts(ctx, t.Server, b.ledger.keys())
	r.Audit = b.ledger.audit(counts)
	return r, err
}

func (t *Trial) warm(ctx context.Context, b *bystander) error {
	if t.flooded() {
		others := &bystander{ask: t.Server.ask, ledger: newLedger()}
		if err := others.warm(ctx, floodWarmup()); err != nil {
			return err
		}
	}
	return b.warm(ctx, bystanderWarmup())
}

func (t *Trial) duration() time.Duration { return time.Duration(t.Seconds) * time.Second }

// play lets the bystander send its requests, and meanwhile does what the row says.
func (t *Trial) play(ctx context.Context, b *bystander, r *Result) error {
	if t.Loss > 0 {
		if err := t.Network.lose(t.Loss); err != nil {
			return err
		}
	}
	began := time.Now()
	failure := began.Add(t.duration() / 3)
	var floodEnded time.Time
	var events errgroup.Group
	if t.flooded() {
		events.Go(func() (err error) {
			r.Flood, err = t.flood(ctx, failure)
			floodEnded = time.Now()
			return err
		})
	}
	for i := range min(t.Stalls.Nodes, len(t.Processes)) {
		events.Go(func() error { return t.stall(ctx, i, began) })
	}
	if t.End != 0 {
		events.Go(func() error { return t.signalAt(ctx, len(t.Processes)-1, t.End, failure) })
	}
	r.During = b.send(ctx, t.Rate, t.duration())
	if err := events.Wait(); err != nil {
		return err
	}
	if t.flooded() {
		sleepUntil(ctx, floodEnded.Add(recovery))
		r.After = b.send(ctx, t.Rate, probe)
	}
	if t.Loss > 0 {
		return t.Network.repair()
	}
	return nil
}

// flood runs a sender for each host. That of a killed node ends with it, because wrk would spend a core on reconnecting.
func (t *Trial) flood(ctx context.Context, failure time.Time) (sum Answers, _ error) {
	contexts := slices.Repeat([]context.Context{ctx}, len(t.Hosts))
	if t.End == syscall.SIGKILL {
		untilKill, cancel := context.WithDeadline(ctx, failure)
		defer cancel()
		contexts[len(contexts)-1] = untilKill
	}
	answers := make([]Answers, len(t.Hosts))
	var senders errgroup.Group
	for i, s := range t.Flood.senders(t.Hosts, t.Seconds) {
		s.Host = cmp.Or(t.Target, s.Host)
		senders.Go(func() (err error) {
			answers[i], err = runSender(contexts[i], t.Server.command(s))
			return err
		})
	}
	err := senders.Wait()
	for _, a := range answers {
		sum.add(a)
	}
	return sum, err
}

// stall stops and resumes a node until the time is over.
func (t *Trial) stall(ctx context.Context, node int, began time.Time) error {
	for at := time.Duration(node) * t.Stalls.Stagger; at < t.duration(); at += t.Stalls.Every {
		if err := t.signalAt(ctx, node, syscall.SIGSTOP, began.Add(at)); err != nil {
			return err
		}
		if err := t.signalAt(ctx, node, syscall.SIGCONT, began.Add(at+t.Stalls.For)); err != nil {
			return err
		}
	}
	return nil
}

func (t *Trial) signalAt(ctx context.Context, node int, signal syscall.Signal, at time.Time) error {
	if !sleepUntil(ctx, at) {
		return ctx.Err()
	}
	return t.Processes[node].Signal(signal)
}

func (t *Trial) survivors() []*process.Process {
	if t.End != 0 {
		return t.Processes[:len(t.Processes)-1]
	}
	return t.Processes
}

func (t *Trial) peak() (largest int64, _ error) {
	for _, p := range t.survivors() {
		size, err := p.Memory("VmHWM")
		if err != nil {
			return 0, err
		}
		largest = max(largest, size)
	}
	return largest, nil
}

// finalCounts reads the counts until they stay the same, because late calls and merges may still change them.
func finalCounts(ctx context.Context, reader Client, keys []key) (map[key]int, error) {
	deadline := time.Now().Add(patience)
	var previous map[key]int
	for {
		counts, err := reader.counts(ctx, keys)
		if err == nil {
			if maps.Equal(counts, previous) {
				return counts, nil
			}
			err = errors.New("they keep changing")
		}
		if time.Now().After(deadline) {
			return nil, fmt.Errorf("reading the counts: %w", err)
		}
		if !sleepUntil(ctx, time.Now().Add(250*time.Millisecond)) {
			return nil, ctx.Err()
		}
		previous = counts
	}
}
