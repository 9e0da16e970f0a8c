package ask

import (
	"testing"
	"time"

	"weir/httpfront/adminapi"
	"weir/limiter/customers"
)

func TestWhyBeginsWithASentenceForTheCustomer(t *testing.T) {
	at := func(clock string) time.Time {
		instant, err := time.ParseInLocation(time.DateTime, "2026-12-24 "+clock, time.Local)
		if err != nil {
			t.Fatal(err)
		}
		return instant
	}
	zone := at("12:00:00").Format("MST")
	ticket := adminapi.CallerBlock{
		Credential: "bot",
		Block:      adminapi.Block{Reason: "ticket 4711", By: "anna", Verified: true, RetryAfter: 3600, EndsAt: at("21:00:00")},
	}
	anonymous := adminapi.CallerBlock{Block: adminapi.Block{RetryAfter: 60, EndsAt: at("21:00:00")}}
	send := customers.Refusal{Reason: "bucket", Bucket: "messages:send", Credential: "bot", Route: "POST /messages", IP: "10.0.3.17", Count: 312, Last: at("19:58:44"), RetryAfter: 12.5}
	global := customers.Refusal{Reason: "global", Bucket: "global", Credential: "bearer", Application: "7", Route: "GET /users", Count: 1, Last: at("19:58:40"), RetryAfter: 0.02}
	earlier := send
	earlier.RetryAfter = 0
	full := customers.Refusal{Reason: "full", Bucket: "global", Credential: "session", Route: "POST /messages", Count: 2, Last: at("19:50:00")}
	for _, tt := range []struct {
		name  string
		found adminapi.Explanation
		want  string
	}{
		{"never refused", adminapi.Explanation{}, `Account 1001 is not limited now, and weir remembers no recent refusal
`},
		{"refused earlier", adminapi.Explanation{Refusals: []customers.Refusal{earlier, full}}, `Account 1001 is not limited now. It was last refused at 19:58:44 ` + zone + ` by bucket messages:send

LAST      TIMES  CREDENTIAL  ADDRESS    BUCKET         ROUTE
19:58:44    312  bot         10.0.3.17  messages:send  POST /messages
19:50:00      2  session     -          (full)         POST /messages
`},
		{"not by a limit", adminapi.Explanation{Refusals: []customers.Refusal{full}, Missing: []string{"weir-2", "weir-3"}}, `Account 1001 is not limited now. It was last refused at 19:50:00 ` + zone + ` because a node had no capacity for another count
No answer from weir-2 and weir-3, so refusals may be missing

LAST      TIMES  CREDENTIAL  ADDRESS  BUCKET  ROUTE
19:50:00      2  session     -        (full)  POST /messages
`},
		{"without an address", adminapi.Explanation{Refusals: []customers.Refusal{{Reason: "no_identity", Credential: "bot", Route: "GET /users", IP: "unix", Count: 3, Last: at("19:50:00")}}}, `Account 1001 was last refused at 19:50:00 ` + zone + ` because the request had no usable address of the client

LAST      TIMES  CREDENTIAL  ADDRESS  BUCKET         ROUTE
19:50:00      3  bot         unix     (no_identity)  GET /users
`},
		{"refused now", adminapi.Explanation{Refusals: []customers.Refusal{send, global, send}}, `Account 1001 is limited now: refused by bucket messages:send, free again in 13s; by the global limit, free again in 1s

LAST      TIMES  CREDENTIAL  ADDRESS    BUCKET         ROUTE
19:58:44    312  bot         10.0.3.17  messages:send  POST /messages
19:58:40      1  bearer 7    -          global         GET /users
19:58:44    312  bot         10.0.3.17  messages:send  POST /messages
`},
		{"blocked", adminapi.Explanation{Blocks: []adminapi.CallerBlock{ticket}, Refusals: []customers.Refusal{send}}, `Account 1001 (bot) is blocked by anna until 21:00:00 ` + zone + `, reason "ticket 4711"
Only a block of an address covers limits inside handlers

BLOCKED  UNTIL         BY    REASON
bot      21:00:00 ` + zone + `  anna  ticket 4711

LAST      TIMES  CREDENTIAL  ADDRESS    BUCKET         ROUTE
19:58:44    312  bot         10.0.3.17  messages:send  POST /messages
`},
		{"blocked without a reason", adminapi.Explanation{Blocks: []adminapi.CallerBlock{anonymous}}, `Account 1001 is blocked until 21:00:00 ` + zone + `
Only a block of an address covers limits inside handlers

BLOCKED  UNTIL         BY  REASON
-        21:00:00 ` + zone + `  -   -
`},
	} {
		found := reasons{Explanation: tt.found}
		found.judge()
		if got := found.describe("Account 1001"); got != tt.want {
			t.Errorf("%s:\n got %s\nwant %s", tt.name, got, tt.want)
		}
	}
}

// judge sets the verdict as a node would.
func (r *reasons) judge() { r.Verdict = customers.Judge(r.hasBlock(), r.standings(), r.Refusals) }
