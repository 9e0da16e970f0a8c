package api

import (
	"fmt"
	"strings"
	"testing"

	"weir/tests/kit/nodetest"
)

// Libraries such as Octokit and discord.js sleep until the reset that the headers name, the latter even after an allowed request.
func TestHeadersNeverNameTheEndOfAHold(t *testing.T) {
	t.Parallel()
	const buckets = `version: 1
buckets: {rate: {limit: 10, window: 100s}, slots: {limit: 1, hold: 5m}}
routes: {GET /both: [rate, slots], GET /slots: [slots]}
`
	const (
		usual     = "X-RateLimit-Limit X-RateLimit-Remaining X-RateLimit-Reset X-RateLimit-Reset-After"
		templates = `response: {headers: {Left: "{remaining}", Reset: "{reset}", Slots: "{slots.remaining}", Free: "{slots.reset}"}}`
		draft     = "RateLimit-Limit RateLimit-Remaining RateLimit-Reset"
	)
	for _, c := range []struct{ settings, credential, names, both, slots, refused string }{
		{"response: {headers: always}", "session", usual, "10,9,1767225610,10", ",,,", "1,0,1767225601,1"},
		{"response: {headers: always, tightest: fewest}", "session", usual, "10,9,1767225610,10", ",,,", "1,0,1767225601,1"},
		{"", "bot", usual, "10,9,1767225610,10", ",,,", "1,0,1767225601,1"},
		{templates, "session", "Left Reset Slots Free", "9,10,0,1", ",,0,1", "0,1,0,1"},
		{"ratelimit_headers: draft-06", "session", draft, "10,9,90", ",,", "1,0,1"},
	} {
		node := nodetest.OneBy(t, buckets+c.settings)
		headers := func(account, route string) string {
			request := fmt.Sprintf(`{"route":%q,"caller":{"account":%q,"credential":%q}}`, route, account, c.credential)
			answer := parseSome[struct{ Headers map[string]string }](t, node.Decide(request))
			var values []string
			for name := range strings.FieldsSeq(c.names) {
				values = append(values, answer.Headers[name])
			}
			return strings.Join(values, ",")
		}
		same(t, c.settings+": a rate limit and slots", headers("1", "GET /both"), c.both)
		same(t, c.settings+": only slots", headers("2", "GET /slots"), c.slots)
		same(t, c.settings+": a refusal", headers("2", "GET /slots"), c.refused)
	}
}
