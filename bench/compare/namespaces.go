package main

// This file has the part namespaces, which compares a folder of policies with a single file, and reloads that folder.

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"weir/bench/compare/internal/turns"
	"weir/bench/internal/load"
	"weir/bench/internal/report"
	"weir/bench/internal/routes"
)

const (
	namespaceCount = 200
	// askedNamespace gets all requests, and editedNamespace all edits.
	askedNamespace  = "app100"
	editedNamespace = "app7"
	// namespaceCallers is the number of callers. Each has an account and an organisation of its own.
	namespaceCallers = 1000
	// rateBesideReloads is in calls a second. They follow a timetable, so a stall shows in every call that it delays.
	rateBesideReloads = 2000
)

// ordinaryPolicy returns an application's file with 10 buckets and 20 routes. Its route for searches admits every request of a
// run. Each version has another limit on a different route.
func ordinaryPolicy(version int) []byte {
	text := fmt.Appendf(nil, `version: 1
buckets:
  user: {limit: 1000000000, window: 366d, flags: {PRO: 2000000000}}
  monthly: {limit: 1000000000, period: month, key: [params.org], report: true}
  exports: {limit: 2, hold: 5m, key: [params.org]}
  login: {limit: %d, window: 10m, block_for: 15m}
`, 10+version)
	resources := []string{"projects", "members", "invoices", "reports", "files", "webhooks"}
	for _, name := range resources {
		text = fmt.Appendf(text, "  %s: {limit: 100, window: 1m, flags: {PRO: 1000}}\n", name)
	}
	text = append(text, `routes:
  GET /orgs/:org/search: [user, monthly]
  POST /orgs/:org/exports: [user, exports]
  POST /login: [login]
  GET /me: [user]
  GET /orgs/:org: [user]
  PUT /orgs/:org: [user]
  POST /logout: [user]
  "*": [user]
`...)
	for _, name := range resources {
		text = fmt.Appendf(text, "  GET /orgs/:org/%s/:id: [user, monthly]\n  POST /orgs/:org/%[1]s: [%[1]s, monthly]\n", name)
	}
	return append(text, "response: {headers: always}\n"...)
}

// writeFolder writes a default.yaml without limits and the ordinary files into a new folder, and returns its name.
func (c *comparison) writeFolder() (string, error) {
	folder, err := os.MkdirTemp(c.directory, "")
	if err != nil {
		return "", err
	}
	for i := range namespaceCount {
		if err := writeNamespace(folder, fmt.Sprint("app", i), ordinaryPolicy(0)); err != nil {
			return "", err
		}
	}
	return folder, writeNamespace(folder, "default", []byte("version: 1\n"))
}

// writeNamespace replaces a file in one step, because the node may read the folder at any moment.
func writeNamespace(folder, name string, text []byte) error {
	draft := filepath.Join(folder, ".draft")
	if err := os.WriteFile(draft, text, 0o600); err != nil {
		return err
	}
	return os.Rename(draft, filepath.Join(folder, name+".yaml"))
}

// namespaces runs each side on one node, because forwarding would hide a part of the difference.
func (c *comparison) namespaces() error {
	file, err := c.writePolicy(ordinaryPolicy(0))
	if err != nil {
		return err
	}
	folder, err := c.writeFolder()
	if err != nil {
		return err
	}
	var sides []searcher
	for _, side := range []struct{ name, policy, prefix string }{
		{"a folder", folder, "/ns/" + askedNamespace}, {"a single file", file, ""}, {"a single file's twin", file, ""},
	} {
		node, err := c.startWeir(c.ctx, 1, side.policy)
		if err != nil {
			return err
		}
		defer node.stop()
		node.name = "weir with " + side.name
		sides = append(sides, searcher{node, side.prefix})
	}
	if c.dryRun {
		return c.askEachOnce([]subject{sides[0].subject(1, nil), sides[1].subject(1, nil)})
	}
	if err := c.compareWithSingleFile(sides[0], sides[1], sides[2]); err != nil {
		return err
	}
	return c.measureReloads(sides[0], &folderEditor{folder: folder, admin: sides[0].node.admin(0)})
}

// searcher sends searches to a node.
type searcher struct {
	node   *target
	prefix string // chooses the namespace, and is empty for a single file
}

// subject returns a subject whose turns all have the same callers, so that the node knows them after the first.
func (s searcher) subject(batch int, change func(*load.Config)) subject {
	format := load.Decide(`{"method":"GET","path":"/orgs/` + load.Placeholder + `/search",` +
		`"caller":{"account":"` + load.Placeholder + `","ip":"203.0.113.7"}}`)
	format.Path = s.prefix + format.Path
	return overHTTP(s.node, format, batch, func(c *load.Config) {
		c.First = 1
		c.Keys = namespaceCallers
		c.Model = routes.Open.Model
		if change != nil {
			change(c)
		}
	})
}

