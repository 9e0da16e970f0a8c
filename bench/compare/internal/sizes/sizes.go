// Package sizes measures what grows with the number of nodes: the work of a start, a join and a death, the idle CPU time,
// and the cost of a decision. [Tenant] measures the failures of a node that has one large partition.
// Ledgers verify the counts. It needs Linux, and ss of iproute2.
package sizes

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"weir/bench/compare/internal/process"
)

const (
	customers = 10_000
	regulars  = 100                   // the customers of the light load
	lightLoad = 20 * time.Millisecond // between two of its requests
)

const policyText = `version: 1
buckets:
  light:    {limit: 1_000_000, period: 366d, key: [params.org]}
  reported: {limit: 1_000_000, period: %.0fs, key: [params.org], report: true}
`

// Trial is one cluster's part of the measurement.
type Trial struct {
	Binary    string
	Directory string // for its files
	Nodes     int
	DryRun    bool // DryRun says that the trial ends once its nodes have answered.

	// The reported bucket has periods of this length, of which one ends at PeriodEnds. That must be [Trial.Lead] ahead.
	Period     time.Duration
	PeriodEnds time.Time
}

// Lead returns how long the trial may take until it is ready for the end of the period.
func (t Trial) Lead() time.Duration {
	return 15*time.Second + aftermath + time.Duration(t.Nodes)*3*time.Second
}

// Result has the figures of a trial.
type Result struct {
	Nodes                    int
	Start, Join, Death, Zone Settling // a join is the median of the restarts
	Idle, Light              float64  // cores that a node uses without requests, and under light load
	Alone, InTen, First      Cost
	Takes, Degraded          int64
}

// Settling is the time until a cluster has settled, and the CPU time of all nodes meanwhile.
type Settling struct{ Time, CPU time.Duration }

// Cost is what a decision adds to the work of all nodes under light load.
type Cost struct {
	CPU   time.Duration
	Bytes float64 // between nodes

	Missed bool // a node may have missed a peer, so there are no figures
}

// run is a running trial.
type run struct {
	Trial
	*cluster
	ctx     context.Context
	result  Result
	ledgers []*ledger
	base    usage // of a second under light load
}

// Run plays the trial. It returns an error if a call fails, or a count differs from its ledger.
func (t Trial) Run(ctx context.Context) (Result, error) {
	addresses, err := process.FreeAddresses(t.Nodes)
	if err != nil {
		return Result{}, err
	}
	c := &cluster{
		binary: t.Binary, directory: t.Directory, policy: filepath.Join(t.Directory, "policy.yaml"),
		addresses: addresses, nodes: make([]*process.Process, t.Nodes), shown: make([]bool, t.Nodes),
	}
	if err := os.WriteFile(c.policy, fmt.Appendf(nil, policyText, t.Period.Seconds()), 0o600); err != nil {
		return Result{}, err
	}
	defer func() { c.kill(c.running()...) }()
	r := &run{Trial: t, cluster: c, ctx: ctx, result: Result{Nodes: t.Nodes}, ledgers: []*ledger{newLedger("light", regulars)}}
	if t.DryRun {
		return r.result, c.dryRun(ctx, r.ledgers...)
	}
	for _, step := range []func() error{
		r.underLoad(r.startAll), r.idle, r.underLoad(r.decisions), r.underLoad(r.restartEach), r.underLoad(r.loseNode), r.underLoad(r.loseZone),
	} {
		if err := step(); err != nil {
			return Result{}, fmt.Errorf("%d nodes: %w", t.Nodes, err)
		}
	}
	for _, l := range r.ledgers {
		r.count(l)
	}
	return r.result, nil
}

func (r *run) count(l *ledger) {
	takes, degraded := l.takes()
	r.result.Takes += takes
	r.result.Degraded += degraded
}

// underLoad returns a step that runs under light load, and is followed by a check of all counts.
func (r *run) underLoad(step func() error) func() error {
	return func() error {
		ctx, cancel := context.WithCancel(r.ctx)
		asked := make(chan error, 1)
		go func() { asked <- r.askLightly(ctx, r.ledgers[0]) }()
		err := step()
		cancel()
		err = errors.Join(err, <-asked)
		for _, l := range r.ledgers {
			if err == nil {
				err = r.verify(l)
			}
		}
		return err
	}
}

func (c *cluster) askLightly(ctx context.Context, l *ledger) error {
	caller := c.newCaller(0)
	defer caller.close()
	for i := 0; sleep(ctx, lightLoad) == nil; i++ {
		if _, err := caller.ask(l, "take", i%regulars, 1); err != nil && !errors.Is(err, errNoNode) {
			return err
		}
	}
	return nil
}

// settling measures a change, which returns when the cluster has settled.
func (r *run) settling(change func() error) (Settling, error) {
	before, errBefore := r.cpu()
	began := time.Now()
	err := change()
	took := time.Since(began)
	after, errAfter := r.cpu()
	return Settling{took, after - before}, errors.Join(errBefore, err, errAfter)
}

