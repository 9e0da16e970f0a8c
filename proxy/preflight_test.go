package proxy

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

const byAddressAndOrg = `{version: 1, routes: {"*": [pages, org]},
  buckets: {pages: {limit: 2, window: 1h, key: [ip]}, org: {limit: 1, window: 1h, key: [params.org]}}}`

func (s *site) preflights(n int, headers ...string) string {
	var statuses []int
	for range n {
		statuses = append(statuses, s.status("OPTIONS /", slices.Concat(preflight, headers)...))
	}
	return fmt.Sprint(statuses)
}

func TestPreflightSkipsOnlyTheBucketsWhoseValueItLacks(t *testing.T) {
	t.Parallel()
	for field, key := range map[string]string{"params.org": "params.org", "account": "account"} {
		policy := strings.Replace(byAddressAndOrg, "params.org", key, 1)
		s := startSite(t, policy, serve(t, ok), behindProxy, withHeaders(t, field+"=X-Org"))
		same(t, "without "+field, s.preflights(3, "X-Forwarded-For: 192.0.2.1"), "[200 200 429]")
		same(t, "with "+field, s.preflights(2, "X-Forwarded-For: 192.0.2.2", "X-Org: acme"), "[200 429]")
		same(t, "log", s.logged.String(), "")
	}
}

func TestOtherRequestsWithOPTIONSNeedTheirParams(t *testing.T) {
	t.Parallel()
	s := startSite(t, byAddressAndOrg, serve(t, ok), behindProxy, withHeaders(t, "params.org=X-Org", "account=X-User", "key=X-Key"))
	same(t, "without Origin", s.status("OPTIONS /", preflight[1]), 400)
	same(t, "without a method to ask for", s.status("OPTIONS /", preflight[0]), 400)
	same(t, "another method", s.status("POST /", preflight...), 400)
	credentials := []string{"X-User: ann", "X-Key: KEY", "Cookie: a=b", "Authorization: x"}
	for _, header := range append(credentials, "Content-Length: 4", "Transfer-Encoding: chunked") {
		same(t, header, s.preflights(1, header), "[400]")
	}
}

func TestPreflightReleasesItsSlotAndGetsItsRefund(t *testing.T) {
	t.Parallel()
	const policy = `{version: 1, routes: {"*": [org, slots, pages]}, buckets: {org: {limit: 1, hold: 1h, key: [params.org]},
  slots: {limit: 1, hold: 1h}, pages: {limit: 1, window: 1h, refund_on: [2xx]}}}`
	s := startSite(t, policy, serve(t, ok), withHeaders(t, "params.org=X-Org"))
	for i := range 3 {
		same(t, fmt.Sprint("preflight ", i), s.preflights(1), "[200]")
		s.awaitRequests(0)
	}
}

func TestPreflightSpendsNoReportedQuota(t *testing.T) {
	t.Parallel()
	const policy = `{version: 1, routes: {"ANY /orgs/:org/*": [monthly], "ANY /signup": [daily]}, buckets: {
  monthly: {limit: 5, period: month, key: [params.org], report: true}, daily: {limit: 2, fixed: 1d, key: [ip64]}}}`
	s := startSite(t, policy, serve(t, ok))
	var statuses []int
	for range 6 {
		statuses = append(statuses, s.status("OPTIONS /orgs/acme/a", preflight...), s.status("PUT /orgs/acme/a"))
	}
	same(t, "a browser's calls", fmt.Sprint(statuses), "[200 200 200 200 200 200 200 200 200 200 200 429]")
	same(t, "a customer who imitates a preflight", s.status("OPTIONS /orgs/acme/a", append(preflight[:2:2], "Authorization: x")...), 429)
	signUp := func() int { return s.status("OPTIONS /signup", preflight...) }
	same(t, "a daily limit without report", fmt.Sprint(signUp(), signUp(), signUp()), "200 200 429")
}
