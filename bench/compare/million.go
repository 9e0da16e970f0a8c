package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"path/filepath"
	"strings"
	"time"

	"weir/bench/compare/internal/process"
	"weir/bench/internal/load"
	"weir/bench/internal/report"
)

// millionPolicy takes the period.
const millionPolicy = `version: 1
buckets:
  monthly: {limit: 100_000_000, period: %s, key: [params.org], flags: {PRO: 500_000_000}, report: true}
routes:
  GET /projects: [monthly]
`

// millionBench is three nodes with --snapshot and many customers.
type millionBench struct {
	customerBench
	imported bool // each customer has an override
}

// million measures what operators do with ten times the customers of the part customers.
func (c *comparison) million() error {
	var filling time.Duration
	firstMonth := func(b *millionBench) error {
		began := time.Now()
		if err := inOrder(b.countTenth, b.countRest); err != nil {
			return err
		}
		filling = time.Since(began)
		return inOrder(b.lookUp, b.listFullest, b.search, b.exportUsage, b.disturb, b.search, b.join)
	}
	if err := c.withMillion("month", firstMonth); err != nil {
		return err
	}
	return c.secondMonth(filling + 3*time.Second)
}

func (c *comparison) withMillion(period string, measure func(*millionBench) error) (err error) {
	b := &millionBench{customerBench: *c.newCustomerBench()}
	b.count = min(10*c.customerCount, 1_000_000)
	if b.policy, err = c.writePolicy(fmt.Appendf(nil, millionPolicy, period)); err != nil {
		return err
	}
	if b.with, err = c.startWithDisks(c.weir, 3, b.policy); err != nil {
		return err
	}
	defer b.with.stop()
	if c.dryRun {
		return b.dryRunJoin()
	}
	return measure(b)
}

// fill makes a request for each customer in a range, and waits until all nodes have so many names.
func (b *millionBench) fill(first, end, names uint64) error {
	_, err := b.run(overHTTP(b.with, b.format, 100, func(config *load.Config) {
		config.Connections, config.First, config.Keys = 3, first, end-first
		config.Warmup, config.Rate, config.Duration = 0, 1, time.Millisecond // a run must measure something after its fill
	}))
	if err != nil {
		return err
	}
	return b.awaitRecords("names", names, b.with.addresses)
}

func (b *millionBench) countTenth() error {
	if err := b.fill(0, b.count/10, b.count/10); err != nil {
		return err
	}
	return b.lookUpAmong(b.count / 10)
}

func (b *millionBench) countRest() error {
	if err := b.fill(b.count/10, b.count, b.count); err != nil {
		return err
	}
	return b.resident(report.Count(b.count) + " customers")
}

// resident adds a row with the resident memory of the largest node, a moment after the last request.
func (b *millionBench) resident(with string) error {
	if err := sleep(b.ctx, 5*b.duration); err != nil {
		return err
	}
	size, err := b.with.largest("VmRSS")
	b.row(report.Row{What: "resident memory of the largest node, " + with, Value: size, Unit: "MB"})
	return err
}

// cost is what a step has taken.
type cost struct {
	cpu, wall time.Duration // the former of all nodes
	memory    float64       // MB by which the first node's peak has exceeded its former size
}

// costOf runs a step so many times, and returns the mean times.
func (b *millionBench) costOf(times int, step func(i int) error) (cost, error) {
	asked := b.with.processes[0]
	size, sizeErr := asked.Memory("VmRSS")
	before, cpuErr := b.with.cpu()
	if err := errors.Join(sizeErr, cpuErr, asked.ResetPeak()); err != nil {
		return cost{}, err
	}
	began := time.Now()
	for i := range times {
		if err := step(i); err != nil {
			return cost{}, err
		}
	}
	wall := time.Since(began)
	after, cpuErr := b.with.cpu()
	peak, sizeErr := asked.Memory("VmHWM")
	n := time.Duration(times)
	return cost{cpu: (after - before) / n, wall: wall / n, memory: float64(peak-size) / 1e6}, errors.Join(cpuErr, sizeErr)
}