// every returns every so many of the nodes, from the first on.
func (r *run) every(step int) (nodes []int) {
	for i := 0; i < r.Nodes; i += step {
		nodes = append(nodes, i)
	}
	return nodes
}

func (r *run) startAll() (err error) {
	r.result.Start, err = r.settling(func() error { return r.start(r.ctx, r.every(1)...) })
	return err
}

func (r *run) restartEach() error {
	var times, cpus []time.Duration
	for i := range r.Nodes {
		r.stop(i)
		if err := r.settle(r.ctx); err != nil {
			return err
		}
		join, err := r.settling(func() error { return r.start(r.ctx, i) })
		if err != nil {
			return err
		}
		times = append(times, join.Time)
		cpus = append(cpus, join.CPU)
	}
	slices.Sort(times)
	slices.Sort(cpus)
	r.result.Join = Settling{times[r.Nodes/2], cpus[r.Nodes/2]}
	return nil
}

func (r *run) loseNode() (err error) {
	r.kill(0)
	if r.result.Death, err = r.settling(func() error { return r.settle(r.ctx) }); err != nil {
		return err
	}
	return r.start(r.ctx, 0)
}

func (r *run) loseZone() (err error) {
	r.kill(r.every(zones)...)
	r.result.Zone, err = r.settling(func() error { return r.settle(r.ctx) })
	return err
}

// usage is the work of all nodes in a time.
type usage struct {
	seconds, cpu, bytes float64
	missed              bool // see [misses]
}

func (r *run) usageOf(work func() error) (usage, error) {
	before, errBefore := r.traffic(r.ctx)
	began := time.Now()
	spent, err := r.settling(work)
	missed := r.misses.since(began)
	after, errAfter := r.traffic(r.ctx)
	return usage{spent.Time.Seconds(), spent.CPU.Seconds(), float64(after - before), missed}, errors.Join(errBefore, err, errAfter)
}

// perSecond returns the usage of a second, after a pause in which nodes can begin or end their rest.
func (r *run) perSecond() (usage, error) {
	if err := sleep(r.ctx, 2*time.Second); err != nil {
		return usage{}, err
	}
	u, err := r.usageOf(func() error { return sleep(r.ctx, 3*time.Second) })
	return usage{1, u.cpu / u.seconds, u.bytes / u.seconds, u.missed}, err
}

func (r *run) idle() error {
	u, err := r.perSecond()
	r.result.Idle = u.cpu / float64(r.Nodes)
	return err
}

// decisions measures takes of known customers, and then their first ones of the next period.
func (r *run) decisions() (err error) {
	l := newLedger("reported", customers)
	if err := errors.Join(r.takeAll(l, 100), sleep(r.ctx, aftermath)); err != nil { // such batches can starve nodes
		return err
	}
	if r.base, err = r.perSecond(); err != nil {
		return err
	}
	r.result.Light = r.base.cpu / float64(r.Nodes)
	if r.result.Alone, err = r.costOf(l, 1); err != nil {
		return err
	}
	if r.result.InTen, err = r.costOf(l, 10); err != nil {
		return err
	}
	if err := r.verify(l); time.Now().After(r.PeriodEnds) {
		return errors.New("the period has ended too early; this machine is too slow or busy")
	} else if err != nil {
		return err
	}
	r.count(l)

	if err := sleep(r.ctx, time.Until(r.PeriodEnds)+100*time.Millisecond); err != nil {
		return err
	}
	l = newLedger("reported", customers)
	r.ledgers = append(r.ledgers, l)
	if r.result.First, err = r.costOf(l, 1); err != nil {
		return err
	}
	return r.verifyList()
}

// costOf measures one take of each customer, with a second for replicas, names and disks.
func (r *run) costOf(l *ledger, batch int) (Cost, error) {
	u, err := r.usageOf(func() error { return errors.Join(r.takeAll(l, batch), sleep(r.ctx, time.Second)) })
	return u.costBeyond(r.base), err
}

// costBeyond returns what each customer has added to the usual work of a second.
func (u usage) costBeyond(base usage) Cost {
	if u.missed || base.missed {
		return Cost{Missed: true}
	}
	cpu := (u.cpu - base.cpu*u.seconds) / customers
	return Cost{CPU: time.Duration(cpu * float64(time.Second)), Bytes: (u.bytes - base.bytes*u.seconds) / customers}
}

// verifyList checks that the list of the running period has all customers.
func (r *run) verifyList() error {
	text, err := get(r.ctx, r.addresses[0].Admin, "/v1/usage?bucket=reported&limit=1")
	if err != nil {
		return err
	}
	var list struct {
		Total      int
		Incomplete []string
	}
	if err := json.Unmarshal(text, &list); err != nil || list.Total != customers || len(list.Incomplete) > 0 {
		return fmt.Errorf("the list of usage is invalid or incomplete: %v %.200s", list.Incomplete, text)
	}
	return nil
}

func sleep(ctx context.Context, while time.Duration) error {
	select {
	case <-time.After(while):
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}
