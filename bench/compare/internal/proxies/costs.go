package proxies

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"time"

	"github.com/valyala/fasthttp"

	"weir/bench/compare/internal/process"
	"weir/bench/compare/internal/turns"
	"weir/bench/internal/load"
	"weir/bench/internal/report"
)

// CostsTitle is the name by which users select the comparison of [Costs].
const CostsTitle = "costs"

const (
	visitors     = 1000
	visitorLimit = 2000 // in a year; no visitor of the load reaches it
	lightLoad    = 900  // requests a second
	connections  = 64
)

// CostsPolicy is the policy of the nodes in [Costs].
var CostsPolicy = fmt.Sprintf("version: 1\nbuckets: {visitor: {limit: %d, window: 365d}}\nroutes: {\"*\": [visitor]}\n", visitorLimit)

// Servers are the running servers of a limiter.
type Servers struct {
	Hosts []string
	CPU   func() (time.Duration, error)
}

// Costs compares what allowed requests cost with weir proxy, with Traefik's own limiter, and with forward auth.
type Costs struct {
	Weir         string // the binary, by its absolute path
	Files        string // the directory with the proxies' files
	Directory    string // for the set-ups' files
	Nodes, Redis Servers
	Schedule     turns.Schedule
	DryRun       bool // DryRun says that the comparison ends once weir proxy has passed a request.
}

// Run returns a table of results.
func (c *Costs) Run(ctx context.Context) (string, error) {
	api, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return "", err
	}
	defer api.Close()
	go fasthttp.Serve(api, func(*fasthttp.RequestCtx) {})

	if c.DryRun {
		return "", c.dryRun(ctx, api.Addr().String())
	}
	var sites []*site
	for i, start := range []func(*site, string) error{c.startWeirProxy, c.startTraefik, c.startNginxWithWeirProxy, c.startForwardAuth} {
		s := &site{firstVisitor: uint64(i) * 2 * visitors}
		defer s.stop()
		if err := start(s, api.Addr().String()); err != nil {
			return "", err
		}
		if err := s.verify(ctx); err != nil {
			return "", fmt.Errorf("%s: %w", s.name, err)
		}
		sites = append(sites, s)
	}
	light, err := c.inTurn(ctx, sites, lightLoad)
	if err != nil {
		return "", err
	}
	full, err := c.inTurn(ctx, sites, 0)
	if err != nil {
		return "", err
	}
	return costsTable(sites, light, full), nil
}

// dryRun starts the only site that needs no other program, and waits until it passes a request.
func (c *Costs) dryRun(ctx context.Context, api string) error {
	s := new(site)
	defer s.stop()
	if err := c.startWeirProxy(s, api); err != nil {
		return err
	}
	return s.await(ctx)
}

// inTurn loads the sites in turn, at a rate or as fast as they answer. The first round only warms them up.
func (c *Costs) inTurn(ctx context.Context, sites []*site, rate float64) (turns.Results, error) {
	var sides []turns.Side
	for _, s := range sites {
		sides = append(sides, turns.Side{CPU: s.cpu, Run: func() (*load.Result, error) { return s.load(ctx, rate, c.Schedule) }})
	}
	if _, err := turns.Take(ctx, 1, sides...); err != nil {
		return nil, err
	}
	return turns.Take(ctx, c.Schedule.Rounds, sides...)
}

// costsTable compares each site at an even position with the next one.
func costsTable(sites []*site, light, full turns.Results) string {
	table := "| set-up | requests/s | p50 µs | CPU µs |\n|---|---|---|---|\n"
	columns := []struct {
		figure  turns.Figure
		results turns.Results
	}{{turns.Decisions, full}, {turns.P50, light}, {turns.ServerCPU, light}}
	for i, s := range sites {
		table += "| " + s.name
		ratios := "| the first ÷ the second (95 % interval)"
		for _, c := range columns {
			table += " | " + report.Figure(c.figure(c.results[i]).Value())
			ratio := c.results.Ratio("", c.figure, i/2*2, i)
			ratios += fmt.Sprintf(" | **%s×**%s", report.Figure(ratio.Value), ratio.Aside())
		}
		table += " |\n"
		if i%2 == 1 {
			table += ratios + " |\n"
		}
	}
	return table
}

// A site is one way to limit the API.
type site struct {
	name         string
	address      string
	limiter      Servers
	processes    []*process.Process
	callers      load.Lasting
	firstVisitor uint64 // sites that share nodes have visitors of their own
}

// cpu returns the CPU time of the proxies and the limiter's servers.
func (s *site) cpu() (time.Duration, error) {
	sum, err := s.limiter.CPU()
	for _, p := range s.processes {
		used, failure := p.CPUWithChildren()
		sum += used
		err = errors.Join(err, failure)
	}
	return sum, err
}

func (s *site) stop() {
	s.callers.Close()
	for _, p := range s.processes {
		p.Stop(time.Second)
	}
}

// await waits until the site passes a request, of a visitor that no load has.
func (s *site) await(ctx context.Context) error {
	format, err := load.Template("GET", "/items", "X-Forwarded-For: 2001:db8:"+load.SubnetPlaceholder+"::1\r\n", "", "")
	if err != nil {
		return err
	}
	s.callers.Connect = func(int) (load.Caller, error) { return format.HTTP(s.address, 1) }
	visitor := s.firstVisitor + visitors + 1
	for deadline := time.Now().Add(patience); s.expect(visitor, load.Allowed) != nil; time.Sleep(100 * time.Millisecond) {
		if _, err := s.cpu(); err != nil { // a process has ended
			return err
		}
		if ctx.Err() != nil || time.Now().After(deadline) {
			return errors.New("it passes no request")
		}
	}
	return nil
}

// verify waits for the site, and checks that one visitor gets exactly its limit, and that another has its own.
func (s *site) verify(ctx context.Context) error {
	if err := s.await(ctx); err != nil {
		return err
	}
	abuser := s.firstVisitor + visitors
	for range visitorLimit {
		if err := s.expect(abuser, load.Allowed); err != nil {
			return err
		}
	}
	return errors.Join(s.expect(abuser, load.Refused), s.expect(abuser+1, load.Allowed))
}

func (s *site) expect(visitor uint64, want load.Verdict) error {
	caller, err := s.callers.Dial(0)
	if err != nil {
		return err
	}
	got := make([]load.Verdict, 1)
	if err := caller.Call([]uint64{visitor}, got, false); err != nil {
		return err
	}
	if got[0] != want {
		return errors.New("a visitor does not get exactly its limit")
	}
	return nil
}

// load takes one turn.
func (s *site) load(ctx context.Context, rate float64, turn turns.Schedule) (*load.Result, error) {
	r, err := load.Run(ctx, load.Config{
		Dial: s.callers.Dial, Connections: connections, Batch: 1, Rate: rate, CPU: s.cpu, KeepLatencies: rate > 0,
		Spread: load.Uniform, First: s.firstVisitor, Keys: visitors, Seed: rand.Uint64(),
		Warmup: turn.Warmup, Duration: turn.Length,
	})
	if err != nil {
		return nil, fmt.Errorf("%s: %w", s.name, err)
	}
	if r.Refused > 0 || len(r.Errors) > 0 {
		return nil, fmt.Errorf("%s has refused %d requests, and failed these: %v", s.name, r.Refused, r.Errors)
	}
	return r, nil
}
