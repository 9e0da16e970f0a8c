package policy_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"weir/policy"
)

func TestRefusesBadRequests(t *testing.T) {
	p := mustParse(t, planPolicy)
	testing1 := mustParse(t, planPolicy+"test_mode: true\n")
	long := strings.Repeat("x", 257)
	alice := session("alice")
	for _, c := range []struct {
		policy *policy.Policy
		req    policy.Request
		field  string
	}{
		{p, policy.Request{Caller: alice}, "route"},
		{p, policy.Request{Route: "GET /plain", Buckets: []string{"plain"}, Caller: alice}, "buckets"},
		{p, policy.Request{Buckets: []string{}, Caller: alice}, "buckets"},
		{p, policy.Request{Buckets: []string{"nope"}, Caller: alice}, "buckets"},
		{p, policy.Request{Buckets: []string{"exempt?group"}, Caller: alice}, "buckets"},
		{p, policy.Request{Buckets: []string{"global"}, Caller: alice}, "buckets"},
		{p, policy.Request{Buckets: make([]string, 65), Caller: alice}, "buckets"},
		{p, policy.Request{Buckets: []string{"plain", "plain"}, Caller: alice}, "buckets"},
		{p, policy.Request{Buckets: []string{"plain", "mail", "other", "mail"}, Caller: alice}, "buckets"},
		{p, policy.Request{Route: "get /plain", Caller: alice}, "route"},
		{p, policy.Request{Route: "GET /plain\x00", Caller: alice}, "route"},
		{p, policy.Request{Route: "GET /guilds/:guild_id", Caller: alice}, "params.guild_id"},
		{p, policy.Request{Buckets: []string{"by:guild::guild_id"}, Caller: alice}, "params.guild_id"},
		{p, policy.Request{Route: "GET /plain", Caller: alice, Params: map[string]string{"x": strings.Repeat("x", 257)}}, "params.x"},
		{p, policy.Request{Route: "GET /plain", Caller: alice, Params: map[string]string{"x": long}}, "params.x"},
		{p, policy.Request{Route: "GET /plain", Caller: policy.Caller{Account: long}}, "caller.account"},
		{p, policy.Request{Route: "GET /plain", Caller: policy.Caller{Account: "a", Application: long}}, "caller.application"},
		{p, policy.Request{Route: "GET /plain", Caller: policy.Caller{Account: "a", Credential: new("user")}}, "caller.credential"},
		{p, policy.Request{Route: "GET /plain", Caller: policy.Caller{Account: "a", Credential: new("")}}, "caller.credential"},
		{p, policy.Request{Route: "GET /plain", Caller: alice, When: []string{"nope"}}, "when"},
		{p, policy.Request{Route: "GET /plain", Caller: alice, Test: &policy.Test{}}, "test"},
		{testing1, policy.Request{Route: "GET /plain", Caller: alice, Test: &policy.Test{Enforce: true, GlobalLimit: new(int64(0))}}, "test.global_limit"},
		{testing1, policy.Request{Route: "GET /plain", Caller: alice, Test: &policy.Test{GlobalLimit: new(int64(1 << 32))}}, "test.global_limit"},
	} {
		err := c.policy.Plan(new(policy.Plan), testKeys, &c.req, direct)
		var field *policy.FieldError
		if !errors.As(err, &field) || field.Field != c.field {
			t.Errorf("%+v: %v, want an error of %s", c.req, err, c.field)
		}
	}
}

// Clients may log the error, so it must not contain a secret credential.
func TestCredentialsAreNotRepeated(t *testing.T) {
	p := mustParse(t, planPolicy)
	for given, want := range map[string]string{
		"cookie":           `caller.credential: unknown credential "cookie"; use session, bot, bearer or admin_api_key`,
		"Bot mfa.SeCrEt":   "caller.credential: unknown credential; use session, bot, bearer or admin_api_key",
		"abcdefghijklmnop": "caller.credential: unknown credential; use session, bot, bearer or admin_api_key",
	} {
		req := policy.Request{Route: "GET /plain", Caller: policy.Caller{Account: "a", Credential: &given}}
		err := p.Plan(new(policy.Plan), testKeys, &req, direct)
		if err == nil || err.Error() != want {
			t.Errorf("%q:\n got %v\nwant %s", given, err, want)
		}
	}
}

