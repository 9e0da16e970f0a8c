package main

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	"weir/bench/internal/load"
)

// A node fails when the keys have spent about half of their limit. In the end each key has asked for
// about twice its limit, so its admissions show every unit that was lost or counted twice.
const (
	scarceKeys  = 30
	scarceLimit = 50  // as in config/shop.yaml
	rate        = 600 // requests a second; two cores must have time to spare
	failAfter   = 1250 * time.Millisecond
	loadFor     = 5 * time.Second
)

// damage is the result of one failure, in requests.
type damage struct {
	failed     int // neither 200 nor 429
	refused    int // although their key had not had its limit
	unanswered int // passed by Envoy's failure mode
	excess     int // passed beyond the limit, for whatever reason
}

func (o *options) countFailures(ctx context.Context) error {
	fmt.Println("| one of three nodes gets | failed | refused wrongly | passed without an answer | passed beyond the limit |\n|---|---|---|---|---|")
	for _, event := range []struct {
		name   string
		signal syscall.Signal
	}{{"no signal", 0}, {"SIGTERM", syscall.SIGTERM}, {"SIGKILL", syscall.SIGKILL}, {"SIGSTOP", syscall.SIGSTOP}} {
		var columns [4][]string
		for round := range o.rounds(5) {
			d, err := o.failNode(ctx, round%3, event.signal)
			if err != nil {
				return err
			}
			for i, n := range []int{d.failed, d.refused, d.unanswered, d.excess} {
				columns[i] = append(columns[i], strconv.Itoa(n))
			}
		}
		fmt.Printf("| %s |", event.name)
		for _, column := range columns {
			fmt.Printf(" %s |", strings.Join(column, ", "))
		}
		fmt.Println()
	}
	return nil
}

// failNode starts three nodes, and sends one of them the signal under load.
func (o *options) failNode(ctx context.Context, node int, signal syscall.Signal) (damage, error) {
	s := setup{network: weirNetwork}
	defer s.stop()
	if err := s.startWeir(3); err != nil {
		return damage{}, err
	}
	if err := s.startEnvoy(o.Timeout, "scarce"); err != nil {
		return damage{}, err
	}
	var counts tally
	signalled := make(chan error, 1)
	time.AfterFunc(failAfter, func() { signalled <- s.service[node].Signal(signal) })
	dial := func(worker int) (load.Caller, error) {
		caller, err := s.dial(worker)
		return countingCaller{caller, &counts}, err
	}
	_, err := load.Run(ctx, load.Config{
		Dial: dial, Connections: 64, Rate: rate, Batch: 1, Spread: load.Uniform, Keys: scarceKeys, Duration: loadFor,
	})
	if err := errors.Join(err, <-signalled); err != nil {
		return damage{}, err
	}
	d := counts.damage()
	d.unanswered, err = s.counter("failure_mode_allowed")
	return d, err
}

// tally counts the answers for each key.
type tally [scarceKeys]struct{ passed, refused, failed atomic.Int32 }

func (t *tally) damage() (d damage) {
	for i := range t {
		beyond := int(t[i].passed.Load()) - scarceLimit
		d.failed += int(t[i].failed.Load())
		d.refused += min(max(-beyond, 0), int(t[i].refused.Load()))
		d.excess += max(beyond, 0)
	}
	return d
}

// countingCaller is a load.Caller that adds its answers to a tally.
type countingCaller struct {
	load.Caller
	tally *tally
}

func (c countingCaller) Call(keys []uint64, verdicts []load.Verdict, inspect bool) error {
	err := c.Caller.Call(keys, verdicts, inspect)
	switch key := &c.tally[keys[0]]; {
	case err != nil:
		key.failed.Add(1)
	case verdicts[0] == load.Allowed:
		key.passed.Add(1)
	default:
		key.refused.Add(1)
	}
	return err
}
