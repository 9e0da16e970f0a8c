package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"time"

	"weir/bench/compare/internal/process"
	"weir/bench/compare/internal/turns"
	"weir/bench/internal/load"
	"weir/bench/internal/report"
)

func (o *options) compareSpeed(ctx context.Context) error {
	before, errBefore := process.ReadTicks()
	fmt.Println("| nodes | descriptors | requests/s | p99 (µs) | CPU µs for each request |\n|---|---|---|---|---|")
	for _, nodes := range o.Nodes {
		for _, keys := range [][]string{{"api_key"}, {"api_key", "path"}} {
			all, err := o.measure(ctx, nodes, keys)
			if err != nil {
				return err
			}
			fmt.Printf("| %d | %d | %s | %s | %s |\n", nodes, len(keys),
				cell(all, turns.Decisions), cell(all, turns.P99), cell(all, turns.ServerCPU))
		}
	}
	after, errAfter := process.ReadTicks()
	fmt.Print(report.Noise{Steal: after.StealSince(before)}.Paragraph("envoy"))
	return errors.Join(errBefore, errAfter)
}

func cell(all turns.Results, figure turns.Figure) string {
	r := all.Ratio("", figure, 0, 1)
	return fmt.Sprintf("**%s×**%s: %s", report.Figure(r.Value), r.Aside(), r.Note)
}

// measure lets weir and the original take turns, each behind its own Envoy.
func (o *options) measure(ctx context.Context, nodes int, keys []string) (turns.Results, error) {
	weir := &contender{name: "weir", setup: setup{network: weirNetwork}}
	defer weir.stop()
	original := &contender{name: "the original", setup: setup{network: originalNetwork}}
	defer original.stop()
	if err := errors.Join(weir.startWeir(nodes), original.startOriginal(nodes)); err != nil {
		return nil, err
	}
	var sides []turns.Side
	for _, c := range []*contender{weir, original} {
		// The timeout is long, so that no request passes without its decision.
		if err := c.startEnvoy(5*time.Second, keys...); err != nil {
			return nil, err
		}
		c.callers.Connect = c.dial
		defer c.callers.Close()
		if _, err := c.turn(ctx, time.Second); err != nil { // a warm-up
			return nil, err
		}
		sides = append(sides, turns.Side{CPU: c.cpu, Run: func() (*load.Result, error) { return c.turn(ctx, o.Duration) }})
	}
	return turns.Take(ctx, o.rounds(40), sides...)
}

// contender is one side of the comparison.
type contender struct {
	setup
	name    string
	callers load.Lasting
	passed  int64 // requests of all turns
}

// turn sends requests for a while, and checks that the service has allowed each.
func (c *contender) turn(ctx context.Context, length time.Duration) (*load.Result, error) {
	r, err := load.Run(ctx, load.Config{
		Dial: c.callers.Dial, Connections: 64, Batch: 1, Spread: load.Uniform, Keys: 10_000, Seed: rand.Uint64(),
		Warmup: turns.Warmup, Duration: length, CPU: c.cpu, KeepLatencies: true,
	})
	if err != nil {
		return nil, err
	}
	decided, err := c.counter("ok")
	if err != nil {
		return nil, err
	}
	c.passed += r.Admitted
	if !r.Verified || r.Refused > 0 || int64(decided) != c.passed {
		return nil, fmt.Errorf("%s: %d requests passed, %d of them with a decision; %d were refused; errors: %v %v",
			c.name, c.passed, decided, r.Refused, r.Errors, r.Faults)
	}
	return r, nil
}
