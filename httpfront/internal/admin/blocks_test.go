package admin_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"weir/internal/records/blocks"
	"weir/policy"
	"weir/ring"
)

const blockable = `
version: 1
global: {limit: 5, window: 1s}
bypass_flag: FREE
buckets:
  plain: {limit: 2, window: 10s}
  mail: {limit: 1, window: 1d, keyed_by: email}
routes: {GET /plain: [plain], POST /mail: [plain, mail], GET /none: []}
allowances: {greet: {r: {kind: bucket, key: account, limit: 9, window: 9s}}}
`

// post posts to the admin listener, and returns status and body.
func post(n *node, path, body string) string {
	n.T.Helper()
	r := n.SendAs("POST", n.Admin+path, body, "Content-Type", "application/json")
	return fmt.Sprint(r.Status, " ", strings.TrimSuffix(r.Body, "\n"))
}

// hashOf returns the hash of a caller as in answers.
func hashOf(t *testing.T, caller policy.Caller) string {
	t.Helper()
	hash, err := new(policy.Policy).Caller(policy.NewKeys([16]byte{}, ring.Partitions), &caller)
	if err != nil {
		t.Fatal(err)
	}
	return fmt.Sprintf("%016x", hash)
}

// blockedFor returns the answer to a blocked caller, with the buckets that a peek shows.
func blockedFor(whole, rest, buckets string) string {
	return `{"allowed":false,"reason":"blocked","status":429,"headers":{"Retry-After":"` + whole + `","X-RateLimit-Scope":"user"},` +
		`"body":{"code":"RATE_LIMITED","message":"` + english + `","global":false,"retry_after":` + rest + `},"effects":[],"degraded":false,"buckets":[` + buckets + `]}`
}

func TestBlockedCaller(t *testing.T) {
	n := start(t, setup{Rules: blockable})
	one := hashOf(t, policy.Caller{Account: "1001"})
	const (
		ask    = `{"route":"GET /plain","caller":{"account":"1001"}}`
		look   = `{"route":"GET /plain","caller":{"account":"1001"},"action":"peek"}`
		unused = `{"bucket":"global","allowed":true,"limit":5,"remaining":5,"retry_after":0,"reset_after":0},` +
			`{"bucket":"plain","allowed":true,"limit":2,"remaining":2,"retry_after":0,"reset_after":0}`
		used = `{"allowed":true,"headers":{},"effects":[],"degraded":false,"buckets":[` +
			`{"bucket":"global","allowed":true,"limit":5,"remaining":4,"retry_after":0,"reset_after":0.2},` +
			`{"bucket":"plain","allowed":true,"limit":2,"remaining":1,"retry_after":0,"reset_after":5}]}`
		free = `{"allowed":true,"headers":{},"effects":[],"degraded":false,"buckets":[]}`
	)
	same(t, "blocked", post(n, "/v1/block", `{"caller":{"account":"1001"},"for":"1h","reason":"spam","by":"anna"}`),
		`200 {"caller_hash":"`+one+`","retry_after":3600,"ends_at":"2026-01-01T01:00:00Z","reason":"spam","by":"anna","unreached":0}`)
	same(t, "refused", n.Decide(ask), strings.Replace(blockedFor("3600", "3600", ""), english, "You have reached your limit. Please try again later.", 1))
	n.Clock.Advance(1500500 * time.Microsecond)
	same(t, "the rest", n.Decide(ask), blockedFor("3599", "3598.5", ""))
	same(t, "a look", n.Decide(look), blockedFor("3599", "3598.5", unused))
	same(t, "with an e-mail address", n.Decide(`{"route":"POST /mail","email":"a@b.c","caller":{"account":"1001"}}`), blockedFor("3599", "3598.5", ""))
	same(t, "listed", n.Send("GET", n.Admin+"/v1/blocks", "").Body,
		`{"blocks":[{"caller_hash":"`+one+`","retry_after":3598.5,"ends_at":"2026-01-01T01:00:00Z","reason":"spam","by":"anna"}]}`+"\n")

	// Rules that come before a block, and callers that it does not affect.
	same(t, "a route without bucket", n.Decide(`{"route":"GET /none","caller":{"account":"1001"}}`), free)
	same(t, "bypass", n.Decide(`{"route":"GET /plain","caller":{"account":"1001","flags":["FREE"]}}`), free)
	same(t, "an operation", n.Send("POST", n.API+"/v1/allowances/greet", `{"subject":{"account":"1001"}}`).Body,
		`{"allowed":true,"headers":{},"effects":[],"degraded":false,"buckets":[{"bucket":"greet/r","allowed":true,"limit":9,"remaining":8,"retry_after":0,"reset_after":1}]}`)
	same(t, "among others, another credential", n.Decide(`[`+ask+`,{"route":"GET /plain","caller":{"account":"1001","credential":"admin_api_key"}},`+look+`,`+ask+`]`),
		`[`+blockedFor("3599", "3598.5", "")+`,`+used+`,`+blockedFor("3599", "3598.5", unused)+`,`+blockedFor("3599", "3598.5", "")+`]`)
	same(t, "metrics", n.Scrape("weir_block", "weir_decisions_total{bucket=\"plain\""),
		"weir_blocked_total 5\nweir_blocks 1\nweir_blocks_started_total{bucket=\"\"} 0\n"+
			"weir_decisions_total{bucket=\"plain\",outcome=\"allowed\"} 1\nweir_decisions_total{bucket=\"plain\",outcome=\"refused\"} 0\n")

	n.Clock.Advance(time.Hour - 1500500*time.Microsecond)
	same(t, "over, and nothing was spent", n.Decide(ask), used)
	same(t, "nobody", n.Send("GET", n.Admin+"/v1/blocks", "").Body, `{"blocks":[]}`+"\n")
	same(t, "the log tells of the account", strings.Contains(n.Log.String(), "1001"), false)
	want := `level=INFO msg="a caller is blocked" caller_hash=` + one + ` for=1h0m0s reason=spam by=anna verified=false unreached=0`
	same(t, "the log has "+want, strings.Contains(n.Log.String(), want), true)
}

