package main

import (
	"strings"
	"testing"

	"weir/internal/testkit/nodetest"
)

func TestCheckNotesQuotasThatStrangersCanSpend(t *testing.T) {
	for fields, want := range map[string]bool{
		"period: month, key: [params.org]":                 true,
		"period: month, key: [params.org, route]":          true,
		"period: month, key: [params.org], refund_on: 4xx": false,
		"period: month, key: [params.org, account]":        false,
		"period: month, key: [params.tenant]":              false,
		"period: day, key: [params.org], refund_on: 5xx":   true,
		"period: month, key: []":                           false,
		"period: month":                                    false,
		"window: 1m, key: [params.org]":                    false,
	} {
		var out strings.Builder
		noteOpenQuotas(&out, "p.yaml", nodetest.ParsePolicy(t, "version: 1\nbuckets: {b: {limit: 9, "+fields+"}}\nroutes: {'GET /:org': [b]}"))
		if got := strings.HasPrefix(out.String(), `p.yaml: note: a stranger can spend a customer's quota in "b"`); got != want {
			t.Errorf("%s: got %q, want a note: %v", fields, out.String(), want)
		}
	}
}

func TestCheckNotesStatusesThatFailuresCanHave(t *testing.T) {
	for statuses, want := range map[string]bool{"302": true, "[2xx, 500]": true, "[4xx, 5xx]": false, "[Handler]": false} {
		var out strings.Builder
		noteRefundedSuccesses(&out, "p.yaml", nodetest.ParsePolicy(t, "version: 1\nbuckets: {b: {limit: 9, window: 1m, refund_on: "+statuses+"}}"))
		if got := strings.Contains(out.String(), "write refund_on: [handler]"); got != want {
			t.Errorf("%s: got %q, want a note: %v", statuses, out.String(), want)
		}
	}
}
