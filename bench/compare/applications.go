package main

import (
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/sync/errgroup"

	"weir/bench/compare/internal/turns"
	"weir/bench/internal/load"
	"weir/bench/internal/report"
)

// application is an empty handler on a real server, which runs without a limiter, with weir, or with its usual limiter.
type application struct {
	name, peer string
	command    string // PORT stands for its port, and BIN for the directory of this program
	limit      int64  // of a caller, in a year
}

const (
	inPython = "PYTHONPATH=clients/python/src:bench/compare/client clients/python/.venv/bin/python -B -m "
	gunicorn = inPython + "gunicorn --bind 127.0.0.1:PORT --keep-alive 600 " // connections rest during the others' turns
	uvicorn  = inPython + "uvicorn --port PORT --timeout-keep-alive 600 --no-access-log "
	// With a shared listener, one worker often accepts all connections, which halves the rate of that run.
	threaded = gunicorn + "--workers 2 --threads 8 --reuse-port "
)

var applications = []application{
	{"Flask, gunicorn, 2 × 8 threads", "Flask-Limiter", threaded + "application:with_flask()", 1000},
	{"Flask, gunicorn, 4 sync workers", "Flask-Limiter", gunicorn + "--workers 4 application:with_flask()", 1000},
	{"Django, gunicorn, 2 × 8 threads", "django-ratelimit", threaded + "application:with_django()", 1000},
	{"FastAPI, uvicorn", "slowapi", uvicorn + "--factory application:with_fastapi", 1000},
	{"Express", "express-rate-limit", "NODE_ENV=production node bench/compare/client/application.js PORT", 5000},
	{"net/http", "redis_rate", "BIN/nethttp PORT", 10_000},
	{grpcApplication, "redis_rate", "BIN/nethttp PORT grpc", 10_000},
}

// peersWithHeaders are also measured with all their headers on, because weir sends five.
var peersWithHeaders = []string{"Flask-Limiter", "express-rate-limit"}

const applicationPolicy = `version: 1
buckets: {user: {limit: %d, window: 365d}}
routes: {"*": [user]}
response: {headers: always}
`

const applicationsHeader = `| application | its usual limiter | requests/s, weir ÷ that | 95 % interval ` +
	`| requests/s: no limiter; weir; that | CPU µs that each adds to the application: weir; that | a refused caller: requests/s, weir ÷ that |
|---|---|---|---|---|---|---|
`

// applications compares what real applications serve with weir, and with their usual limiter on Redis.
func (c *comparison) applications() error {
	table := applicationsHeader
	started := make(setUps)
	for _, a := range applications {
		if len(c.frameworks) > 0 && !slices.Contains(c.frameworks, strings.Split(a.name, ",")[0]) {
			continue
		}
		if c.dryRun && !started.add(fmt.Sprint(a.limit)) { // the nodes of two applications differ only in that
			continue
		}
		a.command = strings.Replace(a.command, "BIN", filepath.Dir(c.self), 1)
		rows, err := c.compareApplication(a)
		if err != nil {
			return fmt.Errorf("%s: %w", a.name, err)
		}
		c.logf("%s", strings.TrimSpace(rows))
		table += rows
	}
	c.report.Sections = append(c.report.Sections, report.Section{Part: c.part, Text: table})
	return nil
}

// lineUp has the sites of one application.
type lineUp struct {
	control        *site // has no limiter
	layouts, peers []*site
}

func (l *lineUp) limited() []*site { return slices.Concat(l.layouts, l.peers) }
func (l *lineUp) all() []*site     { return append(l.limited(), l.control) }

func (l *lineUp) stop() {
	for _, s := range l.all() {
		s.stop()
	}
}

