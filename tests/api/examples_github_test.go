package api

import (
	"testing"

	"weir/tests/kit/nodetest"
	"weir/tests/kit/testclock"
)

func TestRefusedRequestsSpendNoQuotaInTheExampleOfGitHub(t *testing.T) {
	t.Parallel()
	c := nodetest.Start(t, 1, nodetest.ParsePolicy(t, nodetest.ReadFile(t, "../../examples/github.yaml")), testclock.New())
	decisions := c.DecideMany(200, `{"method":"POST","path":"/repos/a/b/issues","caller":{"account":"1"}}`)
	same(t, "the 81st is allowed", decisions[80].Allowed, false)
	same(t, "used", decisions[199].Headers["x-ratelimit-used"], "80")
}
