package cli

import (
	"strings"
	"testing"

	"weir/tests/kit/nodetest"
	"weir/tests/kit/testclock"
)

const (
	decidedTable = "BUCKET                       ALLOWED  LIMIT  REMAINING  RETRY AFTER  RESET AFTER\n"
	guildEmojis  = `{"route":"GET /guilds/:guild_id/emojis","params":{"guild_id":"42"},` +
		`"caller":{"account":"1001","credential":"bot","flags":["HIGH_GLOBAL_RATE_LIMIT"],"ip":"203.0.113.7"}}`
)

func TestDecidePrintsTheAnswerOfTheAPI(t *testing.T) {
	t.Parallel()
	c := nodetest.Start(t, 1, nodetest.DefaultPolicy(t), testclock.New())
	decide := func(args ...string) []string {
		return append([]string{"decide", "--http", "http://" + c.Nodes[0].Self().HTTP}, args...)
	}
	emojis := decide("--route", "GET /guilds/:guild_id/emojis", "--param", "guild_id=42",
		"--account", "1001", "--credential", "bot", "--flag", "HIGH_GLOBAL_RATE_LIMIT", "--ip", "203.0.113.7")
	expect(t, exitOK, `allowed

X-RateLimit-Limit: 60
X-RateLimit-Remaining: 59
X-RateLimit-Reset: 1767225601
X-RateLimit-Reset-After: 0.167
X-RateLimit-Bucket: 5774a862370bd84e

`+decidedTable+`global                       yes      1,200      1,199           0s       0.001s
guild:emojis:list::guild_id  yes         60         59           0s       0.167s
`, "", emojis...)

	c.DecideMany(59, guildEmojis)
	refused := `refused by bucket guild:emojis:list::guild_id, free again in 1s

HTTP/1.1 429 Too Many Requests
Retry-After: 1
X-RateLimit-Scope: user
X-RateLimit-Limit: 60
X-RateLimit-Remaining: 0
X-RateLimit-Reset: 1767225610
X-RateLimit-Reset-After: 10
X-RateLimit-Bucket: 5774a862370bd84e

{"code":"RATE_LIMITED","message":"You are doing that too often. Please wait a moment and try again.","global":false,"retry_after":0.167}

` + decidedTable + `global                       yes      1,200      1,140           0s        0.05s
guild:emojis:list::guild_id  no          60          0       0.167s          10s
`
	expect(t, exitFailed, refused, "", append(emojis, "--action=peek")...)
	expect(t, exitFailed, refused, "", append(emojis, "--action=peek")...) // the peek took nothing
	expect(t, exitFailed, strings.NewReplacer("1,140", "1,139", " 0.05s", "0.051s").Replace(refused), "", emojis...)

	expect(t, exitFailed, c.Decide(strings.TrimSuffix(guildEmojis, "}")+`,"action":"peek"}`)+"\n", "", append(emojis, "--action=peek", "--json")...)

	session := `{"route":"GET /experiments","caller":{"account":"g1","ip":"192.0.2.1"}}`
	c.DecideMany(50, session)
	expect(t, exitFailed, `refused by the global limit, free again in 1s, effect revoke_session

HTTP/1.1 429 Too Many Requests
Retry-After: 1
X-RateLimit-Scope: global
X-RateLimit-Global: true

{"code":"RATE_LIMITED","message":"Você está fazendo isso com muita frequência. Aguarde um momento e tente de novo.","global":true,"retry_after":0.02}

BUCKET  ALLOWED  LIMIT  REMAINING  RETRY AFTER  RESET AFTER
global  no          50          0        0.02s           1s
`, "", decide("--route", "GET /experiments", "--account", "g1", "--ip", "192.0.2.1", "--locale", "pt-BR")...)

	expect(t, exitFailed, "refused because the request had no usable address of the client\n\nHTTP/1.1 403 Forbidden\n\n"+`{"code":"FORBIDDEN","message":"You are not allowed to do that."}`+"\n"+
		"\nName the caller with --account or --ip, or a bucket that callers share with --bucket instead of a route\n", "",
		decide("--route", "GET /experiments")...)
	expect(t, exitOK, "allowed\n", "", decide("--route", "GET /dl/*", "--ip", "192.0.2.1")...)

	blocked := []string{"block", "--account", "b1", "--for", "1h", "--json", "--credential", "bot", "--admin", c.Nodes[0].Self().Admin}
	if status, _, says := command(blocked...); status != exitOK {
		t.Fatal(says)
	}
	expect(t, exitFailed, `refused by the block of an operator; weir why shows whose, why and until when

HTTP/1.1 429 Too Many Requests
Retry-After: 3600
X-RateLimit-Scope: user

{"code":"RATE_LIMITED","message":"You have reached your limit. Please try again later.","global":false,"retry_after":3600}
`, "", decide("--route", "GET /experiments", "--account", "b1", "--credential", "bot")...)

	node := "weir: http://" + c.Nodes[0].Self().HTTP
	expect(t, exitUsage, "", node+": HTTP 400: route: give a route, or buckets; add --route, --path or --bucket\n", decide()...)
	expect(t, exitUsage, "", node+": HTTP 400: params.guild_id: an empty value\n", decide("--route", "GET /guilds/:guild_id/emojis", "--param", "guild_id=")...)
}

