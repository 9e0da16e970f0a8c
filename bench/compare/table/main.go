// Command table measures the table of package shard inside a process: the time of a decision, the
// memory of a bucket, and the latency of decisions while the table grows. It prints one line of JSON
// for each figure.
//
//	go -C bench run ./table
//
// Each measurement runs in its own process, so that none reuses the memory of another.
package main

import (
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"time"

	"weir/bench/internal/report"
)

// size is the size of the measurements.
type size struct {
	keys  uint64
	drain time.Duration
}

// measurement is the work of one process.
type measurement struct {
	name string
	run  func(size) []report.Row
}

func measurements() []measurement {
	return []measurement{
		{"memory", memory},
		{"periods", periods},
		{"spans", spans},
		{"growth", growth},
		{"draining", draining},
		{"sizes", sizes},
	}
}

func main() {
	keys := flag.Uint64("keys", 10_000_000, "buckets to hold")
	drain := flag.Duration("drain", time.Minute, "how long drained buckets may take to be given back")
	only := flag.String("only", "", "the one measurement to make, in this process: "+names())
	flag.Parse()
	if err := run(size{*keys, *drain}, *only, flag.Args()); err != nil {
		fmt.Fprintln(os.Stderr, "table:", err)
		os.Exit(2)
	}
}

func run(s size, only string, rest []string) error {
	if len(rest) > 0 {
		return fmt.Errorf("unexpected argument %q", rest[0])
	}
	if s.keys < 100_000 {
		return fmt.Errorf("-keys: %d are too few to measure by; give 100000 at least", s.keys)
	}
	if only == "" {
		return all(s)
	}
	at := slices.IndexFunc(measurements(), func(m measurement) bool { return m.name == only })
	if at < 0 {
		return fmt.Errorf("-only: %q is none of %s", only, names())
	}
	out := json.NewEncoder(os.Stdout)
	for _, f := range measurements()[at].run(s) {
		if err := out.Encode(f); err != nil {
			return err
		}
	}
	return nil
}

// all runs each measurement in its own process, one after another.
func all(s size) error {
	self, err := os.Executable()
	if err != nil {
		return err
	}
	for _, m := range measurements() {
		child := exec.Command(self, "-only", m.name, "-keys", fmt.Sprint(s.keys), "-drain", s.drain.String())
		child.Stdout, child.Stderr = os.Stdout, os.Stderr
		if err := child.Run(); err != nil {
			return fmt.Errorf("%s: %w", m.name, err)
		}
	}
	return nil
}

func names() string {
	var list []string
	for _, m := range measurements() {
		list = append(list, m.name)
	}
	return strings.Join(list, ", ")
}
