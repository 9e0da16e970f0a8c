package cli

import (
	"fmt"
	"strings"
	"testing"
)

func TestOverrideShowsWhatTheReplacedPlanLoses(t *testing.T) {
	t.Parallel()
	c := startOne(t, `version: 1
buckets:
  search: {limit: 10, window: 1m, key: [params.org], flags: {GOLD: 50}}
  api: {limit: 100, window: 1m, key: [params.org], flags: {PRO: 1000}}
  mixed: {limit: 1, window: 1m, key: [params.org], flags: {GOLD: 5, PRO: 9}}
  monthly: {limit: 100, period: month, key: [params.org], flags: {PRO: 1000}, report: true}
  others: {limit: 1, window: 1m, key: [params.team], flags: {PRO: 9}}
`)
	// rows returns the rows of the table that contain a word, without their padding.
	rows := func(command, word string) (text string) {
		for line := range strings.Lines(linesWith(c.run(command), word)) {
			text += strings.Join(strings.Fields(line), " ") + "\n"
		}
		return text
	}
	const ifPro = " admitted, if your API sends the plan PRO\n"
	const losses = "api - 1,000 per 1m 100 per 1m" + ifPro + "mixed - 9 per 1m 5 per 1m" + ifPro
	c.spend("acme", 1, `,"caller":{"account":"ann","flags":["PRO"]}`)
	c.run("why --param org=acme") // which writes the name
	same(t, "the plan of the requests", rows("override set --param org=acme --flag GOLD", "admitted"), "monthly 1 1,000 100 admitted\n"+
		"search - 10 per 1m 50 per 1m admitted (assumed)\nmixed - 1 per 1m 5 per 1m admitted (assumed)\n"+losses)
	same(t, "the plan of an override", rows("override set --param org=acme --flag PRO", "sends the plan"), "")
	same(t, "no request in this period", rows("override set --param org=idle --flag GOLD", "sends the plan"),
		losses+"monthly 0 1,000 100"+ifPro)
	same(t, "an extra", rows("override set --param org=other --extra api=5 --for 1h", "sends the plan"), "")
}

func TestOverrideShowsEachOfManyBuckets(t *testing.T) {
	t.Parallel()
	rules := "version: 1\nbuckets:\n"
	for i := range 25 {
		rules += fmt.Sprintf("  b%d: {limit: 1, window: 1m, key: [params.org], flags: {PRO: 9}}\n", i)
	}
	output := startOne(t, rules).run("override set --param org=acme --flag PRO")
	same(t, "rows", fmt.Sprint(strings.Count(output, "9 per 1m")), "25")
}