func (b *millionBench) cpuRow(what string, c cost) {
	millis := func(d time.Duration) float64 { return d.Seconds() * 1000 }
	note := "wall time " + report.Figure(millis(c.wall)) + " ms"
	b.row(report.Row{What: what + ": nodes' CPU time", Value: millis(c.cpu), Unit: "ms", Note: note})
}

// ask calls the first node's admin port, and checks that the answer contains a text. A body makes it a POST.
func (b *millionBench) ask(path, body, want string) error {
	method := http.MethodGet
	if body != "" {
		method = http.MethodPost
	}
	req, err := http.NewRequestWithContext(b.ctx, method, "http://"+b.with.addresses[0].Admin+path, strings.NewReader(body))
	if err != nil {
		return err
	}
	req.Header.Set("Content-Type", "application/json")
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	answer, err := io.ReadAll(resp.Body)
	if err == nil && !bytes.Contains(answer, []byte(want)) {
		err = fmt.Errorf("%s: the answer lacks %s: %.300s", path, want, answer)
	}
	return err
}

func orgName(i int) string { return fmt.Sprintf("org-%012d", i) }

func (b *millionBench) lookUp() error { return b.lookUpAmong(b.count) }

func (b *millionBench) lookUpAmong(customers uint64) error {
	const times = 100
	row := func(i int) string { return `"key":{"org":"` + orgName(i) + `"},"used":` }
	usage, usageErr := b.costOf(times, func(i int) error { return b.ask("/v1/usage?param=org="+orgName(i), "", row(i)) })
	why, whyErr := b.costOf(times, func(i int) error { return b.ask("/v1/why", `{"params":{"org":"`+orgName(i)+`"}}`, row(i)) })
	b.cpuRow("usage of one customer among "+report.Count(customers), usage)
	b.cpuRow("`why` of one customer among "+report.Count(customers), why)
	return errors.Join(usageErr, whyErr)
}

func (b *millionBench) askFullest(int) error {
	return b.ask("/v1/usage?limit=20", "", fmt.Sprintf(`"total":%d,`, b.count))
}

func (b *millionBench) listFullest() error {
	c, err := b.costOf(3, b.askFullest)
	b.cpuRow("the fullest twenty", c)
	b.row(report.Row{What: "the fullest twenty, three times: extra peak memory of the node", Value: c.memory, Unit: "MB"})
	return err
}

func (b *millionBench) search() error {
	c, err := b.costOf(5, func(i int) error {
		name := orgName(int(b.count) - 1 - i)
		return b.ask("/v1/customers?search="+strings.ToUpper(name[2:]), "", name)
	})
	if b.imported {
		b.cpuRow("search, with an override for each customer", c)
	} else {
		b.cpuRow("search", c)
	}
	return err
}

// lines counts the lines that are written to it.
type lines uint64

func (l *lines) Write(p []byte) (int, error) {
	*l += lines(bytes.Count(p, []byte("\n")))
	return len(p), nil
}

// export runs a command that prints a header and a line for each customer. It returns the command's peak memory in MB.
func (b *millionBench) export(args ...string) (float64, error) {
	var printed lines
	peak, err := b.commandTo(&printed, args...)
	if err == nil && uint64(printed) != 1+b.count {
		err = fmt.Errorf("weir %s has printed %d lines", strings.Join(args, " "), printed)
	}
	return peak, err
}

func (b *millionBench) exportUsage() error {
	var peak float64
	c, err := b.costOf(1, func(int) (err error) {
		peak, err = b.export("usage", "--csv")
		return err
	})
	b.cpuRow("`weir usage --csv`", c)
	b.row(report.Row{What: "`weir usage --csv`: extra peak memory of the node", Value: c.memory, Unit: "MB"})
	b.row(report.Row{What: "`weir usage --csv`: peak memory of the command", Value: peak, Unit: "MB"})
	return err
}

