package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"weir/bench/compare/internal/process"
	"weir/bench/compare/internal/turns"
	"weir/bench/internal/load"
	"weir/bench/internal/report"
	"weir/bench/internal/routes"
)

// customersPolicy takes further fields of its only bucket. It has no global limit, which would add the same cost to both sides.
const customersPolicy = `version: 1
buckets:
  monthly: {limit: 100_000_000, period: month, key: [params.org], flags: {PRO: 500_000_000}%s}
routes:
  GET /projects: [monthly]
`

const reportedFields = ", report: true, notify: [80%, 100%]"

const (
	usualCustomers   = 100_000
	overriddenLimit  = 500_001_000 // by flag and extra
	customersTimeout = 10 * time.Minute
)

// customerBench compares two clusters. Only the first has an override and a name for each customer.
type customerBench struct {
	*comparison
	with, without *target
	policy        string // of the first
	format        load.Format
	count         uint64 // of customers
}

func customersFormat() load.Format {
	return load.Decide(`{"route":"GET /projects","params":{"org":"org-` + load.Placeholder + `"},"caller":{"account":"ann"}}`)
}

func (c *comparison) newCustomerBench() *customerBench {
	return &customerBench{comparison: c, count: c.customerCount, format: customersFormat()}
}

// customers measures what overrides and reported usage cost.
func (c *comparison) customers() error {
	b := c.newCustomerBench()
	return b.onBothClusters(b.importOverrides, b.countAll, b.compareCPU, b.export, b.compareMemoryPeak, b.join)
}

// notify is the part customers up to its row for batches of known customers.
func (c *comparison) notify() error {
	b := c.newCustomerBench()
	return b.onBothClusters(b.importOverrides, b.countAll, b.compareBatches)
}

func (b *customerBench) onBothClusters(steps ...func() error) (err error) {
	if b.without, _, err = b.start(""); err != nil {
		return err
	}
	defer b.without.stop()
	if b.with, b.policy, err = b.start(reportedFields); err != nil {
		return err
	}
	defer b.with.stop()
	if b.dryRun {
		return errors.Join(b.without.askOnce(b.ctx, b.format), b.dryRunJoin())
	}
	return inOrder(steps...)
}

func inOrder(steps ...func() error) error {
	for _, step := range steps {
		if err := step(); err != nil {
			return err
		}
	}
	return nil
}

// start starts three nodes with --snapshot, and returns them with their policy file.
func (b *customerBench) start(fields string) (*target, string, error) {
	policy, err := b.writePolicy(fmt.Appendf(nil, customersPolicy, fields))
	if err != nil {
		return nil, "", err
	}
	t, err := b.startWithDisks(b.weir, 3, policy)
	return t, policy, err
}

// timed adds a row with the wall time of a step.
func (b *customerBench) timed(what string, step func() error) error {
	began := time.Now()
	if err := step(); err != nil {
		return fmt.Errorf("%s: %w", what, err)
	}
	row := report.Row{What: what, Value: time.Since(began).Seconds(), Unit: "s"}
	if text, err := os.ReadFile("/proc/loadavg"); err == nil {
		row.Note = "load average " + strings.Fields(string(text))[0]
	}
	b.row(row)
	return nil
}

// command runs a command of weir against the first node, and returns its output.
func (b *customerBench) command(args ...string) ([]byte, error) {
	var out bytes.Buffer
	_, err := b.commandTo(&out, args...)
	return out.Bytes(), err
}

// commandTo is like command, and returns the command's peak memory in MB. That is the one at its last output,
// because the figure of a process that has ended includes the memory of its parent.
func (b *customerBench) commandTo(stdout io.Writer, args ...string) (peak float64, _ error) {
	ctx, cancel := context.WithTimeout(b.ctx, customersTimeout)
	defer cancel()
	command := exec.CommandContext(ctx, b.weir, append(args, "--admin", b.with.addresses[0].Admin, "--timeout", customersTimeout.String())...)
	var diagnosis bytes.Buffer
	command.Stderr = &diagnosis
	out, err := command.StdoutPipe()
	if err == nil {
		err = command.Start()
	}
	if err != nil {
		return 0, err
	}
	for err == nil {
		_, err = io.CopyN(stdout, out, 64<<10)
		if size, err := process.Memory(command.Process.Pid, "VmHWM"); err == nil {
			peak = float64(size) / 1e6
		}
	}
	if err := command.Wait(); err != nil {
		return 0, fmt.Errorf("%w: %s", err, diagnosis.Bytes())
	}
	return peak, nil
}

