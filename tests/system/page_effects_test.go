//go:build system

package system

import (
	"time"

	"weir/internal/testkit/nodetest"
)

// showsEffects is a part of TestStatusPageChangesCustomers, whose 17 customers have quotas left.
func (s *shop) showsEffects() {
	const (
		memory   = " The change is in memory only, and lost when all nodes stop. Run nodes with --snapshot."
		february = "Sun, Feb 1, 2026, 00:00 UTC"
	)
	s.nodes.Clock.Advance(time.Minute)
	nodetest.Get(s.t, "http://"+s.nodes.Nodes[1].Self().Admin+"/v1/activity") // its node begins a new step
	s.spend("full", 5000)
	s.spend("full", 1)
	s.nodes.Clock.Advance(5 * time.Second)
	s.open("?again") // a new page, without the changed answers of earlier parts
	s.shows("#harm", "Refused in the last minute: 1 of 2 requests (50.0 %). Customers with an exhausted quota: 1 of 18.")

	s.enter("search", "org=full")
	s.shows("#until-hint", "The end of the running period; or write Monday, 3d, 2027-01-04 or never")
	s.enter("amount", "100")
	s.shows("#saved", "org=full has 100 more in monthly, until "+february+". The limit in monthly goes from 5,000 to 5,100."+memory)
	s.click("#overrides button")
	s.click("#sure-yes")
	s.shows("#saved", "Removed 100 more in monthly for org=full. The limit in monthly goes from 5,100 to 5,000. "+
		"This locks the customer out now."+memory)
	s.shows("#no-overrides", "None.") // otherwise Tab may stop at a button that is about to go
	s.tabTo("amount")
	s.press("5\t\tnever\r")
	s.shows("#saved", "org=full has 5 more in monthly in each period, with no end. The limit in monthly goes from 5,000 to 5,005. "+
		"The extra in monthly is granted again in each period, next at 2026-02-01 00:00 UTC; for a single top-up, end it at period-end."+memory)

	s.post("/v1/overrides", `[{"params":{"org":"full"},"name":"grace","flags":["PRO"]},{"params":{"org":"full"},"name":"plan","flags":[]}]`)
	s.click("#customer-refresh")
	s.shows("#overrides .refusal", `Overruled: flags, by the override "plan"`)
}
