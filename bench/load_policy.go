package main

import (
	"bytes"
	"context"
	"encoding/json/v2"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"

	"weir/bench/internal/capacity"
	"weir/bench/internal/report"
	"weir/policy"
	"weir/policy/file"
)

// policyFlags are the flags of a test with the user's own policy.
type policyFlags struct {
	capacity.Options
	DryRun bool   `help:"Say what the test would send and leave behind, and send nothing."`
	Chart  string `help:"Write latency against load to this SVG file." placeholder:"FILE"`
}

// readPolicy returns the policy in a file, or the built-in one.
func readPolicy(path string) (*policy.Policy, error) {
	if path == "built-in" {
		return file.Default()
	}
	source, err := file.Read(path)
	if err != nil {
		return nil, fmt.Errorf("%w; give the nodes' policy file, or built-in", err)
	}
	p, _, err := file.Parse(path, source)
	return p, err
}

// run runs the test, and prints its report.
func (f *policyFlags) run(ctx context.Context, c capacity.Config, asJSON bool, stdout io.Writer) (err error) {
	if _, err := os.Stat(filepath.Dir(f.Chart)); err != nil {
		return fmt.Errorf("--chart: %w", err)
	}
	c.Options = f.Options
	if f.DryRun {
		text, err := capacity.Announcement(c)
		fmt.Fprint(stdout, text)
		return err
	}
	result, failure := capacity.Run(ctx, c)
	if result == nil {
		return failure
	}
	if asJSON {
		err = json.MarshalWrite(stdout, result, json.Deterministic(true))
		fmt.Fprintln(stdout)
	} else {
		_, err = fmt.Fprint(stdout, result.Text())
	}
	return errors.Join(failure, err, f.writeChart(result))
}

func (f *policyFlags) writeChart(result *capacity.Report) error {
	if f.Chart == "" {
		return nil
	}
	var points []report.Point
	for _, s := range result.Steps {
		points = append(points, report.Point{Rate: s.Rate, P50: s.Latency.P50, P99: s.Latency.P99, Kept: s.Kept, Failed: s.Failed+s.Degraded+s.Unsent > 0})
	}
	var image bytes.Buffer
	if err := report.WriteLatencyChart(&image, points, result.P99); err != nil {
		return err
	}
	return os.WriteFile(f.Chart, image.Bytes(), 0o644)
}