// The values contain characters that separate values in other flags.
func TestFlagsOfDecideSetTheMembersOfTheRequest(t *testing.T) {
	t.Parallel()
	const rules = `
version: 1
global: {limit: 50, window: 1s, flags: {A: 70}}
buckets:
  "item::id":  {limit: 20, window: 10h}
  "many":      {limit: 30, window: 10h}
  "rest":      {limit: 35, window: 10h}
  "by:email":  {limit: 40, window: 10h, keyed_by: email}
routes: {"GET /items/:id": ["item::id", "many?whole", "rest?late", "by:email"]}
`
	c := nodetest.Start(t, 1, nodetest.ParsePolicy(t, rules), testclock.New())
	tested := nodetest.Start(t, 1, nodetest.ParsePolicy(t, rules+"test_mode: true\n"), testclock.New())
	item := []string{"--route", "GET /items/:id", "--param", "id=a;b=c,d", "--ip", "192.0.2.1"}
	for _, tt := range []struct {
		on   *nodetest.Cluster
		args []string
		json string // the same request
	}{
		{c, item, `{"route":"GET /items/:id","params":{"id":"a;b=c,d"},"caller":{"ip":"192.0.2.1"}}`},
		{c, []string{"--bucket", "item::id", "--bucket", "many", "--param", "id=1", "--param", "x=2", "--ip", "192.0.2.1"},
			`{"buckets":["item::id","many"],"params":{"id":"1","x":"2"},"caller":{"ip":"192.0.2.1"}}`},
		{c, append(item, "--when", "whole", "--when", "late", "--email", "a@example.org"),
			`{"route":"GET /items/:id","params":{"id":"a;b=c,d"},"caller":{"ip":"192.0.2.1"},"when":["whole","late"],"email":"a@example.org"}`},
		{c, append(item, "--account", "1", "--credential", "bearer", "--application", "7", "--flag", "A", "--flag", "C,D", "--bot"),
			`{"route":"GET /items/:id","params":{"id":"a;b=c,d"},"caller":{"ip":"192.0.2.1","account":"1","credential":"bearer","application":"7","flags":["A","C,D"],"bot":true}}`},
		{c, append(item, "--account", "2", "--credential", "bot", "--no-bot"),
			`{"route":"GET /items/:id","params":{"id":"a;b=c,d"},"caller":{"ip":"192.0.2.1","account":"2","credential":"bot","bot":false}}`},
		{c, []string{"--bucket", "many", "--accept-language", "pt-BR,pt;q=0.8"}, `{"buckets":["many"],"accept_language":"pt-BR,pt;q=0.8"}`},
		{c, []string{"--bucket", "many", "--locale", "de"}, `{"buckets":["many"],"locale":"de"}`},
		{tested, item, `{"route":"GET /items/:id","params":{"id":"a;b=c,d"},"caller":{"ip":"192.0.2.1"}}`},
		{tested, append(item, "--test-enforce"), `{"route":"GET /items/:id","params":{"id":"a;b=c,d"},"caller":{"ip":"192.0.2.1"},"test":{"enforce":true}}`},
		{tested, append(item, "--test-enforce", "--test-global-limit", "3"),
			`{"route":"GET /items/:id","params":{"id":"a;b=c,d"},"caller":{"ip":"192.0.2.1"},"test":{"enforce":true,"global_limit":3}}`},
	} {
		// After a call takes from the buckets, a peek by flags must show the same buckets.
		taken := tt.on.Decide(tt.json)
		peeked := tt.on.Decide(strings.TrimSuffix(tt.json, "}") + `,"action":"peek"}`)
		status := exitOK
		if !nodetest.Parse[nodetest.Decision](t, taken).Allowed {
			status = exitFailed
		}
		expect(t, status, peeked+"\n", "", append([]string{"decide", "--json", "--action=peek", "--http", tt.on.Nodes[0].Self().HTTP}, tt.args...)...)
	}
}

func TestFlagsOfACallerAreChecked(t *testing.T) {
	t.Parallel()
	const name = "weir: name the caller with one of --account ID, --ip ADDRESS and --caller HASH\n"
	for _, tt := range []struct {
		says string
		args []string
	}{
		{name, []string{"block", "--for", "1h"}},
		{name, []string{"unblock"}},
		{name, []string{"unblock", "--account", "1", "--ip", "192.0.2.1"}},
		{"weir: --for: say for how long, such as 1h\n", []string{"block", "--account", "1"}},
		{"weir: --credential and --application need --account\n", []string{"unblock", "--ip", "192.0.2.1", "--credential", "bot"}},
		{"weir: --application needs --credential bearer\n", []string{"unblock", "--account", "1", "--credential", "bot", "--application", "7"}},
	} {
		expect(t, exitUsage, "", tt.says, tt.args...)
	}
}
