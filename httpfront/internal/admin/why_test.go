package admin_test

import (
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"

	"weir/httpfront/internal/server"
	"weir/policy"
	"weir/ring"
)

// askWhy returns the answer of /v1/why for a person, such as `"account":"1001"`. It leaves out the verdict, and what only
// serves that.
func askWhy(n *node, person string) string {
	n.T.Helper()
	return forVerdict.ReplaceAllString(post(n, "/v1/why", "{"+person+"}"), "")
}

var forVerdict = regexp.MustCompile(`"verdict":.*"not_examined":\[.*?\],|,"plain":true`)

// verdict returns the state of the verdict on a person, and the buckets that it does not cover.
func verdict(n *node, person string) string {
	n.T.Helper()
	found := regexp.MustCompile(`"state":"(\w+)".*"not_examined":(\[.*?\])`).FindStringSubmatch(post(n, "/v1/why", "{"+person+"}"))
	return strings.Join(found[1:], " ")
}

// explained returns an answer of /v1/why with status 200.
func explained(blocks, refusals, missing string) string {
	return `200 {"blocks":[` + blocks + `],"refusals":[` + refusals + `],"missing":[` + missing + `]}`
}

// refusedBy returns a refusal of account 1001, or of an address, in such an answer.
func refusedBy(reason, bucket, credential, ip string, count int, last, retryAfter string) string {
	return fmt.Sprintf(`{"reason":%q,"bucket":%q,"credential":%q,"application":"","route":"GET /plain","ip":%q,"count":%d,`+
		`"first":"2026-01-01T00:00:00Z","last":"2026-01-01T%sZ","retry_after":%s}`, reason, bucket, credential, ip, count, last, retryAfter)
}

// A customer is limited though she does nothing: her forgotten cron job uses up the limit of her bot, and
// each of its calls may reach another node.
func TestWhyFindsForgottenCronJob(t *testing.T) {
	virtually(t, func(t *testing.T, w *world) {
		n1, n2 := w.Pair(blockable)
		const job = `{"route":"GET /plain","caller":{"account":"1001","credential":"bot","ip":"10.0.3.17"}}`
		n2.Decide("[" + job + "," + job + "," + job + "]")
		n1.Clock.Advance(4*time.Minute + 1500*time.Millisecond)
		n1.Decide(job)
		n1.Decide(peek(job))
		n1.Decide(`{"route":"GET /plain","caller":{"account":"1001","ip":"203.0.113.7"}}`)
		cron := refusedBy("bucket", "plain", "bot", "10.0.3.17", 2, "00:04:01", "5")
		for _, n := range []*node{n1, n2} {
			same(t, "over all credentials, on "+n.Name, askWhy(n, `"account":"1001"`), explained("", cron, ""))
		}
		same(t, "her bot", askWhy(n1, `"caller_hash":"`+hashOf(t, policy.Caller{Account: "1001", Credential: new(policy.CredentialBot)})+`"`), explained("", cron, ""))
		same(t, "her session", askWhy(n1, `"caller_hash":"`+hashOf(t, policy.Caller{Account: "1001"})+`"`), explained("", "", ""))
		same(t, "the verdict", verdict(n1, `"account":"1001"`), `limited ["bearer tokens of applications","mail"]`)
		same(t, "the verdict on a hash", verdict(n1, `"caller_hash":"0123456789abcdef"`), `not_limited ["global","plain","mail","greet/r"]`)
		same(t, "another account", askWhy(n1, `"account":"1002"`), explained("", "", ""))
		same(t, "its address", askWhy(n1, `"ip":"10.0.3.17"`), explained("", "", ""))

		w.Clock.Advance(5 * time.Second)
		same(t, "later", askWhy(n1, `"account":"1001"`), explained("", strings.Replace(cron, `"retry_after":5`, `"retry_after":0`, 1), ""))
		for _, n := range []*node{n1, n2} {
			n.Clock.Advance(10 * time.Minute)
		}
		same(t, "ten minutes later", askWhy(n1, `"account":"1001"`), explained("", "", ""))
		same(t, "the log has the address", strings.Contains(n1.Log.String()+n2.Log.String(), "10.0.3.17"), false)
	})
}

