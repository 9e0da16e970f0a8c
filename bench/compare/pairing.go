package main

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"weir/bench/compare/client"
	"weir/bench/compare/internal/turns"
	"weir/bench/internal/load"
	"weir/bench/internal/routes"
)

const (
	accountsPerOrg   = 10
	ordinaryAccounts = 1000
	ordinaryCallers  = 8
	ordinaryPause    = 8 // milliseconds, which makes about 900 decisions a second
)

// measure is a figure by which a pairing compares its sides.
type measure struct {
	name          string
	figure        turns.Figure
	lowerIsBetter bool
}

var (
	returningLatency = &measure{"900 decisions/s: p50 (µs)", turns.P50, true}
	returningTail    = &measure{"900 decisions/s: p99 (µs)", turns.P99, true}
	newLatency       = &measure{"900 decisions/s, new callers: p50 (µs)", turns.P50, true}
	serversCPU       = &measure{"900 decisions/s: servers' CPU µs per decision", turns.ServerCPU, true}
	throughput64     = &measure{"64 concurrent: decisions/s", turns.Decisions, false}
	throughput512    = &measure{"512 concurrent: decisions/s", turns.Decisions, false}
	single64         = &measure{"64 connections: decisions/s", turns.Decisions, false}
	single600        = &measure{"600 connections: decisions/s", turns.Decisions, false}
	newOrgs          = &measure{"64 concurrent, all organisations new: decisions/s", turns.Decisions, false}
)

// readmeMeasures are those of the README's table.
var readmeMeasures = []*measure{throughput64, single64, returningLatency, returningTail}

// bestPeer returns the subject with the best figure, apart from the first.
func (m *measure) bestPeer(all turns.Results) int {
	merit := func(subject int) float64 {
		value := m.figure(all[subject]).Value()
		if m.lowerIsBetter {
			return -value
		}
		return value
	}
	best := 1
	for subject := 2; subject < len(all); subject++ {
		if merit(subject) > merit(best) {
			best = subject
		}
	}
	return best
}

// pairing compares weir with a peer. Both get the same request through the clients of one language. A peer may
// run in several configurations, of which each row shows the best.
type pairing struct {
	name     string // begins each row
	language language
	isChat   bool // whether the request is the chat route instead of the README's

	hasPrimary bool // whether the sides are the ring, the peer, and nodes with a primary
	hasTwin    bool // whether the last side is the peer once more

	*comparison
	clients []*apiClient
}

// The order of the sides of a pairing.
const (
	ringSide = iota
	peerSide
	primarySide
)

// starter starts one side of a pairing.
type starter func() (*target, error)

// askedBy gives a side another kind of client.
func askedBy(kind string, start starter) starter {
	return func() (*target, error) {
		t, err := start()
		if err == nil {
			t.kind = kind
		}
		return t, err
	}
}

// compare starts weir and the peer's configurations, verifies them, runs the steps, and verifies the servers' counts.
func (c *comparison) compare(p pairing, sides []starter, steps ...step) error {
	if c.dryRun {
		return dryRunSides(sides)
	}
	p.comparison = c
	for _, start := range sides {
		servers, err := start()
		if err != nil {
			return err
		}
		defer servers.stop()
		client, err := c.startClient(p.language, servers)
		if err != nil {
			return err
		}
		defer client.stop()
		p.clients = append(p.clients, client)
	}
	for _, atOnce := range []int{ordinaryCallers, 64} { // Python has another client for each
		hot := client.Run{Accounts: 1, Orgs: 1, AtOnce: atOnce, Requests: uint64(3 * p.route().Model.Limit)}
		if err := p.once("one hot account", hot); err != nil {
			return err
		}
	}
	for _, s := range steps {
		if !s.isAmong(c.loads) {
			continue
		}
		if err := s.run(&p); err != nil {
			return err
		}
	}
	for _, a := range p.clients {
		if err := p.verifyCounts(a); err != nil {
			c.report.Faults = append(c.report.Faults, fmt.Sprintf("%s: %v", a.name, err))
		}
	}
	return nil
}

