package cli

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"

	"weir/tests/kit/nodetest"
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
		p := nodetest.ParsePolicy(t, "version: 1\nbuckets: {b: {limit: 9, "+fields+"}}\nroutes: {'GET /:org': [b]}")
		noteOpenQuotas(&out, "p.yaml", &p.Namespace)
		if got := strings.HasPrefix(out.String(), `p.yaml: note: a stranger can spend a customer's quota in "b"`); got != want {
			t.Errorf("%s: got %q, want a note: %v", fields, out.String(), want)
		}
	}
}

func TestCheckNotesStatusesThatFailuresCanHave(t *testing.T) {
	for statuses, want := range map[string]bool{"302": true, "[2xx, 500]": true, "[4xx, 5xx]": false, "[Handler]": false} {
		var out strings.Builder
		p := nodetest.ParsePolicy(t, "version: 1\nbuckets: {b: {limit: 9, window: 1m, refund_on: "+statuses+"}}")
		noteRefundedSuccesses(&out, "p.yaml", &p.Namespace)
		if got := strings.Contains(out.String(), "write refund_on: [handler]"); got != want {
			t.Errorf("%s: got %q, want a note: %v", statuses, out.String(), want)
		}
	}
}

func TestCheckSaysWhenLongPeriodsBegin(t *testing.T) {
	synctest.Test(t, func(t *testing.T) { // on 1 January 2000
		path := filepath.Join(t.TempDir(), "p.yaml")
		for _, c := range []struct {
			period, says string
			status       int
		}{
			{"year", "counted from 1 January 1970, so 365d is no calendar year", exitUsage},
			{"365d", `365d in "b" are counted from 1 January 1970, so the next begins on 24 December 2000 at 00:00 UTC`, exitOK},
			{"25h", "1 January 2000 at 07:00 UTC", exitOK},
			{"24h", "", exitOK},
			{"month", "", exitOK},
		} {
			rules := "version: 1\nbuckets: {b: {limit: 9, period: " + c.period + "}}\nroutes: {'*': [b]}"
			if err := os.WriteFile(path, []byte(rules), 0o600); err != nil {
				t.Fatal(err)
			}
			var stdout, stderr strings.Builder
			status, _ := (&checkFlags{File: path}).Execute(&stdout, &stderr)
			got := stderr.String()
			if status != c.status || !strings.Contains(got, c.says) || (got == "") != (c.says == "") {
				t.Errorf("%s: got %d %q, want %d %q", c.period, status, got, c.status, c.says)
			}
		}
	})
}

func TestCheckNotesKeysThatCountSmallerNetworksThanItSeems(t *testing.T) {
	const wider, narrower = "client_ip: {ipv6_prefix: 56}\n", "client_ip: {ipv6_prefix: 128}\n"
	bucket := func(key string) string {
		return "buckets: {b: {limit: 5, window: 1h, key: " + key + "}}\nroutes: {'*': [b]}"
	}
	const rule = "allowances: {op: {r: {kind: quota, limit: 5, window: 1h, key: ip64}}}"
	for rules, want := range map[string]string{
		wider + bucket("[ip64]"):         `own count in "b"; use the key subnet`,
		wider + bucket("[ip, route]"):    `own count in "b"; use the key subnet`,
		wider + rule:                     `own count in "op/r"; use the key subnet`,
		bucket("[anonymous, subnet]"):    `own count in "b"; write key: [subnet]`,
		wider + bucket("[anonymous]"):    "",
		wider + bucket("[subnet]"):       "",
		narrower + bucket("[ip64]"):      "",
		bucket("[ip64]"):                 "",
		bucket("[anonymous, params.id]"): "",
	} {
		var out strings.Builder
		p := nodetest.ParsePolicy(t, "version: 1\n"+rules)
		noteAddressKeys(&out, "p.yaml", &p.Namespace, p.ClientIP.IPv6Prefix)
		if got := out.String(); !strings.Contains(got, want) || (got == "") != (want == "") {
			t.Errorf("%s\n got %q\nwant %q", rules, got, want)
		}
	}
}

func TestCheckNotesASharedQueueThatOneCallerCanFill(t *testing.T) {
	const rules = `version: 1
buckets:
  own: {limit: 2, hold: 5m}
  exports: {limit: 3, hold: 5m, wait: 30s, key: []}
routes: {GET /a: [exports], GET /b: [own, exports]}
`
	const note = `p.yaml: note: one caller can take all places in the queue of "exports", as on "GET /a"; ` +
		`also list slots for each caller there, such as own: {limit: 2, hold: 5m, wait: 30s}` + "\n"
	const withOwn = "[own, exports],"
	for _, tt := range []struct {
		edits []string
		want  string
	}{
		{nil, note},
		{[]string{"key: []", "key: [params.model]"}, note},
		{[]string{"key: []", "key: [params.key]"}, ""},
		{[]string{", key: []", ""}, ""},
		{[]string{" wait: 30s,", ""}, ""},
		{[]string{"[exports],", withOwn}, ""},
		{[]string{"[exports],", withOwn, "5m}", "5m, wait: 30s, key: [params.org]}"}, ""},
		{[]string{"[exports],", withOwn, "5m}", "5m, key: []}"}, note},
		{[]string{"[exports],", withOwn, "5m}", "5m, enforce: false}"}, note},
		{[]string{"[exports],", withOwn, "hold: 5m}", "window: 5m}"}, note},
	} {
		var out strings.Builder
		noteSharedQueues(&out, "p.yaml", &nodetest.ParsePolicy(t, strings.NewReplacer(tt.edits...).Replace(rules)).Namespace)
		same(t, strings.Join(tt.edits, " "), out.String(), tt.want)
	}
}
