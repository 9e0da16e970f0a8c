package libraries

import (
	"testing"

	"weir/node/daemon"
	"weir/tests/kit/nodetest"
)

func TestStatusPageWordsTheVerdictOfTheNode(t *testing.T) {
	needs(t, "chromium")
	t.Parallel()
	const rules = `version: 1
buckets:
  monthly:    {limit: 10, period: month, key: [params.org], flags: {PRO: 20}}
  bad_logins: {limit: 1, rolling: 1h, key: [ip64], scope: shared, block_for: 15m}
routes: {POST /login: [{bad_logins: 0}]}`
	s := newShop(t, func(c *daemon.Config) { c.Policy = nodetest.ParsePolicy(t, rules) })
	const pro = `{"buckets":["monthly"],"params":{"org":"acme"},"caller":{"flags":["PRO"]}`
	s.post("/v1/decide", nodetest.Array(21, pro+"}"))
	s.post("/v1/decide", pro+`,"action":"refund","cost":5}`)
	s.post("/v1/decide", nodetest.Array(2, `{"buckets":["bad_logins"],"action":"charge","caller":{"ip":"203.0.113.7"}}`))

	s.open("#params.org=acme")
	s.shows("#reason", "Not limited now. Last refused at N by monthly (org=acme) (1 time since N).")
	s.shows("#doubts p", "Not examined: bad_logins and plans or limits that requests bring.")
	s.enter("search", "203.0.113.7")
	s.shows("#reason", "Refused: bad_logins blocks it until Thu, Jan 1, 2026, 00:15 UTC, for exceeding the limit.")
	s.shows("#doubts p", "Only a reset of the bucket lifts its block early. weir why prints that command.")
}

func TestStatusPageKnowsCostsFeaturesAndLockouts(t *testing.T) {
	needs(t, "chromium")
	t.Parallel()
	const rules = `version: 1
buckets:
  monthly: {limit: 15, period: month, key: [params.org, account], report: true}
  export:  {limit: 0, window: 1h, key: [account], flags: {PRO: 10}}
routes: {"GET /:org": [{monthly: 10}], POST /export: [export]}
allowances: {log_in: {tries: {kind: lockout, key: account, limit: 1, window: 15m, cleared_by_succeed: false}}}`
	s := newShop(t, func(c *daemon.Config) { c.Policy = nodetest.ParsePolicy(t, rules) })
	s.post("/v1/decide", `{"method":"GET","path":"/a","caller":{"account":"k"}}`)
	s.nodes.Allowance("log_in", `{"action":"fail","subject":{"account":"locked"}}`)

	s.open("#account=locked")
	s.shows("#reason", "Refused: log_in/tries has locked it out until Thu, Jan 1, 2026, 00:15 UTC.")
	s.enter("search", "account=k&org=a")
	s.shows("#reason", "Refused: monthly has 5 left; GET /:org costs 10.")
	s.enter("search", "account=k&org=b")
	s.shows("#reason", "account k, org=b"+unknown)
	s.shows("#bars .count", "needs PRO", "0 of 15 (0 %)")
}