// Each bound is met exactly, and exceeded by one.
func TestRequestBounds(t *testing.T) {
	text := "version: 1\nbuckets:\n"
	var all []string
	for i := range 65 {
		all = append(all, fmt.Sprintf("b%d", i))
		text += fmt.Sprintf("  b%d: {limit: 1, window: 1s}\n", i)
	}
	p := mustParse(t, text+"routes: {GET /b: [b0]}\n")
	with := func(name, value string) policy.Request {
		return policy.Request{Route: "GET /b", Caller: session("a"), Params: map[string]string{name: value}}
	}
	many := func(n int) policy.Request {
		req := with("0", "v")
		for i := range n {
			req.Params[fmt.Sprint(i)] = "v"
		}
		return req
	}
	from := func(c policy.Caller) policy.Request { return policy.Request{Route: "GET /b", Caller: c} }
	x := func(n int) string { return strings.Repeat("x", n) }
	for _, c := range []struct {
		name  string
		req   policy.Request
		field string
	}{
		{"64 buckets", policy.Request{Buckets: all[:64], Caller: session("a")}, ""},
		{"65 buckets", policy.Request{Buckets: all, Caller: session("a")}, "buckets"},
		{"256 values", many(256), ""},
		{"257 values", many(257), "params"},
		{"a name of 256 bytes", with(x(256), "v"), ""},
		{"a name of 257 bytes", with(x(257), "v"), "params"},
		{"a value of 256 bytes", with("p", x(256)), ""},
		{"a value of 257 bytes", with("p", x(257)), "params.p"},
		{"a value of 1 byte", with("p", "x"), ""},
		{"128 letters of 2 bytes", with("p", strings.Repeat("é", 128)), ""},
		{"129 letters of 2 bytes", with("p", strings.Repeat("é", 129)), "params.p"},
		{"an account of 256 bytes", from(policy.Caller{Account: x(256)}), ""},
		{"an account of 257 bytes", from(policy.Caller{Account: x(257)}), "caller.account"},
		{"an application of 256 bytes", from(policy.Caller{Account: "a", Application: x(256)}), ""},
		{"an application of 257 bytes", from(policy.Caller{Account: "a", Application: x(257)}), "caller.application"},
	} {
		err := p.Plan(new(policy.Plan), testKeys, &c.req, direct)
		var field *policy.FieldError
		if c.field == "" && err != nil || c.field != "" && (!errors.As(err, &field) || field.Field != c.field) {
			t.Errorf("%s: %v, want an error of %q", c.name, err, c.field)
		}
	}
}

// The same request always gets the same error.
func TestFirstBadParameterIsNamed(t *testing.T) {
	p := mustParse(t, planPolicy)
	long := strings.Repeat("x", 257)
	for _, c := range []struct {
		params map[string]string
		want   string
	}{
		{map[string]string{"a": "fine", "b": "", "c": long, "d": "", "e": long, "f": "", "g": "", "h": "", long: "v"}, "params.c"},
		{map[string]string{"a": "fine", "b": long, "c": "", "d": "", "e": long, "f": "", "g": "", "h": "", long: "v"}, "params.b"},
		{map[string]string{"a": "fine", long: "v", "y": "", "ya": "", "yb": "", "yc": "", "z": "", "za": long}, "params"},
	} {
		for range 20 { // the order of a map is random
			err := p.Plan(new(policy.Plan), testKeys, &policy.Request{Route: "GET /plain", Caller: session("a"), Params: c.params}, direct)
			var field *policy.FieldError
			if !errors.As(err, &field) || field.Field != c.want {
				t.Fatalf("%v, want an error of %s", err, c.want)
			}
		}
	}
}

func TestEmptyParamsCountTowardsTheBound(t *testing.T) {
	p := mustParse(t, `{version: 1, buckets: {"a:b": {limit: 1000, window: 1h, key: []}}}`)
	for n, want := range map[int]string{256: "<nil>", 257: "params: 257 values, at most 256"} {
		req := policy.Request{Buckets: []string{"a:b"}, Params: map[string]string{}}
		for i := range n {
			req.Params[fmt.Sprint("p", i)] = ""
		}
		if err := p.Plan(new(policy.Plan), testKeys, &req, direct); fmt.Sprint(err) != want {
			t.Errorf("%d params: got %v, want %s", n, err, want)
		}
	}
}