// Unblocking takes effect at once, however the caller is named. It also succeeds if the caller
// was not blocked.
func TestUnblock(t *testing.T) {
	n := start(t, setup{Rules: blockable, Members: []ring.Member{member("n1", ring.Active), member("n2", ring.Failed)}})
	network := hashOf(t, policy.Caller{IP: "2001:db8::1"})
	const ask = `{"route":"GET /plain","action":"peek","caller":{"ip":"2001:db8::7"}}`
	allowed := func() bool { return strings.HasPrefix(n.Decide(ask), `{"allowed":true,`) }
	same(t, "blocked by its hash", post(n, "/v1/block", `{"caller_hash":"`+network+`","for":"30d"}`),
		`200 {"caller_hash":"`+network+`","retry_after":2592000,"ends_at":"2026-01-31T00:00:00Z","reason":"","by":"127.0.0.1","unreached":1}`)
	same(t, "allowed", allowed(), false)
	for _, was := range []string{"true", "false"} {
		same(t, "let go", post(n, "/v1/unblock", `{"caller":{"ip":"2001:db8::2"}}`),
			`200 {"caller_hash":"`+network+`","was_blocked":`+was+`,"unreached":1}`)
		same(t, "allowed", allowed(), true)
	}
}

// A list of blocks has one text for both, of at most 128 bytes.
func TestLongReasonCutsOperator(t *testing.T) {
	n := start(t, setup{Rules: blockable})
	for _, c := range []struct {
		reason int
		by     string
	}{{120, "anna é"}, {121, "anna "}, {126, "a"}, {127, ""}, {128, ""}} {
		got := post(n, "/v1/block", fmt.Sprintf(`{"caller":{"account":"1"},"for":"1h","reason":%q,"by":"anna é"}`, strings.Repeat("x", c.reason)))
		same(t, fmt.Sprint(c.reason), strings.Contains(got, `x","by":"`+c.by+`",`), true)
	}
}

