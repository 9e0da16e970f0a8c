package policy_test

import (
	"strings"
	"testing"
	"time"

	"weir/policy"
	"weir/policy/file"
)

func refills(p *policy.Policy) string {
	var texts []string
	for _, r := range p.Refills() {
		texts = append(texts, r.Bucket+": "+r.Reason)
	}
	return strings.Join(texts, "; ")
}

const editable = `
version: 1
client_ip: {ipv6_prefix: 64}
buckets:
  user: {limit: 5, window: 1m}
  mail: {limit: 5, window: 2m, keyed_by: email}
  quota: {limit: 5, period: day, key: [params.org]}
  busy: {limit: 5, hold: 3m, key: [ip]}
  "shop::id": {limit: 5, window: 4m, key: []}
  each: {limit: 5, window: 5m, key: [route]}
routes:
  GET /shops/:id: ["shop::id"]
  GET /items/:item: [each]
allowances:
  op:
    tries: {kind: quota, key: account, limit: 5, window: 1h}
    pause: {kind: "cooldown:wait", key: email, limit: 1, window: 1h}
`

func TestRefillsNameTheBucketsThatBeginAnew(t *testing.T) {
	const removed = `: its name is new, and the counts of the removed `
	for _, c := range []struct{ old, new, want string }{
		{"limit: 5", "limit: 6", ""},
		{"window: 1m", "window: 9m, counts: cost, key: [caller]", ""},
		{"window: 1m", "window: 1m, key: [anonymous]", ""},
		{"keyed_by: email", "key: [email]", ""},
		{"period: day", "period: 24h", ""},
		{"period: day", "period: day, zone: Asia/Tokyo", ""},
		{"hold: 3m", "hold: 9m", ""},
		{"buckets:", "buckets:\n  more: {limit: 5, window: 1m}", ""},
		{"  user:", "  #", ""},
		{"pause:", "rest:", ""},
		{"cooldown:wait", "cooldown_start:wait", ""},
		{"  user:", "  more: {limit: 1, window: 1s, key: [ip]}\n  person:", "person" + removed + `"user" do not carry over`},
		{"quota: {limit: 5, period: day", "weekly: {limit: 5, period: week", "weekly" + removed + `"quota" do not carry over`},
		{"params.org", "params.team, ip", "quota: its key has changed from [params.org] to [params.team, ip]"},
		{", keyed_by: email", "", "mail: its key has changed from [email] to [caller]"},
		{"period: day", "period: week", "quota: its period has changed from day to week"},
		{"period: day", "window: 1d", "quota: its kind has changed from period to window"},
		{"hold: 3m", "window: 3m", "busy: its kind has changed from hold to window"},
		{"/:id", "/:shop", `shop::id: it counts by the route "GET /shops/:shop", which was "GET /shops/:id"`},
		{"/:item", "/:thing", `each: it counts by the route "GET /items/:thing", which was "GET /items/:item"`},
		{"prefix: 64", "prefix: 56", "user: ipv6_prefix has changed from 64 to 56, which concerns only IPv6 callers without account"},
		{"tries:", "attempts:", "op/attempts" + removed + `"op/tries" do not carry over`},
		{"kind: quota", "kind: bucket", "op/tries: its kind has changed from quota to bucket"},
		{"key: account", "key: ip", "op/tries: its key has changed from [account] to [ip]"},
		{"cooldown:wait", "cooldown", "op/pause: its counter has changed from wait to its own"},
	} {
		edited := strings.Replace(editable, c.old, c.new, 1)
		if got := refills(mustParse(t, edited).After(mustParse(t, editable))); got != c.want || edited == editable {
			t.Errorf("%s to %s:\n got %s\nwant %s", c.old, c.new, got, c.want)
		}
	}
}

func TestRefillsCoverDomains(t *testing.T) {
	const shop = "{domain: shop, fixed_windows: false, descriptors: [{key: k, value: a*, rate_limit: {unit: hour, requests_per_unit: 2}}]}"
	with := func(domain string) *policy.Policy {
		p, _, err := file.ParseDomains(mustParse(t, "version: 1"), map[string][]byte{"shop.yaml": []byte(domain)})
		if err != nil {
			t.Fatal(err)
		}
		return p
	}
	for _, c := range []struct{ old, new, want string }{
		{"hour", "day", ""},
		{"shop", "store", `store k_a*: its name is new, and the counts of the removed "shop k_a*" do not carry over`},
		{"a*", "a*, share_threshold: true", "shop k_a*: its key has changed from [k] to [k with share_threshold]"},
	} {
		if got := refills(with(strings.Replace(shop, c.old, c.new, 1)).After(with(shop))); got != c.want {
			t.Errorf("%s to %s:\n got %s\nwant %s", c.old, c.new, got, c.want)
		}
	}
}

// withEditedCalendar returns a policy in which the zone of quota and the window of user have changed.
func withEditedCalendar(t testing.TB) *policy.Policy {
	p := mustParse(t, strings.NewReplacer("period: day", "period: day, zone: Asia/Tokyo", "window: 1m", "window: 9m").Replace(editable))
	p = p.After(mustParse(t, editable))
	return p.WithCalendars(p.Calendars().Adopt(p.Periods(), nil, true, time.Unix(1, 0)))
}

func TestCalendarsSurviveEncoding(t *testing.T) {
	const want = `[{"bucket":"quota","own":"day Asia/Tokyo","history":[{"since":1000000000,"period":"day UTC"},{"since":1000000001,"period":"day Asia/Tokyo"}]}]`
	note := withEditedCalendar(t).EncodeWindows(0)
	for _, note := range []string{note, note[:len(note)-30]} {
		p := mustParse(t, strings.Replace(editable, "params.org", "ip", 1)).AfterWindows(note)
		if got := p.Calendars().Encode(); got != want {
			t.Errorf("got %s", got)
		}
		if got := refills(p); got != "quota: its key has changed from [params.org] to [ip]" {
			t.Errorf("got %s", got)
		}
		if got := plan(t, p, policy.Request{Buckets: []string{"user"}, Caller: session("alice")}).Checks[0].Former.Window; got != 9*time.Minute {
			t.Errorf("the former window is %s", got)
		}
	}
}

func FuzzSavedPeriods(f *testing.F) {
	p := withEditedCalendar(f)
	f.Add(p.EncodeWindows(0))
	f.Fuzz(func(t *testing.T, note string) {
		loaded := p.AfterWindows(note)
		if again := p.AfterWindows(loaded.EncodeWindows(0)); again.Calendars().Encode() != loaded.Calendars().Encode() || refills(again) != "" {
			t.Errorf("%s became %s, with the refills %q", loaded.Calendars().Encode(), again.Calendars().Encode(), refills(again))
		}
	})
}
