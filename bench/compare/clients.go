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

	"weir/bench/compare/client"
	"weir/bench/internal/load"
	"weir/bench/internal/routes"
)

// language is a language in which both weir and Redis have a client.
type language string

const (
	golang     language = "Go"
	javaScript language = "JavaScript"
	python     language = "Python"
)

// clientCommand returns the command that executes runs through a language's client for a kind of servers.
func (c *comparison) clientCommand(l language, kind string) []string {
	switch {
	case l == javaScript:
		return []string{"node", "bench/compare/client/client.js", kind}
	case l == python:
		return []string{"env", "PYTHONPATH=clients/python/src", "clients/python/.venv/bin/python", "bench/compare/client/client.py", kind}
	case kind == gubernatorKind:
		return []string{c.gubernator, "client", "no-batching"}
	case kind == gubernatorBatchKind:
		return []string{c.gubernator, "client", "batching"}
	}
	return []string{c.self, "client", "--credentials", c.access.Directory, kind}
}

// apiClient is a process that uses a client as an API server does.
type apiClient struct {
	name    string
	servers *target

	// Of all runs:
	charged int64             // requests that must count in their last bucket, such as the organisation's month
	orgs    map[uint64]uint64 // the ranges of organisations: their number by the first one

	accounts map[uint64]uint64 // the ranges of accounts, likewise
	answered int64

	process   *exec.Cmd
	runs      io.WriteCloser
	results   *json.Decoder
	diagnosis bytes.Buffer
}

// startClient starts a process that asks the servers.
func (c *comparison) startClient(l language, servers *target) (*apiClient, error) {
	command := append(c.clientCommand(l, servers.kind), strings.Join(servers.hosts, ","))
	a := &apiClient{name: fmt.Sprintf("%s, from %s", servers.name, l), servers: servers, orgs: make(map[uint64]uint64)}
	a.accounts = make(map[uint64]uint64)
	a.process = exec.CommandContext(c.ctx, command[0], command[1:]...)
	a.process.Stderr = &a.diagnosis
	runs, err := a.process.StdinPipe()
	if err != nil {
		return nil, err
	}
	results, err := a.process.StdoutPipe()
	if err != nil {
		return nil, err
	}
	a.runs, a.results = runs, json.NewDecoder(results)
	return a, a.process.Start()
}

// stop closes the input of the process, which ends it.
func (a *apiClient) stop() error {
	a.runs.Close()
	return a.process.Wait()
}

// subject returns a subject that executes and verifies a run for a route. Unless the run names its first
// account or organisation, these are new each time.
func (a *apiClient) subject(what string, r routes.Route, template client.Run) subject {
	execute := func(_ context.Context, config load.Config) (*load.Result, error) {
		run := template
		run.Route, run.Limit, run.Every = r.Name, r.Model.Limit, every(r.Model)
		run.Quota, run.MonthEnds = monthlyQuota, endOfMonth(time.Now()).Unix()
		run.GlobalLimit, run.GlobalEvery = chatGlobal.Limit, every(chatGlobal)
		run.Warmup, run.Duration = config.Warmup.Milliseconds(), config.Duration.Milliseconds()
		if run.First == 0 {
			run.First = config.First
		}
		if run.FirstOrg == 0 {
			run.FirstOrg = config.First
		}
		return a.execute(run)
	}
	return subject{name: a.name + ", " + what, servers: a.servers, change: func(*load.Config) {}, run: execute}
}

// execute executes and verifies a run. It adds the servers' CPU time, including that of the warm-up.
func (a *apiClient) execute(run client.Run) (*load.Result, error) {
	before, errBefore := a.servers.cpu()
	result := new(load.Result)
	err := json.NewEncoder(a.runs).Encode(run)
	if err == nil {
		err = a.results.Decode(result)
	}
	if err != nil {
		return nil, fmt.Errorf("%w: %s", errors.Join(err, a.stop()), &a.diagnosis)
	}
	after, errAfter := a.servers.cpu()
	result.ServerCPU = float64((after - before).Microseconds()) / float64(max(result.Admitted+result.Refused, 1))
	a.orgs[run.FirstOrg] = run.Orgs
	a.accounts[run.First] = run.Accounts
	a.answered += result.Admitted + result.Refused
	a.charged += result.Admitted
	if a.servers.isGubernator() || a.servers.kind == client.RedisIncrex { // they decide the limits of a call one by one
		a.charged += result.Refused
	}
	verify(run, result)
	return result, errors.Join(errBefore, errAfter)
}

// counted returns the sum of the monthly counts that the servers have.
func (a *apiClient) counted(ctx context.Context) (int64, error) {
	if a.servers.isGubernator() { // it cannot list its keys
		return sumGubernator(ctx, a.servers.addresses[0].HTTP, a.orgs)
	}
	return a.servers.counted(ctx)
}

func endOfMonth(now time.Time) time.Time {
	year, month, _ := now.UTC().Date()
	return time.Date(year, month+1, 1, 0, 0, 0, 0, time.UTC)
}
