package policy_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"weir/leaky"
	"weir/policy"
	"weir/policy/file"
)

// After a changed window, checks name the former bucket by its former key.
func TestChangedWindowNamesTheFormerBucket(t *testing.T) {
	with := func(limit int, global, list, mail string) *policy.Policy {
		return mustParse(t, fmt.Sprintf(`
version: 1
global: {limit: 50, window: %s, flags: {MORE: 80}}
buckets:
  "list::id": {limit: %d, window: %s}
  "mail": {limit: 3, window: %s, keyed_by: email}
  "same": {limit: 3, window: 1h}
routes:
  GET /list/:id: ["list::id", "mail", "same"]
`, global, limit, list, mail))
	}
	alice := session("alice")
	alice.Flags = []string{"MORE"}
	ask := policy.Request{Route: "GET /list/:id", Params: map[string]string{"id": "7"}, Email: "a@b.c", Caller: alice}
	first, second, third := with(60, "1s", "10s", "1h"), with(6, "1s", "60s", "2h"), with(60, "2s", "60s", "3h")
	keys := func(p *policy.Policy) map[string]uint64 {
		keys := make(map[string]uint64)
		got := plan(t, p, ask)
		for i, c := range got.Checks {
			keys[got.Buckets[i].Name+" "+c.Rule.Window().String()] = c.Fingerprint
		}
		return keys
	}
	want := func(what string, p *policy.Policy, of map[string]uint64, want string) {
		t.Helper()
		var formers []string
		got := plan(t, p, ask)
		for i, c := range got.Checks {
			if c.Former.Window == 0 {
				continue
			}
			former := got.Buckets[i].Name + " " + c.Former.Window.String()
			formers = append(formers, former)
			if c.Former.Fingerprint != of[former] {
				t.Errorf("%s: the former bucket %s has the key %x, want %x", what, former, c.Former.Fingerprint, of[former])
			}
		}
		if is := strings.Join(formers, ", "); is != want {
			t.Errorf("%s: got %q, want %q", what, is, want)
		}
	}
	want("the first", first, nil, "")
	want("unchanged", first.After(first), nil, "")
	now := second.After(first)
	want("the second", now, keys(first), "list::id 10s, mail 1h0m0s")
	// The window of list::id is still that of the second policy, so its former one is that of the first.
	formers := keys(second)
	formers["list::id 10s"] = keys(first)["list::id 10s"]
	now = third.After(now)
	want("the third", now, formers, "global 1s, list::id 10s, mail 2h0m0s")
	want("back to the first", first.After(now), keys(third), "global 2s, list::id 1m0s, mail 3h0m0s")
}

// Rules of operations have former buckets, too, except imposed delays: these have no window.
func TestChangedWindowOfOperationRules(t *testing.T) {
	with := func(window string) *policy.Policy {
		return mustParse(t, fmt.Sprintf(`
version: 1
allowances:
  try:
    tries: {kind: bucket, key: account, limit: 5, window: %[1]s, code: TRIES}
    fails: {kind: lockout, key: account, limit: 5, window: %[1]s, code: FAILS, cleared_by_succeed: false}
    once:  {kind: cooldown, key: account, window: %[1]s, code: ONCE}
    wait:  {kind: imposed, key: account, code: WAIT}
`, window))
	}
	first, second := with("1h"), with("2h")
	checks := func(p *policy.Policy, action string) []policy.RuleCheck {
		o, _ := p.Operation("try")
		plan, err := p.PlanOperation(testKeys, o, &policy.OperationRequest{Action: action, Subject: policy.Subject{Account: "1"}})
		if err != nil {
			t.Fatal(err)
		}
		return plan.Checks
	}
	for _, action := range []string{"take", "peek", "reset"} {
		before := checks(first, action)
		for i, s := range checks(second.After(first), action) {
			var want leaky.Former
			if s.Rule.Name != "wait" {
				want = leaky.Former{Fingerprint: before[i].Check.Fingerprint, Window: time.Hour}
			}
			if s.Check.Former != want {
				t.Errorf("%s, %s: got %+v, want %+v", action, s.Rule.Name, s.Check.Former, want)
			}
		}
	}
}