// startLimiters starts the servers of each limiter, and adds its site.
func (c *comparison) startLimiters(l *lineUp, a application) error {
	policy, err := c.writePolicy(fmt.Appendf(nil, applicationPolicy, a.limit))
	if err != nil {
		return err
	}
	nodes, err := c.startWithDisks(c.weir, 3, policy)
	if err != nil {
		return err
	}
	l.layouts = append(l.layouts, &site{name: a.name, limiter: "weir", servers: nodes})
	primary, err := c.startPrimary(policy)
	if err != nil {
		return err
	}
	l.layouts = append(l.layouts, &site{name: withPrimary + a.name, limiter: "weir", servers: primary})
	peers := []*site{{name: a.peer, limiter: "redis"}}
	if slices.Contains(peersWithHeaders, a.peer) {
		peers = append(peers, &site{name: a.peer + " with headers on", limiter: "redis-headers"})
	}
	for _, peer := range peers {
		if peer.servers, err = c.redisWithReplica(); err != nil {
			return err
		}
		l.peers = append(l.peers, peer)
	}
	return nil
}

// siteWarmup is the number of rounds in which applications compile their code, and meet their callers.
const siteWarmup = 3

func (c *comparison) compareApplication(a application) (rows string, _ error) {
	l := &lineUp{control: &site{limiter: "none", servers: new(target)}}
	defer l.stop()
	if err := c.startLimiters(l, a); err != nil {
		return "", err
	}
	if c.dryRun {
		return "", nil
	}
	for _, s := range l.all() {
		if err := s.start(c.ctx, a); err != nil {
			return "", err
		}
	}
	if _, err := c.loadInTurn(siteWarmup, customersOfSite, l.all()); err != nil {
		return "", err
	}
	served, err := c.loadInTurn(c.usual.Rounds, customersOfSite, l.all())
	if err != nil {
		return "", err
	}
	var checks errgroup.Group
	for _, s := range l.limited() {
		checks.Go(func() error { return errors.Join(s.verify(c.countedFor(s, a.limit)), s.exhaust(c.ctx, a.limit)) })
	}
	if err := checks.Wait(); err != nil {
		return "", err
	}
	refused, err := c.loadInTurn(min(c.usual.Rounds, 5), abuserOfSite, l.limited())
	if err != nil {
		return "", err
	}
	return l.rows(served, refused), nil
}

// siteResults holds the turns of each site.
type siteResults map[*site][]*load.Result

// rows compares each layout with each peer.
func (l *lineUp) rows(served, refused siteResults) (rows string) {
	rate := func(s *site) string { return report.Figure(turns.Decisions(served[s]).Value()) }
	cpu := func(s *site) float64 { return turns.ServerCPU(served[s]).Value() }
	added := func(s *site) string { return report.Figure(cpu(s) - cpu(l.control)) }
	for _, peer := range l.peers {
		for _, weir := range l.layouts {
			serving := report.Ratio("", turns.Decisions(served[weir]), turns.Decisions(served[peer]))
			refusing := report.Ratio("", turns.Decisions(refused[weir]), turns.Decisions(refused[peer]))
			rows += fmt.Sprintf("| %s | %s | **%s×** | %s | %s; %s; %s | %s; %s | %s×%s |\n",
				weir.name, peer.name, report.Figure(serving.Value), serving.Interval,
				rate(l.control), rate(weir), rate(peer), added(weir), added(peer), report.Figure(refusing.Value), refusing.Aside())
		}
	}
	return rows
}

// loadInTurn lets the sites take turns. These are longer than usual, because a request can wait for 100 ms.
func (c *comparison) loadInTurn(rounds int, callers siteCallers, sites []*site) (siteResults, error) {
	turn := turns.Schedule{Warmup: 3 * c.usual.Warmup, Length: 2 * c.usual.Length}
	var sides []turns.Side
	for _, s := range sites {
		s.callers.Close() // a worker that started late has none of the earlier connections
		sides = append(sides, turns.Side{CPU: s.servers.cpu, Run: func() (*load.Result, error) { return s.load(c.ctx, callers, turn) }})
	}
	all, err := turns.Take(c.ctx, rounds, sides...)
	if err != nil {
		return nil, err
	}
	bySite := make(siteResults)
	for i, s := range sites {
		bySite[s] = all[i]
	}
	return bySite, nil
}