func TestBadBlocks(t *testing.T) {
	n := start(t, setup{Rules: blockable})
	for _, bad := range []struct{ path, body, field, detail string }{
		{"block", `{"caller":{"account":"1"},"for":"1h","until":"x"}`, "until", "unknown member"},
		{"block", `{"caller":{"acount":"1"},"for":"1h"}`, "caller.acount", "unknown member"},
		{"block", `{"caller":"1","for":"1h"}`, "caller", "an object is wanted, not a string"},
		{"block", `{"for":"1h"}`, "caller", "give a caller, or caller_hash"},
		{"block", `{"caller":{"account":"1"},"caller_hash":"0123456789abcdef","for":"1h"}`, "caller_hash", "give caller or caller_hash, not both"},
		{"block", `{"caller":{},"for":"1h"}`, "caller", "give an account or an IP address"},
		{"block", `{"caller":{"ip":"203.0.0.0/16"},"for":"1h"}`, "caller", "give one address, a /24 of IPv4 such as 203.0.113.0/24, or a /48 of IPv6 such as 2001:db8:1::/48"},
		{"block", `{"caller":{"ip":"somewhere"},"for":"1h"}`, "caller", "give an account or an IP address"},
		{"block", `{"caller":{"account":"1","credential":"user"},"for":"1h"}`, "caller.credential", `unknown credential \"user\"; use session, bot, bearer or admin_api_key`},
		{"block", `{"caller_hash":"123456789abcdef","for":"1h"}`, "caller_hash", "write 16 hex digits, as in the answer of /v1/top"},
		{"block", `{"caller_hash":"0000000000000000","for":"1h"}`, "caller_hash", "write 16 hex digits, as in the answer of /v1/top"},
		{"block", `{"caller_hash":"+123456789abcdef","for":"1h"}`, "caller_hash", "write 16 hex digits, as in the answer of /v1/top"},
		{"block", `{"caller":{"account":"1"}}`, "for", "missing; say for how long, such as 1h"},
		{"block", `{"caller":{"account":"1"},"for":3600}`, "for", "a string is wanted, not a number"},
		{"block", `{"caller":{"account":"1"},"for":"soon"}`, "for", `\"soon\" is no duration between 1ms and 30d, such as 1h`},
		{"block", `{"caller":{"account":"1"},"for":"-1h"}`, "for", `\"-1h\" is no duration between 1ms and 30d, such as 1h`},
		{"block", `{"caller":{"account":"1"},"for":"30d1ms"}`, "for", `\"30d1ms\" is no duration between 1ms and 30d, such as 1h`},
		{"block", `{"caller":{"account":"1"},"for":"1h","reason":"` + strings.Repeat("x", 129) + `"}`, "reason", "129 bytes, at most 128"},
		{"block", `{"caller":{"account":"1"},"for":"1h","reason":"a\u0000b"}`, "reason", "it contains the character 0"},
		{"block", `{"caller":{"account":"1"},"for":"1h","by":"` + strings.Repeat("x", 65) + `"}`, "by", "65 bytes, at most 64"},
		{"unblock", `{}`, "caller", "give a caller, or caller_hash"},
		{"unblock", `{"caller":{"account":"1"},"for":"1h"}`, "for", "unknown member"},
	} {
		same(t, bad.path+" "+bad.body, post(n, "/v1/"+bad.path, bad.body),
			`400 {"type":"about:blank","title":"Bad Request","status":400,"detail":"`+bad.detail+`","field":"`+bad.field+`"}`)
	}
	same(t, "nobody", n.Send("GET", n.Admin+"/v1/blocks", "").Body, `{"blocks":[]}`+"\n")
	same(t, "the log", strings.Contains(n.Log.String(), "block"), false)
}

func TestRefusesMoreThan4096Blocks(t *testing.T) {
	virtually(t, func(t *testing.T, w *world) {
		n1, n2 := w.Pair(blockable)
		now := w.Clock.Nanoseconds()
		ends := now + int64(time.Hour)
		all := make([]blocks.Entry, blocks.MaxEntries)
		for i := range all {
			all[i] = blocks.Entry{Caller: uint64(i + 1), Change: blocks.Change{At: now, By: 1}, Until: ends, KeepUntil: ends}
		}
		n2.Cluster.QueryAll(t.Context(), "blocks", new(blocks.Set).Encode(all, now)) // as a node sends its blocks
		same(t, "one more", post(n1, "/v1/block", `{"caller":{"account":"1"},"for":"1h"}`),
			`503 {"type":"about:blank","title":"Service Unavailable","status":503,"detail":"4096 callers are blocked already"}`)
	})
}

func TestBlockBeforeReady(t *testing.T) {
	n := start(t, setup{Rules: blockable, NotReady: true})
	same(t, "answer", post(n, "/v1/block", `{"caller":{"account":"1"},"for":"1h"}`),
		`503 {"type":"about:blank","title":"Service Unavailable","status":503,"detail":"this node is not ready to decide"}`)
}