// disturb measures decisions during the longest commands. A degraded decision or a take-over is a fault.
func (b *millionBench) disturb() error {
	file, err := b.writeOverrides()
	if err != nil {
		return err
	}
	command := func(args ...string) func() error {
		return func() error { _, err := b.command(args...); return err }
	}
	export := func(args ...string) func() error {
		return func() error { _, err := b.export(args...); return err }
	}
	for _, step := range []struct {
		what string
		run  func() error
	}{
		{"nothing else", func() error { return sleep(b.ctx, 3*b.duration) }},
		{"the fullest twenty", func() error { return b.askFullest(0) }},
		{"`weir usage --csv`", export("usage", "--csv")},
		{"`weir backup`", command("backup", filepath.Join(filepath.Dir(b.policy), "backup"))},
		{"`weir override import` for all customers", func() error { return b.importFile(file) }},
		{"`weir override list --csv`", export("override", "list", "--csv")},
	} {
		if err := b.decideDuring(step.what, step.run); err != nil {
			return fmt.Errorf("%s: %w", step.what, err)
		}
	}
	b.imported = true
	if err := b.awaitRecords("overrides", b.count, b.with.addresses); err != nil {
		return err
	}
	return b.resident("with an override for each customer")
}

func (b *millionBench) decideDuring(what string, step func() error) error {
	before, err := takeOvers(b.ctx, b.with.addresses)
	if err != nil {
		return err
	}
	done, began := make(chan struct{}), time.Now()
	var stepErr error
	go func() {
		defer close(done)
		stepErr = errors.Join(step(), sleep(b.ctx, 20*time.Millisecond)) // so that each connection makes a call
	}()
	result, err := b.run(overHTTP(b.with, b.format, 1, func(config *load.Config) {
		config.Connections, config.Rate, config.Keys, config.First, config.Fill = 12, 900, b.count, 0, false
		config.Warmup, config.Duration, config.Until = 0, customersTimeout, done
	}))
	<-done
	after, afterErr := takeOvers(b.ctx, b.with.addresses)
	if err := errors.Join(err, stepErr, afterErr); err != nil {
		return err
	}
	note := fmt.Sprintf("for %s s; %d degraded, %d take-overs", report.Figure(time.Since(began).Seconds()), result.Degraded, after-before)
	if result.Degraded > 0 || after > before {
		b.report.Faults = append(b.report.Faults, "decisions during "+what+" "+note)
	}
	b.row(report.Row{What: "900 decisions/s during " + what + ": p99", Value: result.Latency.P99 / 1000, Unit: "ms", Note: note})
	return nil
}

// takeOvers returns the sum of the nodes' counters of take-overs.
func takeOvers(ctx context.Context, nodes []process.Addresses) (sum int, _ error) {
	for _, node := range nodes {
		text, err := adminPort{address: node.Admin}.get(ctx, "/metrics")
		if err != nil {
			return 0, err
		}
		var n int
		_, value, _ := strings.Cut(string(text), "\n"+takeOversMetric+" ")
		if _, err := fmt.Sscan(value, &n); err != nil {
			return 0, fmt.Errorf("%s: %w", takeOversMetric, err)
		}
		sum += n
	}
	return sum, nil
}

const takeOversMetric = `weir_handoff_partitions{state="taken"}`

// secondMonth measures nodes that have two names and two counts for each customer. Their first period ends
// after the given time.
func (c *comparison) secondMonth(first time.Duration) error {
	period, end := periodEnding(time.Now().Add(first))
	return c.withMillion(period.String(), func(b *millionBench) error {
		if err := b.fill(0, b.count, b.count); err != nil {
			return err
		}
		if time.Now().After(end) {
			return errors.New("the first period has ended before all customers had counted")
		}
		return inOrder(
			func() error { return sleep(b.ctx, time.Until(end)) },
			func() error { return b.fill(0, b.count, 2*b.count) },
			func() error { return b.resident("in the second month") },
			func() error {
				c, err := b.costOf(1, b.askFullest)
				b.cpuRow("the fullest twenty in the second month", c)
				return err
			},
		)
	})
}

// periodEnding returns a length of 20 to 40 days that has a period end soon after an instant, and that end. Periods of
// a length are aligned to the Unix epoch.
func periodEnding(soonest time.Time) (length time.Duration, end time.Time) {
	const day = 24 * 60 * 60
	for at := soonest.Unix() + 1; ; at++ {
		for n := at / (40 * day); n <= at/(20*day); n++ {
			if at%n == 0 {
				return time.Duration(at/n) * time.Second, time.Unix(at, 0)
			}
		}
	}
}
