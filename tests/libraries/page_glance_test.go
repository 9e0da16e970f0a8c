package libraries

import (
	"os"
	"strings"
	"testing"
	"time"

	"weir/node/daemon"
	"weir/tests/kit/nodetest"
)

const limitsOfEachKind = `
version: 1
buckets:
  window:   {limit: 6, window: 15m}
  brief:    {limit: 1, window: 500ms}
  burst:    {limit: 7, window: 1s, burst: 3}
  month:    {limit: 2, period: month}
  day:      {limit: 2, period: day, zone: Europe/Berlin}
  quarter:  {limit: 2, period: 15m}
  fixed:    {limit: 2, fixed: 1h}
  rolling:  {limit: 2, rolling: 24h}
  slots:    {limit: 2, hold: 5m}
  slot:     {limit: 1, hold: 5m}
  tokens:   {limit: 50_000, window: 1h, counts: cost}
  plans:    {limit: 1, window: 1m, flags: {PRO: {limit: 3, window: 1h}}}
  ban:      {limit: 0, window: 1h, flags: {PRO: 10}}
  contract: {limit: 1000, window: 1h}
`

func TestStatusPageShowsTheLimitOfTheBucketThatRefusesMost(t *testing.T) {
	needs(t, "chromium")
	t.Parallel()
	const card = "#first-bucket :is(a, p)"
	const caller = `"caller":{"account":"1001"}`
	// send sends the same request n times, and lets the page's figures catch up.
	send := func(s *shop, n int, request string) {
		s.t.Helper()
		s.post("/v1/decide", nodetest.Array(n, request))
		s.nodes.Clock.Advance(5 * time.Second)
	}

	t.Run("each kind", func(t *testing.T) {
		t.Parallel()
		s := newShop(t, func(c *daemon.Config) { c.Policy = nodetest.ParsePolicy(t, limitsOfEachKind) })
		s.open("")
		// Each bucket refuses once more than the one before, and so takes over the card.
		for _, c := range []struct {
			bucket, fields string
			requests       int
			want           string
		}{
			{"window", caller, 7, "1 refusal\nDefault limit: 6 per 15 minutes"},
			{"brief", caller, 3, "2 refusals\nDefault limit: 1 per 0.5 seconds"},
			{"burst", caller, 6, "3 refusals\nDefault limit: 7 per second, burst 3"},
			{"month", caller, 6, "4 refusals\nDefault limit: 2 per month"},
			{"day", caller, 7, "5 refusals\nDefault limit: 2 per day"},
			{"quarter", caller, 8, "6 refusals\nDefault limit: 2 per 15 minutes"},
			{"fixed", caller, 9, "7 refusals\nDefault limit: 2 per hour, fixed"},
			{"rolling", caller, 10, "8 refusals\nDefault limit: 2 per day, rolling"},
			{"slots", caller, 11, "9 refusals\nDefault limit: 2 concurrent requests"},
			{"slot", caller, 11, "10 refusals\nDefault limit: 1 concurrent request"},
			{"tokens", caller + `,"cost":50000`, 12, "11 refusals\nDefault limit: 50,000 units per hour"},
			{"plans", `"caller":{"account":"1001","flags":["PRO"]}`, 15, "12 refusals\nDefault limit: 1 per minute"},
			{"ban", caller, 13, "13 refusals\nDefault limit: 0, a ban"},
			{"contract", caller + `,"limits":{"contract":1}`, 15, "14 refusals\nDefault limit: 1,000 per hour"},
		} {
			send(s, c.requests, `{"buckets":["`+c.bucket+`"],`+c.fields+`}`)
			s.shows(card, c.bucket, c.want)
		}
	})

	t.Run("the policy changes", func(t *testing.T) {
		t.Parallel()
		const before = "version: 1\nbuckets: {search: {limit: 6, window: 1h}}"
		file := tempFile(t, "policy", before)
		s := newShop(t, func(c *daemon.Config) { c.Policy, c.PolicyFile = nodetest.ParsePolicy(t, before), file })
		edit := func(buckets string) {
			if err := os.WriteFile(file, []byte("version: 1\nbuckets: "+buckets), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		s.open("")
		send(s, 8, `{"buckets":["search"],`+caller+`}`)
		s.shows(card, "search", "2 refusals\nDefault limit: 6 per hour")
		edit("{search: {limit: 90, window: 1h}}")
		s.shows(card, "search", "2 refusals\nDefault limit: 90 per hour")
		edit("{other: {limit: 5, window: 1h}}")
		s.shows(card, "search", "2 refusals")
	})

	t.Run("the built-in policy", func(t *testing.T) {
		t.Parallel()
		s := newShop(t, func(c *daemon.Config) { c.Policy = nodetest.DefaultPolicy(t) })
		s.open("")
		const request = `{"route":"DELETE /oauth2/applications/:id","params":{"id":"5"},` + caller + `}`
		send(s, 12, request)
		s.shows(card, "oauth_dev:clients:delete::client_id", "2 refusals\nDefault limit: 10 per hour")
		send(s, 256, `{"route":"DELETE /oauth2/applications/:id","params":{"id":"6"},`+caller+`}`)
		s.shows(card, "global", "206 refusals\nDefault limit: 50 per second")
	})

	t.Run("an allowance", func(t *testing.T) {
		t.Parallel()
		s := newShop(t, func(c *daemon.Config) {
			c.Policy = nodetest.ParsePolicy(t, "version: 1\nallowances: {invite: {daily: {kind: bucket, key: account, limit: 1, window: 1d}}}")
		})
		s.open("")
		for range 3 {
			nodetest.ReadAnswer(s.client.Send("POST", s.nodes.Addresses()[0]+"/v1/allowances/invite", strings.NewReader(`{"subject":{"account":"1001"}}`)))
		}
		s.nodes.Clock.Advance(5 * time.Second)
		s.shows(card, "invite/daily", "2 refusals")
	})
}
