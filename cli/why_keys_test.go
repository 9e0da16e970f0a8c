package cli

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

// expectLimited compares the exit status and the verdict of weir why with the answer to the next request.
func (c withCustomers) expectLimited(why, request string, limited bool) {
	c.Helper()
	output := c.run("why " + why)
	want := map[bool]string{true: "1 false", false: "0 true"}[limited]
	isFree := strings.Contains(output, "is not limited now") || strings.Contains(output, unknown)
	same(c.T, "why "+why+"\n"+output, fmt.Sprint(output[:2], isFree), want)
	same(c.T, "the request is refused", fmt.Sprint(strings.Contains(c.Decide(request), `"allowed":false`)), fmt.Sprint(limited))
}

func TestWhyUsesTheOverridesOfAPlaceholder(t *testing.T) {
	t.Parallel()
	c := startOne(t, "version: 1\nbuckets: {'orders::shop': {limit: 1, window: 1h}}\nroutes: {'GET /shops/:shop': ['orders::shop']}\n")
	const request = `{"route":"GET /shops/:shop","params":{"shop":"42"},"caller":{"account":"7"}}`
	c.DecideMany(2, request)
	c.expectLimited("--account 7", request, true)
	c.run("override set --param shop=42 --name deal --extra orders::shop=100000")
	c.Clock.Advance(time.Second)
	c.expectLimited("--account 7", request, false)
	c.run("override set --param shop=42 --name deal --limit orders::shop=0")
	c.Clock.Advance(time.Hour)
	c.Decide(request)
	c.expectLimited("--account 7", request, true)
}

const (
	visitor = `{"buckets":["seats"],"params":{"org":"acme"},"caller":{"ip":"203.0.113.7"}}`
	member  = `{"buckets":["seats"],"params":{"org":"acme"},"caller":{"account":"7"}}`
)

func TestWhyUsesTheOverridesOfAVisitorsOrganisation(t *testing.T) {
	t.Parallel()
	for _, fields := range []string{"", ", report: true"} {
		c := startOne(t, fmt.Sprintf(seatRules, fields))
		const why = "--ip 203.0.113.7 --param org=acme"
		c.run("override set --param org=acme --name day --billing-day 15") // so the visitor's period has a name
		c.DecideMany(3, visitor)
		c.expectLimited(why, visitor, true)
		c.run("override set --param org=acme --limit seats=10")
		c.expectLimited(why, visitor, false)
		c.expectLimited("--ip 203.0.113.7", visitor, false)
		c.run("override set --param org=acme --limit seats=0")
		c.expectLimited("--ip 203.0.113.8 --param org=acme", strings.Replace(visitor, ".7", ".8", 1), true)
	}
}

func TestWhyBlamesNoVisitorForTheCountOfAMember(t *testing.T) {
	t.Parallel()
	c := startOne(t, fmt.Sprintf(seatRules, ", report: true"))
	c.DecideMany(2, member)
	c.expectLimited("--ip 203.0.113.7 --param org=acme", visitor, false)
	same(t, "the list", c.run("usage --csv"), "0 bucket,account,credential,params.org,used,limit,starts,ends\n"+
		"seats,7,session,acme,2,2,2026-01-01T00:00:00Z,2026-02-01T00:00:00Z\n")
}

func TestWhyBlamesNoAddressForAnAccountAfterTheKeyWasEdited(t *testing.T) {
	t.Parallel()
	const (
		rules     = "version: 1\nbuckets: {user: {limit: 1, window: 1h, key: [ip64]}}\n"
		account   = `{"buckets":["user"],"caller":{"account":"7","ip":"203.0.113.7"}}`
		anonymous = `{"buckets":["user"],"caller":{"ip":"203.0.113.7"}}`
	)
	c := startOne(t, rules)
	c.DecideMany(2, account)
	c.edit(strings.Replace(rules, "ip64", "caller", 1))
	c.DecideMany(2, account)
	c.expectLimited("--ip 203.0.113.7", anonymous, false)
	c.expectLimited("--account 7", account, true)
}
