package file_test

import (
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"weir/cluster/txn"
	"weir/leaky"
	"weir/policy"
	"weir/policy/file"
	"weir/shard"
)

// refused parses a file with errors, and returns the lines of the message.
func refused(t *testing.T, source string) []string {
	t.Helper()
	p, warnings, err := file.Parse("p.yaml", []byte(source))
	if _, ok := errors.AsType[file.Errors](err); !ok {
		t.Fatalf("the error is %v, want an *Errors", err)
	}
	if p != nil || warnings != nil {
		t.Errorf("an error came with policy %v and warnings %v", p, warnings)
	}
	return strings.Split(err.Error(), "\n")
}

const custom = `# A policy of somebody else.
version: 1
test_mode: true
switches: {disable_rate_limits: true, relax_registration_rate_limits: true}
client_ip:
  required: true
  header: CF-Connecting-IP
  trusted_hops: 2
routes:   # before the buckets, and in block style
  GET /shops/:shop_id/items/:item: ["items::shop_id", "writes?bulk_edit"]
  'DELETE /':
  - 'mail'
  - "items::shop_id"
  OPTIONS /files/*: []
  HEAD /a:b/@41/:_x9/:
    - :shop_id::item:end
    - writes?dry
on_unreachable: deny
on_full: refuse
bypass_flag: STAFF
global:
  limit: 1000000000
  window: 366d
  flags:
    PARTNER: 7
    "Ünï": 8
buckets:
  "items::shop_id":
    limit: 60
    window: 10s
  writes: {limit: 1, window: 1d12h, section: "For writers", scope: shared}
  mail: {limit: 1000, window: 1ms, keyed_by: email, exempt_from_global: false}
  ":shop_id::item:end": {limit: 3, window: "1.5h30m", exempt_from_global: true, keyed_by: caller, scope: user}
  unused: {limit: 5, window: 300ms}
`

func rule(t *testing.T, limit int64, window time.Duration) leaky.Rule {
	t.Helper()
	r, err := leaky.NewRule(leaky.Bucket, limit, window)
	if err != nil {
		t.Fatal(err)
	}
	return r
}