// The policy changes after a refusal, and then admits the caller.
func TestWhyKnowsChangedPolicy(t *testing.T) {
	const (
		global = "version: 1\nglobal: {limit: 2, window: 10s, flags: {TRUSTED: 4}}\nbuckets: {plain: {limit: 9, window: 10s}}\nroutes: {GET /plain: [plain]}\n"
		ask    = `{"route":"GET /plain","caller":{"account":"1001"}}`
	)
	for _, c := range []struct{ name, rules, old, new string }{
		{"higher limit", oneBucket, "limit: 2", "limit: 20"},
		{"higher global limit", global, "limit: 2", "limit: 20"},
		{"limit that only counts", oneBucket, "limit: 2", "enforce: false, limit: 2"},
		{"global limit that only counts", global, "limit: 2", "enforce: false, limit: 2"},
		{"other bucket", oneBucket, "buckets: {plain: {limit: 2, window: 10s}}\nroutes: {GET /plain: [plain]}", "buckets: {new: {limit: 2, window: 10s}}\nroutes: {GET /plain: [new]}"},
		{"no global limit", global, "global: {limit: 2, window: 10s, flags: {TRUSTED: 4}}", ""},
		{"switch", oneBucket, "routes:", "switches: {disable_rate_limits: true}\nroutes:"},
	} {
		t.Run(c.name, func(t *testing.T) {
			n := start(t, setup{Rules: c.rules})
			n.Decide("[" + ask + "," + ask + "," + ask + "]")
			reason, bucket := "bucket", "plain"
			if c.rules == global {
				reason, bucket = "global", "global"
			}
			same(t, "refused", askWhy(n, `"account":"1001"`), explained("", refusedBy(reason, bucket, "session", "", 1, "00:00:00", "5"), ""))
			n.Limiter.SetPolicy(parsed(t, strings.Replace(c.rules, c.old, c.new, 1)))
			n.Clock.Advance(500 * time.Millisecond)
			same(t, "changed", askWhy(n, `"account":"1001"`), explained("", refusedBy(reason, bucket, "session", "", 1, "00:00:00", "0"), ""))
			same(t, "the verdict", strings.Fields(verdict(n, `"account":"1001"`))[0], "not_limited")
		})
	}
}

