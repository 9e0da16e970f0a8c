package policy_test

import (
	"fmt"
	"net/netip"
	"strings"
	"testing"
	"time"

	"weir/leaky"
	"weir/policy"
	"weir/policy/file"
	"weir/tests/kit/pin"
)

// The recorded files of releases pin the keys of their samples, see tests/upgrade. This file pins what those lack.

var pinnedKeys = policy.NewKeys([16]byte{1}, 1021)

func pinnedPlan(t *testing.T, p *policy.Policy, req policy.Request) *policy.Plan {
	t.Helper()
	var plan policy.Plan
	now := func() time.Time { return time.Date(2027, time.January, 15, 0, 0, 0, 0, time.UTC) }
	if err := p.Plan(&plan, pinnedKeys, &req, policy.Arrival{Now: now}); err != nil {
		t.Fatal(err)
	}
	p.BindPeriods(&plan, &req)
	return &plan
}

// placeOf returns the partition and the fingerprint of a check.
func placeOf(c *leaky.Check) string { return fmt.Sprintf("%d/%016x", c.Partition, c.Fingerprint) }

func TestHashesOfCallersNeverChange(t *testing.T) {
	bearer := policy.CredentialBearer
	pin.Equal(t, "the hash of a blocked network", pinnedKeys.Subnet(netip.MustParseAddr("192.0.2.1")), 0x77a541a1ef6c3dbf)
	allTokens := pinnedKeys.GroupHash(&policy.Caller{Account: "a", Credential: &bearer})
	pin.Equal(t, "the hash of all bearer tokens", allTokens, 0x72b655cdfb46ae90)
}

func TestKeysOfRareCountsNeverChange(t *testing.T) {
	p := mustParse(t, `version: 1
buckets: {files: {limit: 5, period: month, key: [params.path], report: true}}
routes: {"GET /one/:path": [files]}
allowances: {login: {failures: {kind: lockout, key: account, limit: 3, window: 1h, cleared_by_succeed: true}}}
`)
	long := strings.Repeat("x", 300)
	name := pinnedPlan(t, p, policy.Request{Method: "GET", Path: "/one/" + long}).Periods[0].Name
	pin.Equal(t, "the end of a long value in a name", name.Key().Value("path")[235:], "xx…0d4e2ca9e9cbced7")

	login, _ := p.Operation("login")
	attempt, err := p.PlanOperation(pinnedKeys, login, &policy.OperationRequest{Subject: policy.Subject{Account: "a"}})
	if err != nil {
		t.Fatal(err)
	}
	pin.Equal(t, "the tries of a lockout", placeOf(attempt.Checks[0].Tries), "929/98bdbd149fc050e8")
}

func TestKeysOfDescriptorsNeverChange(t *testing.T) {
	withUnit := func(unit string) *policy.Policy {
		domain := "domain: shop\nfixed_windows: false\ndescriptors: [{key: user, rate_limit: {requests_per_unit: 8, unit: " + unit + "}}]"
		p, _, err := file.ParseDomains(mustParse(t, "version: 1"), map[string][]byte{"shop.yaml": []byte(domain)})
		if err != nil {
			t.Fatal(err)
		}
		return p
	}
	own, err := leaky.NewRule(leaky.ShortMeter, 3, time.Hour)
	if err != nil {
		t.Fatal(err)
	}
	descriptors := []policy.Descriptor{{Entries: []policy.Entry{{Key: "user", Value: "1"}}, Own: &own}}
	check := withUnit("day").After(withUnit("hour")).PlanDescriptors(pinnedKeys, "shop", descriptors)[0].Check
	pin.Equal(t, "an own limit with the rule's former unit", placeOf(&check), "358/56f4d4bb9cd6b3ed")
	policy.InFixedWindow(&check, time.Unix(1_800_000_001, 0))
	pin.Equal(t, "its fixed window", placeOf(&check), "358/48c428b16ec49999")
}

// A client may send a receipt back to a node of another release.
func TestReceiptsNeverChange(t *testing.T) {
	for bucket, want := range map[string]string{
		"window: 1m, burst: 10": "aOZuLbUpuVAHCoDIr6AlgMivoCU",
		"period: month":         "7mKHvnaIT24HPAAA",
		"fixed: 1h":             "GacUh2i5-1gHPAAA",
		"rolling: 1h":           "uT4099_lNO4HPAAA",
	} {
		p := mustParse(t, "version: 1\nbuckets: {b: {limit: 60, counts: cost, refund_on: [5xx], "+bucket+"}}")
		plan := pinnedPlan(t, p, policy.Request{Buckets: []string{"b"}, Cost: new(int64(7)), Caller: policy.Caller{Account: "a"}})
		pin.Equal(t, "the receipt of "+bucket, plan.Receipt(plan.Buckets[0]), want)
	}
}

func TestNoteOfASnapshotNeverChanges(t *testing.T) {
	plans := mustParse(t, "version: 1\nbuckets: {b: {limit: 5, window: 1s, flags: {PRO: {limit: 9, window: 2s}}}}")
	pin.Bytes(t, "the windows of a bucket and of its plans", plans.EncodeWindows(0),
		"01", "0315d34af902712f 00 01 05 80a8d6b907", "571f0a5b2df333a4 00 01 05 8094ebdc03")

	const afterEachPiece = "\xff\x00"
	periods := mustParse(t, "version: 1\nbuckets: {b: {limit: 5, period: week, zone: Asia/Tokyo, key: [account, params.org]}}")
	text := strings.TrimSpace(strings.ReplaceAll(periods.EncodeWindows(0)[1:], afterEachPiece, ""))
	pin.Equal(t, "the text about periods", text,
		`{"calendars":[],"counters":[{"name":"b","kind":"period","key":"[account, params.org]","length":604800,"period":"week"}],`+
			`"unreported":["b"]}`)
}

func TestLongQuotaInANoteAndItsIDNeverChange(t *testing.T) {
	const rules = "version: 1\nbuckets: {b: {limit: 5, rolling: 2d, key: [account]}}"
	note := mustParse(t, rules).EncodeWindows(0)
	pin.Equal(t, "the text about it", strings.TrimSpace(strings.ReplaceAll(note[1:], "\xff\x00", "")),
		`{"calendars":[],"counters":[{"name":"b","kind":"rolling 48h0m0s","key":"[account]","span":172800}]}`)
	replaced := mustParse(t, strings.Replace(rules, "b:", "c:", 1)).AfterWindows(note).Replacements()
	pin.Equal(t, "its ID", replaced[0].Old, 0xcb9c40ce7b8acaf5)
}

// Nodes compare the hashes of their policies through gossip.
func TestHashOfAPolicyNeverChanges(t *testing.T) {
	p, _, err := file.ParseDomains(mustParse(t, "version: 1"), map[string][]byte{"shop.yaml": []byte("domain: shop")})
	if err != nil {
		t.Fatal(err)
	}
	pin.Equal(t, "the hash", p.Hash(), "e6c2aaa0a4c06e72")
}