func TestParseCompilesEveryField(t *testing.T) {
	p, warnings, err := file.Parse("shop.yaml", []byte(custom))
	if err != nil {
		t.Fatal(err)
	}
	equal := func(what string, got, want any) {
		t.Helper()
		if !reflect.DeepEqual(got, want) {
			t.Errorf("%s: got %+v, want %+v", what, got, want)
		}
	}
	equal("test_mode", p.TestMode, true)
	equal("switches", p.Switches, policy.Switches{DisableRateLimits: true, RelaxRegistrationRateLimits: true})
	equal("client_ip", p.ClientIP, policy.ClientIP{Required: true, Header: "cf-connecting-ip", TrustedHops: 2})
	equal("bypass_flag", p.BypassFlag, "STAFF")
	equal("on_unreachable", p.OnUnreachable, txn.Deny)
	equal("on_full", p.OnFull, shard.Refuse)

	year := 366 * 24 * time.Hour
	equal("global rule", p.Global.Rule, rule(t, 1_000_000_000, year))
	equal("global flags", p.Global.Flags, []policy.FlagLimit{
		{Flag: "PARTNER", Rule: rule(t, 7, year)},
		{Flag: "Ünï", Rule: rule(t, 8, year)},
	})
	global := &policy.Bucket{Index: 5, Name: "global", ID: "8001c27439650c5c", Rule: rule(t, 1_000_000_000, year), Flags: p.Global.Flags, Scope: policy.ScopeGlobal}

	items := &policy.Bucket{Index: 0, Name: "items::shop_id", ID: "d6b424da9faaac25",
		Rule: rule(t, 60, 10*time.Second), Placeholders: []string{"shop_id"}}
	writes := &policy.Bucket{Index: 1, Name: "writes", Section: "For writers", ID: "531995e8b52db462",
		Rule: rule(t, 1, 36*time.Hour), Scope: policy.ScopeShared}
	mail := &policy.Bucket{Index: 2, Name: "mail", ID: "00d8d3f11739d2f3",
		Rule: rule(t, 1000, time.Millisecond), KeyedBy: policy.ByEmail}
	both := &policy.Bucket{Index: 3, Name: ":shop_id::item:end", ID: "851c0052051393ab",
		Rule: rule(t, 3, 2*time.Hour), ExemptFromGlobal: true, Placeholders: []string{"shop_id", "item"}}
	unused := &policy.Bucket{Index: 4, Name: "unused", ID: "febe1d741b49e5a9",
		Rule: rule(t, 5, 300*time.Millisecond)}

	routes := []*policy.Route{
		{Name: "GET /shops/:shop_id/items/:item", Method: "GET", Path: "/shops/:shop_id/items/:item",
			Params:  []string{"shop_id", "item"},
			Buckets: []policy.RouteBucket{{Bucket: items}, {Bucket: writes, Condition: "bulk_edit"}}},
		{Name: "DELETE /", Method: "DELETE", Path: "/", Buckets: []policy.RouteBucket{{Bucket: mail}, {Bucket: items}}},
		{Name: "OPTIONS /files/*", Method: "OPTIONS", Path: "/files/*"},
		{Name: "HEAD /a:b/@41/:_x9/", Method: "HEAD", Path: "/a:b/@41/:_x9/", Params: []string{"_x9"},
			Buckets: []policy.RouteBucket{{Bucket: both}, {Bucket: writes, Condition: "dry"}}},
	}
	built := policy.New(policy.Policy{Global: global, Buckets: []*policy.Bucket{items, writes, mail, both, unused}, Routes: routes}, nil)
	equal("IDs", []string{p.Global.ID, p.Buckets[0].ID, p.Buckets[3].ID}, []string{"8001c27439650c5c", "d6b424da9faaac25", "851c0052051393ab"})
	equal("global bucket", p.Global, built.Global)
	equal("buckets", p.Buckets, built.Buckets)
	equal("routes", p.Routes, built.Routes)

	for _, b := range p.Buckets {
		if got, ok := p.Bucket(b.Name); !ok || got != b {
			t.Errorf("bucket %s is not found by its name", b.Name)
		}
	}
	for _, r := range p.Routes {
		if got, ok := p.Route(r.Name); !ok || got != r {
			t.Errorf("route %s is not found by its name", r.Name)
		}
	}
	if _, ok := p.Bucket("global"); ok {
		t.Error("the global bucket is found as a declared one")
	}
	equal("source", string(p.Source()), custom)
	equal("hash", p.Hash(), "ebdaeb259dca7edc")

	want := []string{
		`shop.yaml:13: route "DELETE /" has no parameter :shop_id for bucket "items::shop_id", so its requests share one bucket; rename a parameter of the path, or remove the placeholder from the bucket's name`,
		`shop.yaml:16: route "HEAD /a:b/@41/:_x9/" has no parameter :shop_id and :item for bucket ":shop_id::item:end", so its requests share one bucket; rename a parameter of the path, or remove the placeholder from the bucket's name`,
		`shop.yaml:21: global lacks the field effect, and a bucket has keyed_by: email, so refusals revoke the caller's session, ` +
			`as in the built-in policy; write effect: none, or effect: revoke_session`,
		`shop.yaml:31: bucket "writes" counts each caller separately, and scope: shared only changes a header; to share it, write a key without caller, such as key: [params.org]`,
	}
	got := make([]string, len(warnings))
	for i, w := range warnings {
		got[i] = w.String()
	}
	equal("warnings", got, want)
}

