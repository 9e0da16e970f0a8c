package ask

import (
	"strconv"
	"strings"
	"time"

	"weir/internal/english"
	"weir/limiter/customers"
)

// describeShadowTotal returns a line with the number of refusals that limits in shadow mode would have added, if there are any.
func describeShadowTotal(refusals []customers.Refusal) string {
	if len(refusals) == 0 {
		return ""
	}
	var total int64
	for _, r := range refusals {
		total += int64(r.Count)
	}
	return "Limits in shadow mode would have added " + english.Plural(total, "refusal") + ", listed below\n"
}

// describeShadows returns a table of the refusals that limits in shadow mode would have added.
func describeShadows(refusals []customers.Refusal) string {
	if len(refusals) == 0 {
		return ""
	}
	t := &table{numbers: []bool{false, true, false, false, false, false}}
	t.add("LAST", "WOULD REFUSE", "CALLER", "ADDRESS", "IN SHADOW MODE", "ROUTE")
	for _, r := range refusals {
		t.add(r.Last.Local().Format(time.TimeOnly), strconv.FormatUint(r.Count, 10), orDash(r.CallerHash), orDash(r.IP),
			orDash(bucketOf(&r)), routeIn(r.Namespace, r.Route))
	}
	t.addAccounts(refusals)
	var b strings.Builder
	b.WriteString("\n")
	t.write(&b)
	return b.String()
}
