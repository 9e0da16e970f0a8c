package main

import (
	"slices"
	"time"

	"weir/bench/compare/client"
	"weir/bench/internal/report"
)

// step adds rows to a pairing.
type step struct {
	load string // its name in --loads; "" if it always runs
	run  func(*pairing) error
}

var (
	whenIdle       = step{"idle", (*pairing).idle}
	at900          = step{"900", (*pairing).returningCallers}
	at900WithTail  = step{"900", (*pairing).returningCallersWithTail}
	withNewCallers = step{"new-callers", (*pairing).newCallers}
	at64           = step{"64", func(p *pairing) error { return p.saturated(64, throughput64) }}
	at512          = step{"512", func(p *pairing) error { return p.saturated(512, throughput512) }}
	withNewOrgs    = step{"new-orgs", (*pairing).firstOfMonth}
)

// isAmong reports whether the value of --loads selects the step.
func (s step) isAmong(loads []string) bool {
	return s.load == "" || len(loads) == 0 || slices.Contains(loads, s.load)
}

// idle measures the CPU time of servers without requests.
func (p *pairing) idle() error {
	if err := sleep(p.ctx, 2*time.Second); err != nil { // nodes rest after one
		return err
	}
	used, err := p.shares(5 * p.duration)
	for i, a := range p.rivals() {
		p.row(report.Row{What: a.servers.name + ", idle: CPU time", Value: 100 * used[i], Unit: "% of a core"})
	}
	return err
}

// population returns a run for accounts and organisations that no other run has used.
func (p *pairing) population(accounts uint64, atOnce int) client.Run {
	first := p.newKeys()
	return client.Run{First: first, Accounts: accounts, FirstOrg: first, Orgs: accounts / accountsPerOrg, AtOnce: atOnce}
}

// ordinary returns a run with ordinary load. The API server has then run for a while: its code is
// compiled, and it has met each account five times.
func (p *pairing) ordinary() (client.Run, error) {
	run := p.population(ordinaryAccounts, 1)
	run.Requests = 5 * run.Accounts
	for _, a := range p.clients {
		warmup := run
		if a.servers.isGubernator() {
			warmup.AtOnce = connections // its client learns no owners, and a lone call waits for the timer of the peers' batches
		}
		if _, err := p.run(a.subject("warm-up", p.route(), warmup)); err != nil {
			return run, err
		}
	}
	run.Requests = 0
	run.AtOnce = ordinaryCallers
	run.Pause = ordinaryPause
	return run, nil
}

// returningCallers measures ordinary load from known accounts.
func (p *pairing) returningCallers() error {
	run, err := p.ordinary()
	if err != nil {
		return err
	}
	return p.measure(run, returningLatency, serversCPU)
}

// returningCallersWithTail also measures the p99. That needs more turns: a second has only nine slower requests.
func (p *pairing) returningCallersWithTail() error {
	run, err := p.ordinary()
	if err != nil {
		return err
	}
	schedule := p.usual
	schedule.Rounds *= 2
	return p.measureFor(schedule, run, returningLatency, returningTail, serversCPU)
}

// newCallers measures ordinary load in which each request has a new account of a known organisation.
func (p *pairing) newCallers() error {
	run, err := p.ordinary()
	if err != nil {
		return err
	}
	run.First, run.Accounts = 0, 0
	return p.measure(run, newLatency)
}

// saturating returns a run with callers that do not pause, after one request of each organisation.
func (p *pairing) saturating(atOnce int) (client.Run, error) {
	run := p.population(5*p.keys, atOnce)
	run.Requests = run.Orgs
	err := p.once("warm-up", run)
	run.Requests = 0
	return run, err
}

func (p *pairing) saturated(atOnce int, m *measure) error {
	run, err := p.saturating(atOnce)
	if err != nil {
		return err
	}
	return p.measure(run, m)
}

// firstOfMonth measures requests that are each the first of their organisation. Their number is fixed, because
// weir keeps only a million names. Turns are long and few, because names still spread after the last answer.
func (p *pairing) firstOfMonth() error {
	n := 2 * p.keys
	schedule := p.usual
	schedule.Rounds = min(schedule.Rounds, 5)
	return p.measureFor(schedule, client.Run{Accounts: n, Orgs: n, Requests: n, AtOnce: 64}, newOrgs)
}
