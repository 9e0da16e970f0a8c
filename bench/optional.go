package main

import (
	"fmt"
	"strings"
	"time"

	"weir/bench/load"
	"weir/bench/process"
	"weir/bench/report"
)

// againstBaseline compares three nodes with three of another build.
func (c *comparison) againstBaseline() error {
	if c.baseline == "" {
		return nil
	}
	var subjects []subject
	for _, build := range []string{c.weir, c.baseline} {
		weir, err := programs{weir: build}.startWeir(c.ctx, 3, c.policy)
		if err != nil {
			return err
		}
		defer weir.stop()
		client := c.goClient(build, "weir", weir)
		if err := client.start(); err != nil {
			return err
		}
		defer client.stop()
		subjects = append(subjects, client.saturated(connections, c.keys))
	}
	all, err := c.inTurn(subjects...)
	if err != nil {
		return err
	}
	c.row(report.Ratio("three nodes (Go) against the baseline, 64 concurrent requests: decisions/s", all.of(0, calls), all.of(1, calls)), 0.97, 0)
	return nil
}

// againstThrottlecrab compares a node with throttlecrab-server, one process without a copy. The load
// generator asks both over HTTP.
func (c *comparison) againstThrottlecrab(weir *target) error {
	if c.throttlecrab == "" {
		return nil
	}
	at, err := process.FreeAddresses(1)
	if err != nil {
		return err
	}
	host, port, _ := strings.Cut(at[0].HTTP, ":")
	server, err := process.Start("throttlecrab", "HTTP server listening", c.throttlecrab, "--http", "--http-host", host, "--http-port", port)
	if err != nil {
		return err
	}
	other := &target{name: "throttlecrab", processes: []*process.Process{server}, hosts: []string{at[0].HTTP}}
	defer other.stop()
	if err := server.AwaitReady(patience); err != nil {
		return err
	}
	ours, err := formatOf(sessions, scarce)
	if err != nil {
		return err
	}
	body := fmt.Sprintf(`{"key":%q,"max_burst":%d,"count_per_period":%[2]d,"period":%d}`, load.Placeholder, scarce.model.Limit, window/time.Second)
	theirs, err := load.Template("POST", "/throttle", ours.Headers, body, `"allowed":false`)
	if err != nil {
		return err
	}
	lone := func(config *load.Config) {
		config.Connections, config.Keys, config.Model, config.Duration = 1, 1000, scarce.model, config.Duration/2
	}
	all, err := c.inTurn(overHTTP(weir, ours, 1, lone), overHTTP(other, theirs, 1, lone))
	if err != nil {
		return err
	}
	c.row(report.Ratio("one node against throttlecrab, one HTTP call at a time: p50 (µs)", all.of(0, p50), all.of(1, p50)), 0, 0)
	return nil
}
