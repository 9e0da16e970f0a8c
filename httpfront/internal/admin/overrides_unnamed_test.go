package admin_test

import (
	"strings"
	"testing"
)

func TestOverrideWithoutANameTakesNothingAway(t *testing.T) {
	const plan = `"limits":{"monthly":500}`
	for _, c := range []struct{ stored, next, kept string }{
		{plan, `"extra":{"monthly":10}`, "monthly = 500"},
		{plan, plan + `,"for":"7d"`, "monthly = 500"},
		{plan, plan + `,"until_period_end":true`, "monthly = 500"},
		{`"flags":[]`, plan, "no plan"},
		{`"extra":{"monthly":10}`, plan, "monthly +10"},
		{`"billing_day":15`, plan, "billing day 15"},
		{`"zone":"Asia/Tokyo"`, plan, "zone Asia/Tokyo"},

		{plan, plan, ""},
		{plan, `"limits":{"monthly":5}`, ""},
		{plan, plan + `,"extra":{"monthly":10}`, ""},
		{plan, `"name":"gift","extra":{"monthly":10},"for":"7d"`, ""},
		{plan + `,"name":"plan"`, `"name":"plan","extra":{"monthly":10}`, ""},
		{plan + `,"name":"plan"`, `"extra":{"monthly":10}`, ""},
		{plan + `,"for":"7d"`, plan + `,"for":"1d"`, ""},
	} {
		_, call := startWithUsage(t)
		call("POST", "/v1/overrides", `{"params":{"org":"a"},`+c.stored+"}")
		before := call("GET", "/v1/overrides", "")
		next := `{"params":{"org":"a"},` + c.next + "}"
		isAccepted := func(query, body string) bool {
			return strings.HasPrefix(call("POST", "/v1/overrides"+query, body), `{"added"`)
		}
		if c.kept == "" {
			same(t, next, isAccepted("", next), true)
			continue
		}
		same(t, next, call("POST", "/v1/overrides", next), "400 name: this would replace the override without a name ("+c.kept+"); "+
			"to add to that, give this one a name; to replace it, remove it first")
		same(t, "the overrides", call("GET", "/v1/overrides", ""), before)
		same(t, "a dry run", isAccepted("?dry_run=true", next), false)
		same(t, "a preview", isAccepted("?dry_run=true&effect=true", next), true)
		same(t, "a list", isAccepted("", "["+next+"]"), true)
	}
}
