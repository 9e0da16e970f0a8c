package sizes

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"weir/bench/compare/internal/process"
	"weir/bench/internal/report"
)

const tenantPolicy = `version: 1
buckets:
  other: {limit: 1_000_000, period: 366d, key: [params.org]}
  large: {limit: 1000, %s: 366d, key: [params.org, caller]}
`

const (
	tenantNodes = 3
	sampled     = 2000                 // the other tenants, and the large one's users that get calls during an event
	callEvery   = 5 * time.Millisecond // for each of the callers
	outage      = 2 * time.Second      // of a node that hangs or is killed
	quiet       = 2 * time.Second      // without a degraded answer, after which a cluster has settled
	givenUp     = 20 * time.Second     // a cluster that has not settled by then is replaced
)

// countsOfKey has the number of counts that one request of a new key makes, by the kind of its bucket.
var countsOfKey = map[string]int{"period": 1, "fixed": 2, "rolling": 3, "window": 1}

// Tenant is a trial in which one partition has nearly all counts, and its holder fails.
type Tenant struct {
	Binary, Directory string `json:"-"`
	Kind              string // of the bucket, as a policy spells it
	Counts            int
	Primary           bool
	ClocksApart       time.Duration // unless it is 0, Binary must come from [process.BuildWithClock]

	// DryRun says that the trial ends once its nodes have answered, and plays no event.
	DryRun bool `json:"-"`
}

// Title names the trial.
func (t Tenant) Title() string {
	if t.Primary {
		return fmt.Sprintf("tenant/%d/%s/primary", t.Counts, t.Kind)
	}
	return fmt.Sprintf("tenant/%d/%s", t.Counts, t.Kind)
}

// Aftermath is what an event has cost.
type Aftermath struct {
	Tenant
	Event       string
	Settled     time.Duration // from the node's return, or the signal to leave; 0 if it has not
	TakeOvers   int           // since then
	Longest     time.Duration // of the other tenants' calls
	Extra, Lost int64         // units of the sampled counts
}

// tenantRun is a cluster with a large tenant.
type tenantRun struct {
	*cluster
	holder       int
	other, large *ledger
}

// Run plays the named events one after another, and passes each result to done.
func (t Tenant) Run(ctx context.Context, names []string, done func(Aftermath)) error {
	rest, err := eventsNamed(names)
	if err != nil {
		return err
	}
	for len(rest) > 0 {
		played, err := t.playOnNewNodes(ctx, rest, done)
		if err != nil {
			return fmt.Errorf("%s: %w", t.Title(), err)
		}
		rest = rest[played:]
	}
	return nil
}

// playOnNewNodes returns after the first event from which the nodes do not settle.
func (t Tenant) playOnNewNodes(ctx context.Context, events []event, done func(Aftermath)) (played int, _ error) {
	r, err := t.prepare()
	if err != nil {
		return 0, err
	}
	defer os.RemoveAll(r.directory)
	defer func() { r.kill(r.running()...) }()
	if t.DryRun {
		return len(events), r.dryRun(ctx, r.other, r.large)
	}
	if err := r.fill(ctx, t.Counts/countsOfKey[t.Kind]); err != nil {
		return 0, err
	}
	for _, e := range events {
		result, err := r.play(ctx, e)
		if err != nil {
			return 0, fmt.Errorf("%s: %w", e.name, err)
		}
		result.Tenant = t
		done(result)
		played++
		if result.Settled == 0 {
			break
		}
	}
	return played, nil
}

func (t Tenant) prepare() (*tenantRun, error) {
	addresses, err := process.FreeAddresses(tenantNodes)
	if err != nil {
		return nil, err
	}
	directory, err := os.MkdirTemp(t.Directory, "")
	if err != nil {
		return nil, err
	}
	c := &cluster{
		binary: t.Binary, directory: directory, policy: filepath.Join(directory, "policy.yaml"), clocksApart: t.ClocksApart,
		addresses: addresses, nodes: make([]*process.Process, tenantNodes), shown: make([]bool, tenantNodes),
	}
	if t.Primary {
		c.flags = []string{"--primary", "node1"}
	}
	r := &tenantRun{cluster: c, other: newLedger("other", sampled), large: newLedger("large", sampled)}
	r.large.subject = `"params":{"org":"large"},"caller":{"account":"%d"}`
	return r, os.WriteFile(c.policy, fmt.Appendf(nil, tenantPolicy, t.Kind), 0o600)
}

// fill starts the nodes, gives the large tenant so many keys, and finds its holder.
func (r *tenantRun) fill(ctx context.Context, keys int) error {
	if err := r.start(ctx, 0, 1, 2); err != nil {
		return err
	}
	const batch = 100
	caller := r.newCaller(0)
	defer caller.close()
	for first := 0; first < keys && ctx.Err() == nil; first += batch {
		if _, err := caller.next().Post("/v1/decide", r.large.body("take", first, min(batch, keys-first))); err != nil {
			return err
		}
	}
	if err := errors.Join(sleep(ctx, quiet), r.settle(ctx)); err != nil {
		return err
	}
	if _, _, err := r.audit(); err != nil {
		return err
	}
	held := make([]int, tenantNodes)
	for i := range held {
		if err := r.readMetric(ctx, i, "weir_live_buckets", &held[i]); err != nil {
			return err
		}
	}
	r.holder = slices.Index(held, slices.Max(held))
	return nil
}

// TenantHeading has the first lines of a table in Markdown.
const TenantHeading = "| counts | kind | clocks apart | event | settled after | further take-overs | longest wait of others " +
	"| extra | lost |\n|---|---|---|---|---|---|---|---|---|\n"

// Line returns the result as a line of the table.
func (a Aftermath) Line() string {
	kind := a.Kind
	if a.Primary {
		kind += ", primary"
	}
	settled := fmt.Sprintf("%.1f s", a.Settled.Seconds())
	if a.Settled == 0 {
		settled = fmt.Sprintf("not in %.0f s", givenUp.Seconds())
	}
	return fmt.Sprintf("| %s | %s | %g ms | %s | %s | %d | %d ms | %d | %d |\n", report.Count(uint64(a.Counts)), kind,
		float64(a.ClocksApart)/float64(time.Millisecond), a.Event, settled, a.TakeOvers, a.Longest.Milliseconds(), a.Extra, a.Lost)
}
