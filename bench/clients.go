package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os/exec"
	"strings"
	"time"

	"weir/bench/client"
	"weir/bench/load"
	"weir/bench/report"
)

// Indexes of the clients in the comparison.
const (
	weirGo = iota
	rueidis
	goRedis
	weirJS
	ioredis
)

// clientTargets are the rows of the report about clients. Each compares a figure of two clients at
// a number of concurrent requests.
var clientTargets = []struct {
	atOnce          int
	client, other   int
	what            string
	figure          func(*load.Result) float64
	atLeast, atMost float64
}{
	{64, weirGo, rueidis, "decisions/s", decisions, 1.2, 0},
	{64, weirGo, rueidis, "processor µs of the API server for each decision", clientCPU, 0, 0.9},
	{64, weirGo, rueidis, "p99 (µs)", p99, 0, 1.2},
	{512, weirGo, rueidis, "decisions/s", decisions, 2, 0},
	{64, weirJS, ioredis, "decisions/s", decisions, 1, 0},
	{64, weirJS, ioredis, "processor µs of the API server for each decision", clientCPU, 0, 0},
	{64, weirJS, ioredis, "p99 (µs)", p99, 0, 1.2},
	{512, weirJS, ioredis, "decisions/s", decisions, 1.5, 0},
	{64, weirGo, goRedis, "decisions/s", decisions, 0, 0},
	{512, weirGo, goRedis, "decisions/s", decisions, 0, 0},
	{1, weirGo, rueidis, "p50 (µs)", p50, 0, 1.1},
	{1, weirGo, goRedis, "p50 (µs)", p50, 0, 0},
	{1, weirJS, ioredis, "p50 (µs)", p50, 0, 0},
}

// clients compares what a decision costs an API server with weir and with a script in Redis.
func (c *comparison) clients() error {
	return c.withClients(func(_ *target, all []*apiClient) error {
		if err := c.compareClients(all, 64); err != nil {
			return err
		}
		return c.compareClients(all, 512)
	})
}

// withClients runs a comparison of the clients of one node and of one Redis.
func (c *comparison) withClients(compare func(weir *target, all []*apiClient) error) error {
	weir, err := c.startWeir(c.ctx, 1, c.policy)
	if err != nil {
		return err
	}
	defer weir.stop()
	redis, err := c.startRedis()
	if err != nil {
		return err
	}
	defer redis.stop()
	all := []*apiClient{
		weirGo:  c.goClient("weir's Go client", "weir", weir),
		rueidis: c.goClient("rueidis", "rueidis", redis),
		goRedis: c.goClient("go-redis", "go-redis", redis),
		weirJS:  c.jsClient("weir's JavaScript client", "weir", weir),
		ioredis: c.jsClient("ioredis with auto pipelining", "ioredis", redis),
	}
	for _, client := range all {
		if err := client.start(); err != nil {
			return err
		}
		defer client.stop()
	}
	return compare(weir, all)
}

// compareClients adds the rows for a number of concurrent requests.
func (c *comparison) compareClients(all []*apiClient, atOnce int) error {
	runs, err := c.measureClients(all, atOnce)
	if err != nil {
		return err
	}
	for _, t := range clientTargets {
		if t.atOnce != atOnce {
			continue
		}
		how := fmt.Sprintf("%d requests at once", t.atOnce)
		if t.atOnce == 1 {
			how = "one request at a time"
		}
		c.row(report.Ratio(fmt.Sprintf("one node, %s against %s, %s: %s", all[t.client].name, all[t.other].name, how, t.what),
			runs.of(t.client, t.figure), runs.of(t.other, t.figure)), t.atLeast, t.atMost)
	}
	return nil
}

// measureClients measures all clients in turn, and adds their medians to the report.
func (c *comparison) measureClients(all []*apiClient, atOnce int) (results, error) {
	var subjects []subject
	for _, client := range all {
		if _, err := c.run(client.verified(atOnce)); err != nil {
			return nil, err
		}
		subjects = append(subjects, client.measured(atOnce))
	}
	runs, err := c.inTurn(subjects...)
	if err != nil {
		return nil, err
	}
	for i, client := range all {
		median := func(figure func(*load.Result) float64) float64 { return report.Median(runs.of(i, figure)) }
		c.report.Clients = append(c.report.Clients, report.Client{
			Name: client.name, AtOnce: atOnce,
			Decisions: median(decisions), CPU: median(clientCPU), P50: median(p50), P99: median(p99),
		})
	}
	return runs, nil
}

// apiClient is a process that uses a client as an API server does.
type apiClient struct {
	name      string
	process   *exec.Cmd
	runs      io.WriteCloser
	results   *json.Decoder
	diagnosis bytes.Buffer
}

func newAPIClient(ctx context.Context, name, program string, args ...string) *apiClient {
	return &apiClient{name: name, process: exec.CommandContext(ctx, program, args...)}
}

func (c *comparison) goClient(name, library string, of *target) *apiClient {
	return newAPIClient(c.ctx, name, c.self, "client", library, strings.Join(of.hosts, ","))
}

func (c *comparison) jsClient(name, library string, of *target) *apiClient {
	return newAPIClient(c.ctx, name, "node", c.script, library, strings.Join(of.hosts, ","))
}

func (a *apiClient) start() error {
	a.process.Stderr = &a.diagnosis
	runs, err := a.process.StdinPipe()
	if err != nil {
		return err
	}
	results, err := a.process.StdoutPipe()
	if err != nil {
		return err
	}
	a.runs, a.results = runs, json.NewDecoder(results)
	return a.process.Start()
}

// stop closes the input of the process, which ends it.
func (a *apiClient) stop() error {
	a.runs.Close()
	return a.process.Wait()
}

// measured returns the subject for the measurement, in which all requests are allowed.
func (a *apiClient) measured(atOnce int) subject {
	return subject{name: fmt.Sprintf("%s, %d at once", a.name, atOnce), run: a.run(open), change: func(config *load.Config) {
		config.Connections, config.Keys, config.Duration = atOnce, 1000, max(config.Duration/2, 200*time.Millisecond)
	}}
}

// verified returns a subject that only verifies the client: all requests use one key with a limit
// of 100.
func (a *apiClient) verified(atOnce int) subject {
	return subject{name: fmt.Sprintf("%s, %d at once about one key", a.name, atOnce), run: a.run(scarce), change: func(config *load.Config) {
		config.Connections, config.Keys, config.Warmup, config.Duration = atOnce, 1, 0, max(config.Duration/4, 100*time.Millisecond)
	}}
}

// run returns a function that runs the process with a route.
func (a *apiClient) run(r route) func(context.Context, load.Config) (*load.Result, error) {
	return func(_ context.Context, config load.Config) (*load.Result, error) {
		err := json.NewEncoder(a.runs).Encode(client.Run{
			Route: r.name, Teams: r == team, Limit: r.model.Limit, Every: r.model.Window.Microseconds() / r.model.Limit,
			Keys: config.Keys, First: config.First, AtOnce: config.Connections, Pause: config.Pause.Milliseconds(),
			Warmup: config.Warmup.Milliseconds(), Duration: config.Duration.Milliseconds(),
		})
		result := new(load.Result)
		if err == nil {
			err = a.results.Decode(result)
		}
		if err != nil {
			return nil, fmt.Errorf("%w: %s", errors.Join(err, a.stop()), &a.diagnosis)
		}
		return result, nil
	}
}