// writeOverrides writes a file with an override for each customer, and returns its path.
func (b *customerBench) writeOverrides() (string, error) {
	text := []byte("params.org,flags,extra.monthly,billing_day,reason\n")
	for i := range b.count {
		text = fmt.Appendf(text, "org-%012d,PRO,1000,%d,subscription %[1]d\n", i, 1+i%28)
	}
	file := filepath.Join(filepath.Dir(b.policy), "customers.csv")
	return file, os.WriteFile(file, text, 0o600)
}

func (b *customerBench) importFile(file string) error {
	_, err := b.command("override", "import", file, "--by", "bench")
	return err
}

func (b *customerBench) importOverrides() error {
	file, err := b.writeOverrides()
	if err != nil {
		return err
	}
	err = b.timed(fmt.Sprintf("`weir override import` of %s overrides", report.Count(b.count)), func() error {
		return b.importFile(file)
	})
	if err != nil {
		return err
	}
	return b.awaitRecords("overrides", b.count, b.with.addresses)
}

// awaitRecords waits until the nodes have so many records in a table.
func (b *customerBench) awaitRecords(table string, count uint64, nodes []process.Addresses) error {
	ctx, cancel := context.WithTimeout(b.ctx, time.Duration(max(1, b.count/usualCustomers))*patience)
	defer cancel()
	want := fmt.Appendf(nil, "\nweir_records{table=%q} %g\n", table, float64(count))
	for len(nodes) > 0 {
		text, err := adminPort{address: nodes[0].Admin}.get(ctx, "/metrics")
		if err != nil {
			return fmt.Errorf("waiting for %d %s: %w", count, table, err)
		}
		if bytes.Contains(text, want) {
			nodes = nodes[1:]
		} else if err := sleep(ctx, 100*time.Millisecond); err != nil {
			return fmt.Errorf("waiting for %d %s: %w", count, table, err)
		}
	}
	return nil
}

// loadBoth sends the same requests to both clusters at the same time, so that changes of the machine's speed affect both.
func (b *customerBench) loadBoth(config load.Config, batch int) (pair [2]*load.Result, _ error) {
	config.Spread, config.Keys, config.Seed = load.Uniform, b.count, b.newKeys()
	var running sync.WaitGroup
	var errs [2]error
	for i, weir := range []*target{b.with, b.without} {
		own := config
		overHTTP(weir, b.format, batch, verified(routes.Open)).change(&own)
		running.Go(func() { pair[i], errs[i] = load.Run(b.ctx, own) })
	}
	running.Wait()
	if err := errors.Join(errs[:]...); err != nil {
		return pair, err
	}
	b.report.Runs = append(b.report.Runs, report.Run{Of: "with customers", Result: pair[0]}, report.Run{Of: "without customers", Result: pair[1]})
	return pair, nil
}

// fillBoth makes each customer's first request of the period.
func (b *customerBench) fillBoth() error {
	// A run must measure something after its fill. This one makes a single further call.
	_, err := b.loadBoth(load.Config{Connections: 6, Fill: true, Rate: 1, Duration: time.Millisecond}, 100)
	return err
}

// countAll compares the customers' first requests.
func (b *customerBench) countAll() error {
	var cpu [2]float64
	add := func(sign float64) error {
		for i, weir := range []*target{b.with, b.without} {
			used, err := weir.cpu()
			if err != nil {
				return err
			}
			cpu[i] += sign * float64(used.Microseconds()) / float64(b.count)
		}
		return nil
	}
	if err := add(-1); err != nil {
		return err
	}
	if err := b.fillBoth(); err != nil {
		return err
	}
	if err := errors.Join(b.awaitRecords("names", b.count, b.with.addresses), add(1)); err != nil {
		return err
	}
	const what = "a customer's first request of a month, batches of 100: nodes' CPU µs per decision"
	b.row(report.Ratio(what, report.Mean(cpu[0]), report.Mean(cpu[1])))
	return nil
}

// compareCPU compares later requests, and then the memory of the nodes.
func (b *customerBench) compareCPU() error {
	if err := inOrder(b.compareSingleCalls, b.compareBatches); err != nil {
		return err
	}
	return b.compareMemory("extra resident memory of the largest node", "VmRSS")
}