func (c *comparison) compareWithSingleFile(folder, single, twin searcher) error {
	for _, calls := range []struct {
		name  string
		batch int
	}{{"single calls", 1}, {"batches of 100", 100}} {
		all, err := c.inTurn(c.usual, folder.subject(calls.batch, nil), single.subject(calls.batch, nil), twin.subject(calls.batch, nil))
		if err != nil {
			return err
		}
		figure := calls.name + ": node's CPU µs per decision"
		c.row(all.Ratio(fmt.Sprintf("one of %d namespaces against a single file, %s", namespaceCount, figure), cpuPerDecision, 0, 1))
		c.row(all.Ratio("control, a single file against itself, "+figure, cpuPerDecision, 2, 1))
	}
	return nil
}

// cpuPerDecision is [turns.ServerCPU] for each decision of a call.
func cpuPerDecision(side []*load.Result) report.Sample {
	var values, weights []float64
	for _, r := range side {
		values = append(values, r.ServerCPU/float64(r.Batch))
		weights = append(weights, float64(r.Calls)*float64(r.Batch))
	}
	return report.WeightedMean(values, weights)
}

// measureReloads compares turns in which the node reloads without a pause with turns in which it does not reload.
func (c *comparison) measureReloads(s searcher, editor *folderEditor) error {
	calm := s.subject(1, func(c *load.Config) {
		c.Rate = rateBesideReloads
		c.Fill = false
		c.KeepLatencies = true
	})
	reloading := calm
	reloading.name += ", reloading"
	reloading.run = editor.runBeside
	schedule := c.usual
	schedule.Length *= 2
	all, err := c.inTurn(schedule, reloading, calm)
	if err != nil {
		return err
	}
	what := fmt.Sprintf("a reload of %d files after an edit of one", namespaceCount)
	c.row(report.Absolute(what+": mean time", "ms", report.Mean(editor.millis...)))
	count := fmt.Sprint("of ", len(editor.millis))
	c.row(report.Row{What: what + ": longest time", Value: slices.Max(editor.millis), Unit: "ms", Note: count})
	what = fmt.Sprintf("%d calls/s during reloads against none", rateBesideReloads)
	c.row(all.Ratio(what+": median latency in µs", turns.P50, 0, 1))
	c.row(all.Ratio(what+": p99 in µs", turns.P99, 0, 1))
	c.row(all.Ratio(what+": worst latency in µs", worstLatency, 0, 1))
	return nil
}

// worstLatency is the longest latency of all turns, in microseconds. A maximum has no confidence interval.
func worstLatency(side []*load.Result) report.Sample {
	var worst float64
	for _, r := range side {
		worst = max(worst, r.Latency.Max)
	}
	return report.Mean(worst)
}

// folderEditor edits one file of a node's folder, and times the reloads.
type folderEditor struct {
	folder string
	admin  adminPort
	// hash is that of the policy after the latest reload.
	hash string
	// millis has the duration of each reload so far.
	millis []float64
}

// runBeside is [load.Run] while one edit follows another. It finishes the last reload before it returns.
func (e *folderEditor) runBeside(ctx context.Context, config load.Config) (*load.Result, error) {
	running, stop := context.WithCancel(ctx)
	var editing sync.WaitGroup
	var editErr error
	editing.Go(func() {
		for editErr = e.edit(ctx); editErr == nil && running.Err() == nil; {
			editErr = e.edit(ctx)
		}
	})
	result, err := load.Run(ctx, config)
	stop()
	editing.Wait()
	return result, errors.Join(err, editErr)
}

// edit changes a limit, and asks the node to reload. It fails unless the node then has another policy.
func (e *folderEditor) edit(ctx context.Context) error {
	if err := writeNamespace(e.folder, editedNamespace, ordinaryPolicy(1+len(e.millis))); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	began := time.Now()
	answer, err := e.admin.post(ctx, "/v1/policy/reload")
	if err != nil {
		return err
	}
	e.millis = append(e.millis, 1000*time.Since(began).Seconds())
	var reloaded struct{ Policy string }
	err = json.Unmarshal(answer, &reloaded)
	if err != nil || reloaded.Policy == "" || reloaded.Policy == e.hash {
		return fmt.Errorf("the node has not loaded the edit: %s", answer)
	}
	e.hash = reloaded.Policy
	return nil
}