func TestWhyShowsBlocksOfAllCredentials(t *testing.T) {
	n := start(t, setup{Rules: blockable})
	const bearer = `{"account":"1001","credential":"bearer","application":"7"}`
	post(n, "/v1/block", `{"caller":`+bearer+`,"for":"1h","reason":"ticket 4711","by":"anna"}`)
	post(n, "/v1/block", `{"caller":{"account":"1001","credential":"bot"},"for":"2h"}`)
	post(n, "/v1/block", `{"caller":{"account":"1002"},"for":"1h"}`)
	post(n, "/v1/block", `{"caller":{"ip":"192.0.2.1"},"for":"1h"}`)
	block := func(caller policy.Caller, reason, by string, hours int) string {
		return fmt.Sprintf(`{"caller_hash":%q,"retry_after":%d,"ends_at":"2026-01-01T0%d:00:00Z","reason":%q,"by":%q,"credential":%q,"application":%q}`,
			hashOf(t, caller), hours*3600, hours, reason, by, caller.Kind(), caller.Application)
	}
	bot := block(policy.Caller{Account: "1001", Credential: new(policy.CredentialBot)}, "", "127.0.0.1", 2)
	same(t, "an application without a call", askWhy(n, `"account":"1001"`), explained(bot, "", ""))
	n.Decide(`{"route":"GET /plain","caller":` + bearer + `}`)
	app := block(policy.Caller{Account: "1001", Credential: new(policy.CredentialBearer), Application: "7"}, "ticket 4711", "anna", 1)
	refusal := strings.Replace(refusedBy("blocked", "", "bearer", "", 1, "00:00:00", "3600"), `"application":""`, `"application":"7"`, 1)
	got := askWhy(n, `"account":"1001"`)
	if got != explained(app+","+bot, refusal, "") && got != explained(bot+","+app, refusal, "") { // sorted by hash
		t.Errorf("after its call: %s", got)
	}
	same(t, "the verdict", verdict(n, `"account":"1001"`), `blocked ["bearer tokens of applications","mail"]`)
	n.Limiter.SetPolicy(parsed(t, blockable+"test_mode: true\n"))
	same(t, "in test mode", verdict(n, `"account":"1002"`), `not_limited []`)
	n.Limiter.SetPolicy(parsed(t, blockable+"switches: {disable_rate_limits: true}\n"))
	same(t, "without limits", verdict(n, `"account":"1001"`), `not_limited []`)
	same(t, "its request", strings.HasPrefix(n.Decide(`{"route":"GET /plain","caller":`+bearer+`}`), `{"allowed":true`), true)
	same(t, "an address", askWhy(n, `"ip":"192.0.2.1"`), explained(block(policy.Caller{IP: "192.0.2.1"}, "", "127.0.0.1", 1), "", ""))
}

func TestWhyShowsEachReason(t *testing.T) {
	const account = `"account":"1001"`
	ask := plainOf("1001", `,"ip":"10.0.3.17"`)
	t.Run("global", func(t *testing.T) {
		n := start(t, setup{Rules: strings.Replace(blockable, "plain: {limit: 2,", "plain: {limit: 9,", 1)})
		n.Decide("[" + strings.Repeat(ask+",", 4) + ask + "]")
		same(t, "exhausted, but nothing was refused", askWhy(n, account), explained("", "", ""))
		n.Decide(ask)
		same(t, "refused", askWhy(n, account), explained("", refusedBy("global", "global", "session", "10.0.3.17", 1, "00:00:00", "0.2"), ""))
	})
	t.Run("no identity", func(t *testing.T) {
		n := start(t, setup{Rules: oneBucket + "client_ip: {required: true}\n"})
		n.Decide(plainOf("1001", `,"ip":"unknown"`))
		n.Decide(`{"route":"GET /plain","caller":{}}`) // no operator can ask about this caller
		same(t, "refused", askWhy(n, account), explained("", refusedBy("no_identity", "", "session", "unknown", 1, "00:00:00", "0"), ""))
	})
	t.Run("full", func(t *testing.T) {
		n := start(t, smallRoom("refuse", 2))
		n.Decide(plainOf("1", ""))
		n.Decide(ask)
		same(t, "refused", askWhy(n, account), explained("", refusedBy("full", "global", "session", "10.0.3.17", 1, "00:00:00", "1"), ""))
	})
	t.Run("unreachable", func(t *testing.T) {
		virtually(t, func(t *testing.T, w *world) {
			n := w.Widowed(callerAndEmail("deny"))
			far := n.Account("n2")
			n.Decide(plainOf(far, `,"ip":"10.0.3.17"`))
			same(t, "refused", askWhy(n, `"account":"`+far+`"`),
				explained("", refusedBy("unreachable", "global", "session", "10.0.3.17", 1, "00:00:00", "1"), `"n2"`))
		})
	})
}

