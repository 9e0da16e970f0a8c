package main

import (
	_ "embed"

	"weir/bench/compare/client"
	"weir/bench/compare/internal/turns"
	"weir/bench/internal/load"
	"weir/bench/internal/routes"
)

//go:embed team.yaml
var teamPolicy []byte

//go:embed kinds.yaml
var kindsPolicy []byte

// kinds compares other kinds of limits with the chat route, on three nodes.
func (c *comparison) kinds() error {
	var clusters [2]*target
	var clients [2]*apiClient
	for i, text := range [][]byte{kindsPolicy, teamPolicy} {
		policy, err := c.writePolicy(text)
		if err != nil {
			return err
		}
		weir, err := c.startWeir(c.ctx, 3, policy)
		if err != nil {
			return err
		}
		defer weir.stop()
		clusters[i] = weir
		if clients[i], err = c.startClient(golang, weir); err != nil {
			return err
		}
		defer clients[i].stop()
	}
	through := func(i int, r routes.Route) subject {
		first := c.newKeys() // all turns share these keys, so that most callers are known
		run := client.Run{First: first, Accounts: c.keys / 4, FirstOrg: first, Orgs: c.keys / 100, AtOnce: connections}
		return clients[i].subject(r.Name, r, run)
	}
	plain, err := formatOf(sessions, routes.Open)
	if err != nil {
		return err
	}
	ofTeam := load.Decide(`{"route":"` + team.Name + `","params":{"org":"` + load.Placeholder + `"},` +
		`"caller":{"account":"` + load.Placeholder + `","credential":"session","ip":"2001:` + load.GroupedPlaceholder + `::1"}}`)
	all, err := c.inTurn(c.usual, through(0, routes.Open), through(0, period), through(0, slots), through(1, team),
		overHTTP(clusters[0], plain, 1, verified(routes.Open)), overHTTP(clusters[1], ofTeam, 1, verified(team)),
		through(0, fixed), through(0, rolling), through(0, refunded))
	if err != nil {
		return err
	}
	c.row(all.Ratio("a `period` against a leaky bucket: nodes' CPU µs per decision", turns.ServerCPU, 1, 0))
	c.row(all.Ratio("a `fixed` span against a leaky bucket: nodes' CPU µs per decision", turns.ServerCPU, 6, 0))
	c.row(all.Ratio("a `rolling` span against a leaky bucket: nodes' CPU µs per decision", turns.ServerCPU, 7, 0))
	c.row(all.Ratio("a `period` whose every request is refunded against one without refunds: nodes' CPU µs per request",
		turns.ServerCPU, 8, 1))
	c.row(all.Ratio("taking and releasing a slot against a leaky bucket: requests/s", turns.Decisions, 2, 0))
	c.row(all.Ratio("user, organisation and address limits against the chat route: decisions/s", turns.Decisions, 3, 0))
	c.row(all.Ratio("user, organisation and address limits against the chat route, plain HTTP: calls/s", turns.Decisions, 5, 4))
	return nil
}
