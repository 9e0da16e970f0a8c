package main

import (
	"context"
	"fmt"
	"time"

	"weir/bench/load"
	"weir/bench/report"
)

// figures has a value for each round.
type figures struct{ rate, p99, cpu []float64 }

func (o *options) compareSpeed(ctx context.Context) error {
	fmt.Println("| nodes | descriptors | requests/s | p99 (ms) | CPU µs for each request |\n|---|---|---|---|---|")
	for _, nodes := range o.Nodes {
		for _, keys := range [][]string{{"api_key"}, {"api_key", "path"}} {
			var weir, original figures
			for range o.Rounds {
				if err := o.measure(ctx, &weir, (*setup).startWeir, nodes, keys); err != nil {
					return fmt.Errorf("weir: %w", err)
				}
				if err := o.measure(ctx, &original, (*setup).startOriginal, nodes, keys); err != nil {
					return fmt.Errorf("the original: %w", err)
				}
			}
			fmt.Printf("| %d | %d | %s | %s | %s |\n", nodes, len(keys),
				cell(weir.rate, original.rate), cell(weir.p99, original.p99), cell(weir.cpu, original.cpu))
		}
	}
	return nil
}

func cell(weir, original []float64) string {
	r := report.Ratio("", weir, original)
	return fmt.Sprintf("**%.2f×** (%s): %s against %s", r.Value, r.Spread, report.Figure(report.Median(weir)), report.Figure(report.Median(original)))
}

// measure starts a service, and adds one round to its figures.
func (o *options) measure(ctx context.Context, f *figures, start func(*setup, int) error, nodes int, keys []string) error {
	var s setup
	defer s.stop()
	if err := start(&s, nodes); err != nil {
		return err
	}
	// The timeout is long, so that no request passes without its decision.
	if err := s.startEnvoy(5*time.Second, keys...); err != nil {
		return err
	}
	r, err := load.Run(ctx, load.Config{
		Dial: dial, Connections: 64, Batch: 1, Spread: load.Uniform, Keys: 10_000, Warmup: time.Second, Duration: o.Duration, CPU: s.cpu,
	})
	if err != nil {
		return err
	}
	decided, err := counter("ok")
	if err != nil {
		return err
	}
	if !r.Verified || r.Refused > 0 || int64(decided) != r.Admitted {
		return fmt.Errorf("%d requests passed, %d of them with a decision; %d were refused; errors: %v", r.Admitted, decided, r.Refused, r.Errors)
	}
	f.rate, f.p99, f.cpu = append(f.rate, r.CallsPerSecond), append(f.p99, r.Latency.P99/1000), append(f.cpu, r.ServerCPU)
	return nil
}
