package gateways

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"weir/node/daemon"
	"weir/policy/file"
	"weir/tests/kit/nodetest"
	"weir/tests/kit/testclock"
)

// The node runs in this process, so that the test moves its clock: 12 requests in each second, which cost 5 of 50.
func TestEnvoyKeepsAdmittingAnOverloadedRouteInFixedWindows(t *testing.T) {
	t.Parallel()
	const (
		domain    = "domain: shop\ndescriptors: [{key: remote_address, rate_limit: {unit: second, requests_per_unit: 50}}]\n"
		costsFive = "rate_limits: [{actions: [{remote_address: {}}], hits_addend: {number: 5}}]"
	)
	e := startEnvoy(t, 0, nil, [2]string{"domain: shop\n", "domain: shop\n" + strings.Repeat(" ", 22) + costsFive + "\n"})
	c := nodetest.Start(t, 1, nodetest.DefaultPolicy(t), testclock.New(), func(c *daemon.Config) { c.Envoy = e.net.At(1, 8082) })
	e.awaitHealthy(1)
	overload := func(setting string) string {
		rules, _, err := file.ParseDomains(nodetest.DefaultPolicy(t), map[string][]byte{"shop.yaml": []byte(domain + setting)})
		if err != nil {
			t.Fatal(err)
		}
		c.Nodes[0].Limiter().SetPolicy(rules)
		var admitted [7]int
		for second := range admitted {
			for range 12 {
				admitted[second] += strings.Count(e.statuses(1, "ann"), "200")
				c.Clock.Advance(80 * time.Millisecond)
			}
			c.Clock.Advance(40 * time.Millisecond)
		}
		return fmt.Sprint(admitted)
	}
	same(t, "if counts drain", overload("fixed_windows: false"), "[12 12 12 12 6 0 0]")
	same(t, "by default", overload(""), "[10 10 10 10 10 10 10]")
}