func TestParseDefaults(t *testing.T) {
	for name, source := range map[string]string{
		"least":           "version: 1",
		"byte order mark": "\ufeffversion: 1\n",
		"line ends":       "# note\r\n\r\nversion: 1\r\n",
		"document marks":  "# note\n---\nversion: 1\n...\n# end\n",
		"empty sections":  "version: 1\nbuckets: {}\nroutes: {}\n",
		"U+FFFD":          "version: 1 # \ufffd\n",
	} {
		t.Run(name, func(t *testing.T) {
			p, warnings, err := file.Parse("p.yaml", []byte(source))
			if err != nil || len(warnings) != 0 {
				t.Fatalf("error %v, warnings %v", err, warnings)
			}
			if p.TestMode || p.Switches != (policy.Switches{}) || p.Global != nil || p.BypassFlag != "" ||
				p.ClientIP != (policy.ClientIP{Required: false, Header: "x-forwarded-for", TrustedHops: 1}) ||
				p.OnUnreachable != txn.Local || p.OnFull != shard.Approximate ||
				len(p.Buckets) != 0 || len(p.Routes) != 0 {
				t.Errorf("got %+v", p)
			}
		})
	}
	p, _, err := file.Parse("p.yaml", []byte("version: 1\nglobal: {limit: 9, window: 2s}\nbuckets: {b: {limit: 4, window: 3s}}"))
	if err != nil {
		t.Fatal(err)
	}
	if p.Global.Rule.Limit() != 9 || p.Global.Rule.Window() != 2*time.Second || p.Global.Flags != nil {
		t.Errorf("global: got %+v", p.Global)
	}
	b, _ := p.Bucket("b")
	want := policy.Bucket{Name: "b", ID: "3e23e8160039594a", Rule: rule(t, 4, 3*time.Second),
		ExemptFromGlobal: false, KeyedBy: policy.ByCaller, Scope: policy.ScopeUser, Section: ""}
	if policy.New(policy.Policy{Buckets: []*policy.Bucket{&want}}, nil); !reflect.DeepEqual(*b, want) {
		t.Errorf("bucket: got %+v, want %+v", *b, want)
	}
}

// The caller can reuse the memory of the source.
func TestParseKeepsItsSource(t *testing.T) {
	data := []byte("version: 1\n")
	p, _, err := file.Parse("p.yaml", data)
	if err != nil {
		t.Fatal(err)
	}
	data[0] = 'x'
	if string(p.Source()) != "version: 1\n" {
		t.Errorf("the source became %q", p.Source())
	}
}

func TestParseErrors(t *testing.T) {
	for _, c := range slices.Concat(errorCases, operationErrorCases) {
		t.Run(c.name, func(t *testing.T) {
			got := strings.Join(refused(t, c.source), "\n")
			if want := strings.Join(c.want, "\n"); got != want {
				t.Errorf("source:\n%s\ngot:\n%s\nwant:\n%s", c.source, got, want)
			}
		})
	}
}

func TestErrorsAreCappedAtTwenty(t *testing.T) {
	source := func(wrong int) string {
		s := "version: 1\nbuckets:\n"
		for i := range wrong {
			s += fmt.Sprintf("  b%d: {limit: -1, window: 1s}\n", i)
		}
		return s
	}
	line := func(i int) string {
		return fmt.Sprintf(`p.yaml:%d: the limit of bucket "b%d" is -1; write a number from 0 to 4294967295, in plain digits`, i+3, i)
	}
	all := refused(t, source(20))
	if len(all) != 20 || all[0] != line(0) || all[19] != line(19) {
		t.Errorf("20 errors are shown as %d lines:\n%s", len(all), strings.Join(all, "\n"))
	}
	capped := refused(t, source(33))
	if len(capped) != 21 || capped[19] != line(19) || capped[20] != "p.yaml: and 13 more; correct these first" {
		t.Errorf("33 errors are shown as %d lines:\n%s", len(capped), strings.Join(capped, "\n"))
	}
}