func TestWhyKnowsOperations(t *testing.T) {
	n := start(t, setup{Rules: blockable, Members: []ring.Member{member("n1", ring.Active)}})
	for range 10 {
		n.Send("POST", n.API+"/v1/allowances/greet", `{"subject":{"account":"1001","ip":"192.0.2.1"}}`)
	}
	n.Send("POST", n.API+"/v1/allowances/greet", `{"action":"peek","subject":{"account":"1001"}}`)
	refusal := strings.Replace(refusedBy("bucket", "greet/r", "", "192.0.2.1", 1, "00:00:00", "1"), "GET /plain", "", 1)
	same(t, "refused", askWhy(n, `"account":"1001"`), strings.TrimSuffix(explained("", refusal, ""), "}")+`,"has_rule_counts":true}`)
}

func TestWhyRefusesBadPersons(t *testing.T) {
	n := start(t, setup{Rules: blockable})
	for _, bad := range []struct{ person, field, detail string }{
		{``, "account", "missing; give an account, an ip or a caller_hash"},
		{`"account":"1","ip":"192.0.2.1"`, "ip", "give only one of account, ip and caller_hash"},
		{`"account":"1","caller_hash":"0123456789abcdef"`, "caller_hash", "give only one of account, ip and caller_hash"},
		{`"caller_hash":"123"`, "caller_hash", "write 16 hex digits, as in the answer of /v1/top"},
		{`"ip":"example.org"`, "ip", "not an IP address"},
		{`"account":true`, "account", "a string is wanted, not a boolean"},
		{`"acount":"1"`, "acount", "unknown member"},
	} {
		same(t, bad.person, askWhy(n, bad.person), `400 {"type":"about:blank","title":"Bad Request","status":400,"detail":"`+bad.detail+`","field":"`+bad.field+`"}`)
	}
}

func TestWhyFindsOperationsByParamsAndAddress(t *testing.T) {
	n := start(t, setup{Rules: "version: 1\nallowances: {invite: {r: {kind: bucket, key: [params.org, ip64], limit: 1, window: 9s}}}"})
	for range 2 {
		n.Send("POST", n.API+"/v1/allowances/invite", `{"subject":{"account":"7","ip":"192.0.2.1"},"params":{"org":"a b"}}`)
	}
	want := strings.Replace(refusedBy("bucket", "invite/r", "", "192.0.2.1", 1, "00:00:00", `9,"params":"org=a%20b"`), "GET /plain", "", 1)
	for _, by := range []string{`"ip":"192.0.2.1"`, `"params":{"org":"a b"}`, `"bucket":"invite/r"`} {
		same(t, by, askWhy(n, by), explained("", want, ""))
	}
}

func TestWhyIgnoresPorts(t *testing.T) {
	n := start(t, setup{Rules: "version: 1\nbuckets: {plain: {limit: 1, window: 1h}}\nroutes: {GET /plain: [plain]}\n"})
	for _, ip := range []string{"[2001:db8::1]:1", "[2001:db8::1]:2", "[2001:db8::1]:3", "2001:db8::1"} {
		n.Decide(`{"route":"GET /plain","caller":{"ip":"` + ip + `"}}`)
	}
	if got := askWhy(n, `"ip":"[2001:db8::1]:4"`); !strings.Contains(got, `"ip":"2001:db8::1","count":3,`) {
		t.Errorf("want one row of 3 refusals: %s", got)
	}
}

func TestApplicationInLatin1HidesNoRefusalOfAnotherNode(t *testing.T) {
	virtually(t, func(t *testing.T, w *world) {
		n1, n2 := w.Pair("version: 1\nbuckets: {user: {limit: 1, window: 1h}}\n")
		from := policy.Caller{Account: "7", Credential: new("bearer"), Application: "B\xfcro"}
		for range 2 {
			_, err := n2.Limiter.Decide(t.Context(), &policy.Request{Buckets: []string{"user"}, Caller: from})
			same(t, "the error", err, nil)
		}
		why := n1.SendAs("POST", n1.Admin+"/v1/why", `{"account":"7"}`, "Content-Type", server.TypeJSON).Body
		same(t, "why: "+why, strings.Contains(why, "\"application\":\"B\ufffdro\""), true)
	})
}