func (b *customerBench) compareSingleCalls() error { return b.compareKnown(1, 3000) }
func (b *customerBench) compareBatches() error     { return b.compareKnown(100, 200) }

// compareKnown compares the requests of customers who have counted before.
func (b *customerBench) compareKnown(batch, rate int) error {
	config := load.Config{Connections: 12, Rate: float64(rate), Warmup: b.usual.Warmup, Duration: 3 * b.usual.Length}
	all := make(turns.Results, 2)
	for range b.usual.Rounds {
		pair, err := b.loadBoth(config, batch)
		if err != nil {
			return err
		}
		all[0] = append(all[0], pair[0])
		all[1] = append(all[1], pair[1])
	}
	what := fmt.Sprintf("known customers, %d calls/s, batches of %d: nodes' CPU µs per call", rate, batch)
	b.row(all.Ratio(what, turns.ServerCPU, 0, 1))
	return b.profile(what, b.with, func() error {
		config.Duration = profileTime
		_, err := b.loadBoth(config, batch)
		return err
	})
}

func (b *customerBench) compareMemoryPeak() error {
	return b.compareMemory("extra peak memory of the largest node, with import and export", "VmHWM")
}

// compareMemory adds a row with the difference between the largest nodes of both clusters.
func (b *customerBench) compareMemory(what, field string) error {
	var largest [2]float64
	for i, weir := range []*target{b.with, b.without} {
		var err error
		if largest[i], err = weir.largest(field); err != nil {
			return err
		}
	}
	b.row(report.Row{What: what, Value: largest[0] - largest[1], Unit: "MB", Note: fmt.Sprintf("%.0f against %.0f", largest[0], largest[1])})
	return nil
}

// largest returns the highest value of a field of [process.Process.Memory], in MB.
func (t *target) largest(field string) (most float64, _ error) {
	for _, p := range t.processes {
		size, err := p.Memory(field)
		if err != nil {
			return 0, err
		}
		most = max(most, float64(size)/1e6)
	}
	return most, nil
}

func (b *customerBench) export() error {
	return errors.Join(b.timed("`GET /v1/usage`, all pages of 1000", b.readPages), b.timed("`weir usage --csv`", func() error {
		out, err := b.command("usage", "monthly", "--csv")
		if rows := bytes.Count(out, []byte("\n")) - 1; err == nil && uint64(rows) != b.count {
			err = fmt.Errorf("%d rows", rows)
		}
		return err
	}))
}

// readPages reads the usage list, and checks that it has each customer, with a count and the limit of its override.
func (b *customerBench) readPages() error {
	ctx, cancel := context.WithTimeout(b.ctx, customersTimeout)
	defer cancel()
	all, err := readUsage(ctx, b.with.admin(0), 1000)
	if err != nil {
		return err
	}
	seen := make(map[string]bool)
	for _, row := range all {
		if row.Used == 0 || row.Limit != overriddenLimit {
			return fmt.Errorf("a wrong row: %+v", row)
		}
		seen[row.Key.Org] = true
	}
	if uint64(len(seen)) != b.count {
		return fmt.Errorf("%d customers are listed", len(seen))
	}
	return nil
}

// join starts a fourth node with an empty disk.
func (b *customerBench) join() error {
	at, err := process.FreeAddresses(1)
	if err != nil {
		return err
	}
	return b.timed("a new node, from its start until it is ready and has all records", func() error {
		if err := b.startFourth(at[0]); err != nil {
			return err
		}
		return errors.Join(b.awaitRecords("overrides", b.count, at), b.awaitRecords("names", b.count, at))
	})
}

// startFourth adds a node to the first cluster, and waits until it is ready.
func (b *customerBench) startFourth(at process.Addresses) error {
	node, err := process.StartNode(b.weir, "node4", at,
		"--policy", b.policy, "--join", b.with.addresses[0].Gossip, "--snapshot", filepath.Join(filepath.Dir(b.policy), "node4"))
	if err != nil {
		return err
	}
	b.with.processes = append(b.with.processes, node)
	return node.AwaitReady(customersTimeout)
}

// dryRunJoin starts the node of [customerBench.join], and asks each node of the first cluster once.
func (b *customerBench) dryRunJoin() error {
	at, err := process.FreeAddresses(1)
	if err != nil {
		return err
	}
	if err := b.startFourth(at[0]); err != nil {
		return err
	}
	b.with.hosts = append(b.with.hosts, at[0].HTTP)
	return b.with.askOnce(b.ctx, b.format)
}
