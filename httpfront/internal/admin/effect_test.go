package admin_test

import (
	"regexp"
	"strings"
	"testing"

	"weir/httpfront/internal/server"
)

func TestChangesAnswerWithTheirEffectOnRequest(t *testing.T) {
	_, call := startWithCustomers(t, "")
	effect := func(answer string) string {
		_, field, _ := strings.Cut(answer, `"effect":`)
		return strings.TrimSuffix(field, "}")
	}
	const ban = `{"params":{"org":"acme"},"limits":{"monthly":0},"billing_day":15,"until_period_end":true}`
	const state = `"unlimited":false,"enforced":true,"refuses":`
	const lockedOut = `{"locked_out":1,"freed":0,"buckets":[{"bucket":"monthly","lower":1,"higher":0,"locked_out":1,"freed":0}],` +
		`"changes":[{"bucket":"monthly","key":{"org":"acme"},"used":0,"unknown":false,"assumed":false,"ends":"2026-01-15T00:00:00Z",` +
		`"before":{"limit":5,` + state + `false},"after":{"limit":0,` + state + `true},"calendar":{"billing_day":15}}],` +
		`"unchecked":[],"incomplete":[],"warnings":[],` +
		`"rows":[{"index":0,"override":"override of org=acme","after":"monthly banned, billing day 15, until 2026-01-15 00:00 UTC"}],` +
		`"customer":{"refused":true,"unknown":false,"unseen":true}}`
	same(t, "dry run", effect(call("POST", "?dry_run=true&effect=true", ban)), lockedOut)
	same(t, "set", effect(call("POST", "?effect=true", ban)), lockedOut)
	same(t, "unless it is asked for", effect(call("POST", "", ban)), "")
	same(t, "remove", effect(call("DELETE", "?param=org=acme&effect=true", ""))[:25], `{"locked_out":0,"freed":1`)

	const topUp = `{"params":{"org":"acme"},"extra":{"monthly":1},`
	same(t, "a misspelt query", call("POST", "?effect=yes", ban), "400 effect: write true or false")
	same(t, "the word of commands", call("POST", "", topUp+`"until":"period-end"}`), `400 until: it takes only an instant; write "until_period_end": true instead`)
	same(t, "two ends", call("POST", "", topUp+`"until_period_end":true,"for":"1d"}`), "400 until_period_end: it contradicts until and for; give only one of them")
	same(t, "no period, in a list", call("POST", "", `[`+ban+`,{"account":"1","extra":{"user":1},"until_period_end":true}]`),
		"400 [1].until: no bucket of this customer has a period, so period-end has no meaning; give a time")
	same(t, "nothing is left", call("GET", "", ""), `{"overrides":[]}`)
}

func TestPolicyPreviewAnswersWithoutLoading(t *testing.T) {
	n, call := startWithCustomers(t, "")
	call("POST", "", `{"params":{"org":"acme"},"flags":["PRO"]}`)
	inForce := n.Limiter.Policy()
	const renamed = `{"policy":"version: 1\nbuckets: {month: {limit: 5, period: month, key: [params.org]}, user: {limit: 1, window: 1s}}"}`
	r := n.SendAs("POST", n.Admin+"/v1/policy/preview", renamed, "Content-Type", server.TypeJSON)
	same(t, "answer", regexp.MustCompile(`"[0-9a-f]{16}"`).ReplaceAllString(strings.TrimSpace(r.Body), "H"),
		`{"in_force":H,"effect":{"locked_out":0,"freed":0,"buckets":[{"bucket":"monthly","lower":0,"higher":1,"locked_out":0,"freed":0}],"changes":[],`+
			`"unchecked":["user: the limit goes from 2 per 1s to 1 per 1s, and the bucket is not reported","monthly: the bucket is removed, so requests that name it get 400","month: it is new, and enforced; try it with enforce: false"],"incomplete":[],"warnings":[],`+
			`"invalid":["monthly: the bucket is removed, so requests that name it get 400"],`+
			`"inert":{"count":1,"first":[{"override":"override of org=acme","cause":"flags: no bucket with params.org in its key has the plan \"PRO\""}]},`+
			`"anew":[{"bucket":"month","reason":"its name is new, and the counts of the removed \"monthly\" do not carry over"}]},"whole":true}`)
	same(t, "the policy in force stays", n.Limiter.Policy() == inForce, true)
}