// The state of a bucket has another meaning for each kind of rule.
func TestRuleKindsShareNoBucket(t *testing.T) {
	seen := map[uint64]string{}
	for _, kind := range []string{"bucket", "quota", "lockout", "cooldown"} {
		limit := "limit: 5, "
		if kind == "cooldown" {
			limit = ""
		}
		p := mustParse(t, "version: 1\nallowances: {try: {it: {kind: "+kind+", key: account, "+limit+
			"window: 1h, code: IT, cleared_by_succeed: false}}}\n")
		o, _ := p.Operation("try")
		plan, err := p.PlanOperation(testKeys, o, &policy.OperationRequest{Subject: policy.Subject{Account: "1"}})
		if err != nil {
			t.Fatal(err)
		}
		key := plan.Checks[0].Check.Fingerprint
		if other, ok := seen[key]; ok {
			t.Errorf("%s and %s share a bucket", kind, other)
		}
		seen[key] = kind
	}
}

func TestBucketsWithoutEnforceGetShadowChecks(t *testing.T) {
	p := mustParse(t, `
version: 1
global: {limit: 50, window: 1s, enforce: false}
buckets:
  shadow: {limit: 1, window: 1s, enforce: false}
  held: {limit: 1, window: 1s, enforce: true}
routes: {GET /: [shadow, held]}
`)
	got := plan(t, p, policy.Request{Route: "GET /", Caller: session("alice")})
	var shadows []bool
	for _, c := range got.Checks {
		shadows = append(shadows, c.Shadow)
	}
	if fmt.Sprint(shadows) != "[true true false]" {
		t.Errorf("%s: %v", names(got), shadows)
	}
	_, _, err := file.Parse("p.yaml", []byte("version: 1\nbuckets: {a: {limit: 1, window: 1s, enforce: no}}\n"))
	if err == nil || !strings.Contains(err.Error(), `p.yaml:2: the enforce of bucket "a" is no; write true or false`) {
		t.Errorf("%v", err)
	}
}

func withWindow(t testing.TB, window string) *policy.Policy {
	t.Helper()
	p, _, err := file.Parse("p.yaml", []byte("version: 1\nbuckets: {a: {limit: 1, window: 1s}, b: {limit: 1, window: "+window+"}}\n"))
	if err != nil {
		t.Fatal(err)
	}
	return p
}

func formerWindow(t *testing.T, p *policy.Policy) time.Duration {
	t.Helper()
	return plan(t, p, policy.Request{Buckets: []string{"b"}, Caller: session("alice")}).Checks[0].Former.Window
}

func TestWindowsSurviveEncoding(t *testing.T) {
	first := withWindow(t, "1h")
	reloaded := withWindow(t, "2h").After(first)
	whole := reloaded.EncodeWindows(0)
	for _, c := range []struct {
		name, text, window string
		want               time.Duration
	}{
		{"no text", "", "2h", 0},
		{"unchanged", first.EncodeWindows(0), "1h", 0},
		{"changed during the stop", first.EncodeWindows(0), "2h", time.Hour},
		{"changed before the stop", whole, "2h", time.Hour},
		{"changed back", whole, "1h", 2 * time.Hour},
		{"cut", whole[:len(whole)-3], "2h", time.Hour},
		{"a debt may be left", reloaded.EncodeWindows(11 * time.Hour), "2h", time.Hour},
		{"drained", reloaded.EncodeWindows(11*time.Hour + 1), "2h", 0},
	} {
		if got := formerWindow(t, withWindow(t, c.window).AfterWindows(c.text)); got != c.want {
			t.Errorf("%s: the former window is %s, want %s", c.name, got, c.want)
		}
	}
}

func FuzzAfterWindows(f *testing.F) {
	p := withWindow(f, "2h")
	f.Add(p.After(withWindow(f, "1h")).EncodeWindows(0))
	f.Fuzz(func(t *testing.T, text string) {
		if w := formerWindow(t, p.AfterWindows(text)); w < 0 || w > leaky.MaxWindow || w == 2*time.Hour {
			t.Errorf("the former window is %s", w)
		}
	})
}

func TestWindowOfAPlanSurvivesEncoding(t *testing.T) {
	const plain = "version: 1\nbuckets: {b: {limit: 1, window: 1s}}"
	first := mustParse(t, "version: 1\nbuckets: {b: {limit: 1, window: 1s, flags: {PRO: {limit: 1, window: 1h}}}}")
	reloaded := mustParse(t, plain).After(first)
	for _, c := range []struct {
		name, text string
		want       time.Duration
	}{
		{"changed during the stop", first.EncodeWindows(0), time.Hour},
		{"changed before the stop", reloaded.EncodeWindows(11 * time.Hour), time.Hour},
		{"drained", reloaded.EncodeWindows(11*time.Hour + 1), 0},
	} {
		if got := formerWindow(t, mustParse(t, plain).AfterWindows(c.text)); got != c.want {
			t.Errorf("%s: the former window is %s, want %s", c.name, got, c.want)
		}
	}
}
