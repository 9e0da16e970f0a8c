package main

import (
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"weir/bench/report"
)

// application is an empty handler on a real server, which runs without a limiter, with weir, or with its usual limiter.
type application struct {
	name, peer string
	command    string // PORT stands for its port, and BIN for the directory of this program
	limit      int64  // of a caller, in a year
}

const (
	inPython = "PYTHONPATH=clients/python/src:bench/client clients/python/.venv/bin/python -B -m "
	gunicorn = inPython + "gunicorn --bind 127.0.0.1:PORT "
	// With a shared listener, one worker often accepts all connections, which halves the rate of that run.
	threaded = gunicorn + "--workers 2 --threads 8 --reuse-port "
)

var applications = []application{
	{"Flask, gunicorn, 2 × 8 threads", "Flask-Limiter", threaded + "application:with_flask()", 1000},
	{"Flask, gunicorn, 4 sync workers", "Flask-Limiter", gunicorn + "--workers 4 application:with_flask()", 1000},
	{"Django, gunicorn, 2 × 8 threads", "django-ratelimit", threaded + "application:with_django()", 1000},
	{"FastAPI, uvicorn", "slowapi", inPython + "uvicorn --port PORT --no-access-log --factory application:with_fastapi", 1000},
	{"Express", "express-rate-limit", "NODE_ENV=production node bench/client/application.js PORT", 5000},
	{"net/http", "redis_rate", "BIN/nethttp PORT", 10_000},
	{grpcApplication, "redis_rate", "BIN/nethttp PORT grpc", 10_000},
}

const applicationPolicy = `version: 1
buckets: {user: {limit: %d, window: 365d}}
routes: {"*": [user]}
response: {headers: always}
`

const applicationsHeader = `| application | its usual limiter | requests/s, weir ÷ that | spread | requests/s: no limiter; weir; that ` +
	`| CPU µs that each adds to the application: weir; that | a refused caller: requests/s, weir ÷ that |
|---|---|---|---|---|---|---|
`

// applications compares what real applications serve with weir, and with their usual limiter on Redis.
func (c *comparison) applications() error {
	table := applicationsHeader
	for _, a := range applications {
		if len(c.frameworks) > 0 && !slices.Contains(c.frameworks, strings.Split(a.name, ",")[0]) {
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

func (c *comparison) compareApplication(a application) (rows string, _ error) {
	policy, err := c.writePolicy(fmt.Appendf(nil, applicationPolicy, a.limit))
	if err != nil {
		return "", err
	}
	nodes, err := c.startWithDisks(c.weir, 3, policy)
	if err != nil {
		return "", err
	}
	defer nodes.stop()
	redis, err := c.startRedis(true)
	if err != nil {
		return "", err
	}
	defer redis.stop()

	control := &site{limiter: "none"}
	peer := &site{limiter: "redis", servers: "redis://" + redis.hosts[0]}
	layouts := []*site{siteWithWeir(a.name, nodes)}
	if c.knowPrimary(c.weir) {
		primary, err := c.startPrimary(policy)
		if err != nil {
			return "", err
		}
		defer primary.stop()
		layouts = append(layouts, siteWithWeir(withPrimary+a.name, primary))
	}
	limited := append([]*site{peer}, layouts...)
	all := append([]*site{control}, limited...)
	for _, s := range all {
		defer s.stop()
		if err := s.start(c.ctx, a); err != nil {
			return "", err
		}
	}
	served, err := c.loadInTurn(2*c.pairs-1, customersOfSite, all...)
	if err != nil {
		return "", err
	}
	err = errors.Join(peer.verify(c.countedByRedis(redis.hosts[0], a.limit)), peer.exhaust(c.ctx, a.limit))
	for _, weir := range layouts {
		err = errors.Join(err, weir.verify(c.countedByWeir(weir.servers)), weir.exhaust(c.ctx, a.limit))
	}
	if err != nil {
		return "", err
	}
	refused, err := c.loadInTurn(c.pairs, abuserOfSite, limited...)
	if err != nil {
		return "", err
	}

	rate := func(s *site) string { return report.Count(uint64(report.Median(served[s].rates))) }
	added := func(s *site) float64 { return report.Median(served[s].cpu) - report.Median(served[control].cpu) }
	for _, weir := range layouts {
		ratio := report.Ratio("", served[weir].rates, served[peer].rates)
		rows += fmt.Sprintf("| %s | %s | **%.2f×** | %s | %s; %s; %s | %.0f; %.0f | %.2f× |\n", weir.row, a.peer, ratio.Value, ratio.Spread,
			rate(control), rate(weir), rate(peer), added(weir), added(peer), report.Ratio("", refused[weir].rates, refused[peer].rates).Value)
	}
	return rows, nil
}

func siteWithWeir(row string, nodes *target) *site {
	return &site{row: row, limiter: "weir", servers: "http://" + strings.Join(nodes.hosts, ",http://")}
}

// siteFigures has the requests a second, and the application's CPU µs for a request, of each run.
type siteFigures struct{ rates, cpu []float64 }

// loadInTurn loads one site after another, for so many rounds after a warm-up.
func (c *comparison) loadInTurn(rounds int, callers siteCallers, sites ...*site) (map[*site]siteFigures, error) {
	all := make(map[*site]siteFigures)
	for round := range 1 + rounds {
		for _, s := range sites {
			rate, cpu, err := s.load(c.ctx, callers, c.duration)
			if err != nil {
				return nil, fmt.Errorf("with the limiter %s: %w", s.limiter, err)
			}
			if round > 0 {
				all[s] = siteFigures{append(all[s].rates, rate), append(all[s].cpu, cpu)}
			}
		}
	}
	return all, nil
}
