package main

import (
	"errors"
	"io"
	"slices"
	"testing"

	"weir/bench/compare/internal/process"
	"weir/bench/internal/report"
)

func TestFailedPartKeepsTheOthers(t *testing.T) {
	ending := func(err error) func(*comparison) error {
		return func(c *comparison) error {
			c.row(report.Row{})
			return err
		}
	}
	c := &comparison{ctx: t.Context(), progress: io.Discard, ticks: func() (process.Ticks, error) { return process.Ticks{}, nil }}
	var saved []int
	err := c.runParts([]part{{"a", ending(nil)}, {"b", ending(errors.New("no port"))}, {"c", ending(nil)}}, func() error {
		saved = append(saved, len(c.report.Rows))
		return nil
	})
	if err != nil || !slices.Equal(saved, []int{1, 1, 2}) {
		t.Errorf("saved %v rows: %v", saved, err)
	}
	if !slices.Equal(c.report.Rows, []report.Row{{Part: "a"}, {Part: "c"}}) {
		t.Error(c.report.Rows)
	}
	if faults := c.report.Unverified(); !slices.Equal(faults, []string{"the part b has failed: no port"}) {
		t.Error(faults)
	}
}

func TestParseRedisVersion(t *testing.T) {
	for output, want := range map[string]string{
		"Redis server v=8.8.0 sha=00000000:0 bits=64\n":  "Redis 8.8.0",
		"Valkey server v=9.1.0 sha=00000000:0 bits=64\n": "Valkey 9.1.0",
		"redis-cli 8.8.0\n": "",
	} {
		if got, err := parseRedisVersion(output); got != want || (err != nil) != (want == "") {
			t.Errorf("%q: %q, %v", output, got, err)
		}
	}
}