func (p *pairing) route() routes.Route {
	if p.isChat {
		return chat
	}
	return search
}

// verifyCounts returns an error unless the counts of a client's servers agree with its answers.
func (p *pairing) verifyCounts(a *apiClient) error {
	if !p.isChat {
		return awaitCounted(p.ctx, a.counted, a.charged, time.Second)
	}
	counts, err := p.countChat(p.ctx, a)
	if err != nil {
		return err
	}
	return counts.check(a.answered, a.charged)
}

// once executes a run on each side.
func (p *pairing) once(what string, run client.Run) error {
	for _, a := range p.clients {
		if _, err := p.run(a.subject(what, p.route(), run)); err != nil {
			return err
		}
	}
	return nil
}

// runInTurn lets clients take turns at a run.
func (p *pairing) runInTurn(schedule turns.Schedule, clients []*apiClient, what string, run client.Run) (turns.Results, error) {
	if run.AtOnce > connections {
		schedule.Warmup *= 3 // it must outlast the first calls, which all start together
	}
	var subjects []subject
	for _, a := range clients {
		subjects = append(subjects, a.subject(what, p.route(), run))
	}
	return p.inTurn(schedule, subjects...)
}

// rivals returns the clients of all sides but the twin.
func (p *pairing) rivals() []*apiClient {
	if p.hasTwin {
		return p.clients[:len(p.clients)-1]
	}
	return p.clients
}

// measure lets the sides take turns at a run, and adds a row for each of the measures.
func (p *pairing) measure(run client.Run, measures ...*measure) error {
	return p.measureFor(p.usual, run, measures...)
}

// measureFor is like measure, with a schedule. The rows of the README's table get the long one instead, and a control.
func (p *pairing) measureFor(schedule turns.Schedule, run client.Run, measures ...*measure) error {
	isControlled := func(m *measure) bool { return p.hasTwin && slices.Contains(readmeMeasures, m) }
	clients := p.rivals()
	if slices.ContainsFunc(measures, isControlled) {
		schedule = p.long
		clients = p.clients
	}
	all, err := p.runInTurn(schedule, clients, measures[0].name, run)
	if err != nil {
		return err
	}
	for _, m := range measures {
		p.reportRivals(m, all[:len(p.rivals())])
		if isControlled(m) {
			p.reportControl(m, all)
		}
	}
	what := p.name + ", " + measures[0].name
	if p.hasPrimary {
		if err := p.profileSide("primary, "+what, p.clients[primarySide], run); err != nil {
			return err
		}
	}
	return p.profileSide(what, p.clients[ringSide], run)
}

// reportRivals adds the rows that compare weir with the peer.
func (p *pairing) reportRivals(m *measure, all turns.Results) {
	if p.hasPrimary {
		p.reportLayouts(m, all)
		return
	}
	peer := m.bestPeer(all)
	row := all.Ratio(p.name+", "+m.name, m.figure, ringSide, peer)
	if len(all) > 2 {
		row.Note += " of " + p.clients[peer].servers.name
	}
	p.row(row)
}

func (p *pairing) profileSide(what string, weir *apiClient, run client.Run) error {
	return p.profile(what, weir.servers, func() error {
		s := weir.subject("profile", p.route(), run)
		s.change = func(config *load.Config) { config.Duration = profileTime }
		_, err := p.run(s)
		return err
	})
}

// shares returns how much of a core each side uses during the next while.
func (p *pairing) shares(while time.Duration) ([]float64, error) {
	used := make([]float64, len(p.clients))
	add := func(sign float64) error {
		for i, a := range p.clients {
			sum, err := a.servers.cpu()
			if err != nil {
				return err
			}
			used[i] += sign * sum.Seconds()
		}
		return nil
	}
	began := time.Now()
	err := errors.Join(add(-1), sleep(p.ctx, while), add(1))
	seconds := time.Since(began).Seconds()
	for i := range used {
		used[i] /= seconds
	}
	return used, err
}
