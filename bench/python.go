package main

import "weir/bench/report"

// comparePython compares the Python clients: one blocking caller, and many with asyncio.
func (c *comparison) comparePython(nodes, primary string) error {
	const python, script = "clients/python/.venv/bin/python", "bench/client/client.py"
	weir := newAPIClient(c.ctx, "three nodes (Python)", python, script, "weir", nodes)
	redis := newAPIClient(c.ctx, "Redis with a replica (redis-py with hiredis)", python, script, "redis-py", primary)
	both := []*apiClient{weir, redis}
	for _, client := range both {
		if err := client.start(); err != nil {
			return err
		}
		defer client.stop()
	}
	one, err := c.measureClients(both, 1)
	if err != nil {
		return err
	}
	many, err := c.measureClients(both, 64)
	if err != nil {
		return err
	}
	what := weir.name + " against " + redis.name
	c.row(report.Ratio(what+", one blocking caller: p50 (µs)", one.of(0, p50), one.of(1, p50)), 0, 1.5)
	c.row(report.Ratio(what+", 64 concurrent requests with asyncio: decisions/s", many.of(0, decisions), many.of(1, decisions)), 1.2, 0)
	return nil
}