func TestRefusesLongPaths(t *testing.T) {
	const says = ` is too long; write a path of at most 2048 bytes and 64 segments`
	for _, c := range []struct {
		path string
		good bool
	}{
		{strings.Repeat("/a", 64), true},
		{strings.Repeat("/a", 65), false},
		{strings.Repeat("/"+strings.Repeat("b", 255), 8), true},
		{strings.Repeat("/"+strings.Repeat("b", 255), 8) + "/", false},
	} {
		_, _, err := file.Parse("p.yaml", []byte("version: 1\nroutes: {\"GET "+c.path+"\": []}\n"))
		if good := err == nil; good != c.good || !good && !strings.Contains(err.Error(), says) {
			t.Errorf("%d bytes: %v", len(c.path), err)
		}
	}
}

// Parse does not read the sections in the order of the file.
func TestErrorsAreSortedByLine(t *testing.T) {
	got := refused(t, "version: 1\nroutes:\n  GET /a: [nope]\nbuckets:\n  a: {limit: -1, window: 1s}\ntest_mode: 1\n")
	for i, want := range []string{"p.yaml:3: ", "p.yaml:5: ", "p.yaml:6: "} {
		if len(got) != 3 || !strings.HasPrefix(got[i], want) {
			t.Fatalf("got:\n%s", strings.Join(got, "\n"))
		}
	}
}

func TestErrorsAreShortLines(t *testing.T) {
	long := strings.Repeat("é", 4000)
	for _, source := range []string{
		"version: 1\n\"a\\nb\": 1\n",
		"version: 1\nbuckets: {\"a\\r\\nb\": {limit: \"1\\n2\", window: \"3\\n4\"}}\n",
		"version: 1\nroutes: {\"GET /\\n\": [\"x\\ny\"], \"GET /x\\u2028\": []}\n",
		"version: 1\ntest_mode: a\n  b\n  c\n",
		"version: 1\n\"" + long + "\": 1\nbypass_flag: \"" + long + "\"\n",
		"version: 1\nbuckets: {? " + long + "\n : 1}\n",
	} {
		_, _, err := file.Parse("p.yaml", []byte(source))
		list, ok := errors.AsType[file.Errors](err)
		if !ok {
			t.Fatalf("%.60q: the error is %v", source, err)
		}
		for _, p := range list {
			if strings.ContainsAny(p.Text, "\r\n\u2028") || len(p.Text) > 2000 {
				t.Errorf("%.60q: the text is %.300q", source, p.Text)
			}
		}
	}
}

func TestRefusesLargeFile(t *testing.T) {
	const want = "p.yaml:1: the file has 4194305 bytes; write at most 4194304"
	if got := refused(t, strings.Repeat("#", 4<<20+1)); len(got) != 1 || got[0] != want {
		t.Errorf("got:\n%s\nwant:\n%s", strings.Join(got, "\n"), want)
	}
}

func TestWarnsOfStartWithoutCooldown(t *testing.T) {
	_, warnings, err := file.Parse("p.yaml", []byte("version: 1\nallowances:\n  a:\n    s: {kind: cooldown_start, key: ticket, window: 30s}\n    t: {kind: \"cooldown_start:c\", key: ticket, window: 30s}\n"))
	if err != nil {
		t.Fatal(err)
	}
	var got []string
	for _, w := range warnings {
		got = append(got, w.String())
	}
	const text = ` starts no cooldown; give it and a cooldown of another operation the same counter, such as kind: "cooldown:name"`
	if want := `p.yaml:4: rule "a/s"` + text + "\n" + `p.yaml:5: rule "a/t"` + text; strings.Join(got, "\n") != want {
		t.Errorf("got\n%s\nwant\n%s", strings.Join(got, "\n"), want)
	}
	if _, warnings, err = file.Parse("p.yaml", mustDefault(t).Source()); err != nil || slices.ContainsFunc(warnings, func(w file.Problem) bool { return strings.Contains(w.Text, "cooldown") }) {
		t.Errorf("the default policy: %v %v", warnings, err)
	}
}
