package policy_test

import (
	"fmt"
	"strings"
	"testing"

	"weir/leaky"
	"weir/policy"
	"weir/policy/file"
)

// checkWith returns the check of a bucket with further fields, for an account's request.
func checkWith(t *testing.T, fields, route string) leaky.Check {
	t.Helper()
	p := mustParse(t, "version: 1\nbuckets: {b: {limit: 1, window: 1s, "+fields+"}}\nroutes: {GET /listed: [b], '*': [b]}")
	return plan(t, p, policy.Request{
		Route: route, Params: map[string]string{"org": "acme"}, Email: "ann@example.org",
		Caller: policy.Caller{Account: "ann", Application: "app", IP: "192.0.2.1"},
	}).Checks[0]
}

func TestFirstPartOfAKeyChoosesThePartition(t *testing.T) {
	for _, c := range []struct {
		a, b                   string
		partition, fingerprint bool
	}{
		{"", "key: [caller]", true, true},
		{"keyed_by: email", "key: [email]", true, true},
		{"", "key: [caller, params.org]", true, false},
		{"key: [params.org]", "key: [params.org, caller]", true, false},
		{"key: [caller, params.org]", "key: [params.org, caller]", false, false},
	} {
		a, b := checkWith(t, c.a, "GET /listed"), checkWith(t, c.b, "GET /listed")
		if (a.Partition == b.Partition) != c.partition || (a.Fingerprint == b.Fingerprint) != c.fingerprint {
			t.Errorf("%+v: got %+v and %+v", c, a, b)
		}
	}
}

func TestInventableKeysLeaveRoomForAccounts(t *testing.T) {
	for key, want := range map[string]bool{
		"": false, "caller": false, "account, application": false, "caller, route": false,
		"account, params.org": true, "ip": true, "ip64": true, "subnet": true, "email": true,
	} {
		if got := leaky.Invented(checkWith(t, "key: ["+key+"]", "GET /listed").Fingerprint); got != want {
			t.Errorf("[%s]: anonymous is %t", key, got)
		}
	}
	if !leaky.Invented(checkWith(t, "key: [caller, route]", "GET /unlisted").Fingerprint) {
		t.Error("an unlisted route uses the room of accounts")
	}
}

func TestExemptNetworksLeaveBlocksAndAllowances(t *testing.T) {
	p := mustParse(t, `version: 1
global: {limit: 1, window: 1s}
client_ip: {exempt: [10.0.0.0/8]}
routes: {"*": [global]}
allowances: {op: {r: {kind: bucket, key: ip, limit: 1, window: 1s}}}`)
	if got := plan(t, p, policy.Request{Route: "GET /", Caller: policy.Caller{IP: "10.0.0.1"}}); len(got.Checks) != 0 || got.Caller == 0 {
		t.Errorf("want no checks, and a caller to block: %+v", got)
	}
	got, err := p.PlanOperation(testKeys, p.Operations[0], &policy.OperationRequest{Subject: policy.Subject{IP: "10.0.0.1"}})
	if err != nil || len(got.Checks) != 1 {
		t.Errorf("want one check: %+v, %v", got, err)
	}
}

func TestUnknownRouteNamesTheBuiltInPolicy(t *testing.T) {
	p, err := file.Default()
	if err == nil {
		err = p.Plan(new(policy.Plan), testKeys, &policy.Request{Route: "GET /mine"}, direct)
	}
	if !strings.Contains(fmt.Sprint(err), "the built-in policy is in force: write your own with `weir policy init`") {
		t.Errorf("got %v", err)
	}
}
