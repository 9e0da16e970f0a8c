package httpfront

import (
	"fmt"
	"strings"
	"testing"

	"weir/policy"
)

const noRules = "version: 1\n"

// called is a call with the expected answer. An action in place of the path goes to /v1/check.
type called struct{ path, body, want string }

func callsOf(n *node, calls ...called) {
	n.T.Helper()
	for _, c := range calls {
		address := n.API
		switch c.path {
		case "inspect":
			address = n.Admin
		case "peek", "charge", "refund", "reset":
			c.path, c.body = "check", `{"action":"`+c.path+`",`+c.body[1:]
		}
		r := n.SendAs("POST", address+"/v1/"+c.path, c.body, "Content-Type", "application/json")
		same(n.T, c.path+" "+c.body, strings.TrimSpace(r.Body), c.want)
	}
}

// checked returns the answer to a call about generic limits. If it is refused, a bucket refuses.
func checked(allowed bool, checks ...string) string {
	reason := ""
	if !allowed {
		reason = `"reason":"bucket",`
	}
	return fmt.Sprintf(`{"allowed":%t,%s"degraded":false,"checks":[%s]}`, allowed, reason, strings.Join(checks, ","))
}

// oneChecked returns one element of it.
func oneChecked(allowed bool, limit, remaining int64, retry, reset string) string {
	return fmt.Sprintf(`{"allowed":%t,"limit":%d,"remaining":%d,"retry_after":%s,"reset_after":%s,"never":false}`, allowed, limit, remaining, retry, reset)
}

func TestCheck(t *testing.T) {
	n := start(t, setup{Rules: noRules})
	const never = `{"allowed":false,"limit":10,"remaining":%d,"retry_after":0,"reset_after":%s,"never":true}`
	callsOf(n,
		called{"check", `{"checks":[{"key":"tenant:42","limit":100,"window":"10s","cost":1}],"mode":"all"}`, checked(true, oneChecked(true, 100, 99, "0", "0.1"))},
		called{"check", `{"checks":[{"key":"tenant:42","limit":100,"window":"10000ms"}]}`, checked(true, oneChecked(true, 100, 98, "0", "0.2"))},
		// A cost of 0 takes nothing, and is never refused.
		called{"check", `{"checks":[{"key":"tenant:42","limit":100,"window":"10s","cost":98}]}`, checked(true, oneChecked(true, 100, 0, "0", "10"))},
		called{"check", `{"checks":[{"key":"tenant:42","limit":100,"window":"10s","cost":0}]}`, checked(true, oneChecked(true, 100, 0, "0", "10"))},
		called{"check", `{"checks":[{"key":"tenant:42","limit":100,"window":"10s","cost":5}]}`, checked(false, oneChecked(false, 100, 0, "0.5", "10"))},
		// Another window or group means another bucket.
		called{"check", `{"checks":[{"key":"tenant:42","limit":100,"window":"1m"}]}`, checked(true, oneChecked(true, 100, 99, "0", "0.6"))},
		called{"check", `{"checks":[{"key":"tenant:42","limit":100,"window":"10s","group":"g"}]}`, checked(true, oneChecked(true, 100, 99, "0", "0.1"))},
		// Another limit does not: the used share stays.
		called{"check", `{"checks":[{"key":"tenant:42","limit":10,"window":"10s"}]}`, checked(false, oneChecked(false, 10, 0, "1", "10"))},
		// A cost above the limit never passes.
		called{"check", `{"checks":[{"key":"k","limit":10,"window":"10s","cost":4}]}`, checked(true, oneChecked(true, 10, 6, "0", "4"))},
		called{"check", `{"checks":[{"key":"k","limit":10,"window":"10s","cost":11}]}`, checked(false, fmt.Sprintf(never, 6, "4"))},
		called{"check", `{"checks":[{"key":"k","limit":10,"window":"10s","cost":10000000000}]}`, checked(false, fmt.Sprintf(never, 6, "4"))},
		called{"check", `{"checks":[{"key":"k","limit":10,"window":"10s","cost":4611686018427387904}]}`, checked(false, fmt.Sprintf(never, 6, "4"))},
		called{"check", `{"checks":[{"key":"k","limit":10,"window":"10s","cost":9223372036854775807}],"mode":"each"}`, checked(false, fmt.Sprintf(never, 6, "4"))},
		called{"check", `{"checks":[` + strings.Repeat(`{"key":"k","limit":10,"window":"10s","cost":9223372036854775807},`, 2) + `{"key":"k","limit":10,"window":"10s"}]}`,
			checked(false, fmt.Sprintf(never, 6, "4"), fmt.Sprintf(never, 6, "4"), fmt.Sprintf(never, 6, "4"))},
		called{"check", `{"checks":[{"key":"k","limit":10,"window":"10s","cost":6}]}`, checked(true, oneChecked(true, 10, 0, "0", "10"))},
		// The largest values.
		called{"check", `{"checks":[{"key":"big","limit":1000000000,"window":"366d","cost":999999999}]}`, checked(true, oneChecked(true, 1_000_000_000, 1, "0", "31622399.969"))},
	)
}

// A call with checks on several nodes takes all or none. A refusal shows what each check would
// get alone.
func TestCheckAll(t *testing.T) {
	for _, group := range []string{``, `,"group":"g"`} {
		n := start(t, setup{Rules: noRules})
		call := func(costs ...int) string {
			var checks []string
			for i, cost := range costs {
				checks = append(checks, fmt.Sprintf(`{"key":"k%d","limit":10,"window":"10s","cost":%d%s}`, i%3, cost, group))
			}
			return `{"checks":[` + strings.Join(checks, ",") + `]}`
		}
		left := func(allowed bool, left int64, retry string) string {
			return oneChecked(allowed, 10, left, retry, fmt.Sprint(10-left))
		}
		callsOf(n,
			called{"check", call(1, 2, 9), checked(true, left(true, 9, "0"), left(true, 8, "0"), left(true, 1, "0"))},
			called{"check", call(9, 9, 1), checked(false, left(true, 9, "0"), left(false, 8, "1"), left(true, 1, "0"))},
			called{"check", call(10, 8, 2), checked(false, left(false, 9, "1"), left(true, 8, "0"), left(false, 1, "1"))},
			called{"check", call(0, 0, 0), checked(true, left(true, 9, "0"), left(true, 8, "0"), left(true, 1, "0"))},
			// The same bucket twice adds up.
			called{"check", call(5, 1, 0, 5), checked(false, left(false, 9, "1"), left(true, 8, "0"), left(true, 1, "0"), left(false, 9, "1"))},
			called{"check", call(5, 1, 0, 4), checked(true, left(true, 0, "0"), left(true, 7, "0"), left(true, 1, "0"), left(true, 0, "0"))},
		)
		same(t, "metrics", n.Scrape("weir_checks_total", "weir_undone"), `weir_checks_total{outcome="allowed"} 10
weir_checks_total{outcome="refused"} 5
weir_undone_checks_total 0
`)
	}
}

// Each check is decided on its own, in order.
func TestCheckEach(t *testing.T) {
	n := start(t, setup{Rules: noRules})
	callsOf(n,
		called{"check", `{"mode":"each","checks":[{"key":"a","limit":2,"window":"2s"},{"key":"b","limit":1,"window":"1s"},{"key":"a","limit":2,"window":"2s"},{"key":"a","limit":2,"window":"2s"},{"key":"b","limit":1,"window":"1s","cost":0}]}`,
			checked(false, oneChecked(true, 2, 1, "0", "1"), oneChecked(true, 1, 0, "0", "1"), oneChecked(true, 2, 0, "0", "2"), oneChecked(false, 2, 0, "1", "2"), oneChecked(true, 1, 0, "0", "1"))},
	)
}

func TestInspectChecks(t *testing.T) {
	n := start(t, setup{Rules: noRules})
	place := func(key, group string) string {
		check, err := n.Keys.Check(&policy.Limit{Key: key, Group: group, Limit: 5, Window: "5s"})
		if err != nil {
			t.Fatal(err)
		}
		return fmt.Sprintf(`{"bucket":%q,"partition":%d,"owner":"n1","backup":""}`, key, check.Partition)
	}
	const body = `{"checks":[{"key":"a","limit":5,"window":"5s","cost":6},{"key":"b","limit":5,"window":"5s","group":"g"}]}`
	want := fmt.Sprintf(`{"decision":%s,"keys":[%s,%s]}`,
		checked(false, `{"allowed":false,"limit":5,"remaining":5,"retry_after":0,"reset_after":0,"never":true}`, oneChecked(true, 5, 5, "0", "0")),
		place("a", ""), place("b", "g"))
	callsOf(n, called{"inspect", body, want}, called{"inspect", body, want})
}

func TestRefundAndReset(t *testing.T) {
	n := start(t, setup{Rules: noRules})
	const k = `{"key":"k","limit":5,"window":"5s"`
	callsOf(n,
		called{"check", `{"checks":[` + k + `}]}`, checked(true, oneChecked(true, 5, 4, "0", "1"))},
		// A bucket cannot become more than empty.
		called{"refund", `{"checks":[` + k + `,"cost":5}]}`, checked(true, oneChecked(true, 5, 5, "0", "0"))},
		called{"check", `{"checks":[` + k + `,"cost":5}]}`, checked(true, oneChecked(true, 5, 0, "0", "5"))},
		called{"refund", `{"checks":[` + k + `},` + k + `}],"mode":"each"}`, checked(true, oneChecked(true, 5, 1, "0", "4"), oneChecked(true, 5, 2, "0", "3"))},
		called{"refund", `{"checks":[` + k + `,"cost":0}]}`, checked(true, oneChecked(true, 5, 2, "0", "3"))},
		called{"refund", `{"checks":[` + k + `,"cost":9223372036854775807}]}`, checked(true, oneChecked(true, 5, 5, "0", "0"))},
		called{"check", `{"checks":[` + k + `,"cost":5},` + k + `,"cost":5,"group":"g"}]}`, checked(true, oneChecked(true, 5, 0, "0", "5"), oneChecked(true, 5, 0, "0", "5"))},
		called{"reset", `{"checks":[` + k + `},{"key":"unknown","limit":1,"window":"1h"}]}`, checked(true, oneChecked(true, 5, 5, "0", "0"), oneChecked(true, 1, 1, "0", "0"))},
		called{"check", `{"checks":[` + k + `,"cost":0},` + k + `,"cost":0,"group":"g"}]}`, checked(true, oneChecked(true, 5, 5, "0", "0"), oneChecked(true, 5, 0, "0", "5"))},
		called{"reset", `{"checks":[` + k + `,"cost":0,"group":"g"}]}`, checked(true, oneChecked(true, 5, 5, "0", "0"))},
		called{"check", `{"checks":[` + k + `,"cost":0,"group":"g"}]}`, checked(true, oneChecked(true, 5, 5, "0", "0"))},
	)
	// The limit does not matter.
	for _, limit := range []int64{1, 7, 1000} {
		body := fmt.Sprintf(`{"checks":[{"key":"r","limit":%d,"window":"1h","cost":%d}]}`, limit, limit)
		callsOf(n,
			called{"check", body, checked(true, oneChecked(true, limit, 0, "0", "3600"))},
			called{"reset", `{"checks":[{"key":"r","limit":3,"window":"1h"}]}`, checked(true, oneChecked(true, 3, 3, "0", "0"))},
		)
	}
}

// A problem names the wrong member, and a bad call takes nothing.
func TestRefusesBadChecks(t *testing.T) {
	n := start(t, setup{Rules: noRules})
	const good = `{"key":"k","limit":5,"window":"5s"}`
	problem := func(status int, title, detail, field string) string {
		if field != "" {
			field = `,"field":"` + field + `"`
		}
		return fmt.Sprintf(`{"type":"about:blank","title":%q,"status":%d,"detail":%q%s}`, title, status, detail, field)
	}
	for _, c := range []struct{ check, field, detail string }{
		{`{"key":"","limit":5,"window":"5s"}`, "key", "missing; it is a text of 1 to 256 bytes"},
		{`{"limit":5,"window":"5s"}`, "key", "missing; it is a text of 1 to 256 bytes"},
		{`{"key":"` + strings.Repeat("x", 257) + `","limit":5,"window":"5s"}`, "key", "257 bytes, at most 256"},
		{`{"key":"k","group":"` + strings.Repeat("x", 257) + `","limit":5,"window":"5s"}`, "group", "257 bytes, at most 256"},
		{`{"key":"k","limit":5,"window":"5s","cost":-5}`, "cost", "-5 is below 0"},
		{`{"key":"k","limit":5,"window":"5s","cost":1.5}`, "cost", "an integer is wanted, not 1.5"},
		{`{"key":"k","limit":5,"window":"5s","cost":9223372036854775808}`, "cost", "an integer is wanted, not 9223372036854775808"},
		{`{"key":"k","limit":5,"window":"5s","cost":"1"}`, "cost", "an integer is wanted, not a string"},
		{`{"key":"k","limit":5.5,"window":"5s"}`, "limit", "an integer is wanted, not 5.5"},
		{`{"key":"k","window":"5s"}`, "limit", "missing; it is a number from 0 to 1000000000"},
		{`{"key":"k","limit":null,"window":"5s"}`, "limit", "missing; it is a number from 0 to 1000000000"},
		{`{"key":"k","limit":-1,"window":"5s"}`, "limit", "-1 is not between 0 and 1000000000"},
		{`{"key":"k","limit":30000000000,"window":"366d"}`, "limit", "30000000000 is not between 0 and 1000000000"},
		{`{"key":"k","limit":1001,"window":"1ms"}`, "limit", "1001 in 1ms is more than one each microsecond"},
		{`{"key":"k","limit":5}`, "window", `"" is no duration between 1ms and 366d, such as 10s`},
		{`{"key":"k","limit":5,"window":"-1s"}`, "window", `"-1s" is no duration between 1ms and 366d, such as 10s`},
		{`{"key":"k","limit":5,"window":"367d"}`, "window", `"367d" is no duration between 1ms and 366d, such as 10s`},
		{`{"key":"k","limit":5,"window":"999us"}`, "window", `"999us" is no duration between 1ms and 366d, such as 10s`},
		{`{"key":"k","limit":5,"window":5}`, "window", "a string is wanted, not a number"},
		{`{"key":"k","limit":5,"window":"5s","costs":1}`, "costs", "unknown member"},
		{`{"key":"k","limit":5,"window":"5s","limit":5}`, "limit", "the member is given twice"},
		{`{"key":"k","limit":6,"window":"5s"}`, "limit", "the same key has the limit 5 in this call"},
	} {
		for _, path := range []string{"check", "charge", "refund", "reset", "inspect"} {
			if c.check == `{"key":"k","limit":5}` && path != "check" && path != "charge" {
				continue // it means the key's fixed count
			}
			for _, mode := range []string{"all", "each"} {
				callsOf(n, called{path, `{"mode":"` + mode + `","checks":[` + good + `,` + c.check + `]}`, problem(400, "Bad Request", c.detail, "checks[1]."+c.field)})
			}
		}
	}
	const none, many = "missing; 1 to 1000 are wanted", "more than 1000 in one call"
	callsOf(n,
		called{"check", `{}`, problem(400, "Bad Request", none, "checks")},
		called{"check", `{"checks":[]}`, problem(400, "Bad Request", none, "checks")},
		called{"check", `{"checks":null}`, problem(400, "Bad Request", none, "checks")},
		called{"check", `{"checks":{}}`, problem(400, "Bad Request", "an array is wanted, not an object", "checks")},
		called{"check", `{"checks":` + elements(1001, good) + `}`, problem(413, "Request Entity Too Large", many, "checks")},
		called{"check", `{"checks":[` + good + `],"mode":"some"}`, problem(400, "Bad Request", `"some" is neither all nor each`, "mode")},
		called{"check", `{"checks":[` + good + `],"more":1}`, problem(400, "Bad Request", "unknown member", "more")},
		called{"check", `[]`, problem(400, "Bad Request", "an empty array asks nothing", "")},
		called{"check", `{"action":"Take","checks":[` + good + `]}`, problem(400, "Bad Request", `unknown action "Take"; use one of take, peek, charge, refund, reset, release, renew`, "action")},
		called{"check", `{"checks":[` + good + `]}`, checked(true, oneChecked(true, 5, 4, "0", "1"))},
		called{"check", `{"checks":` + elements(1000, `{"key":"many","limit":1000,"window":"1000s"}`) + `}`,
			checked(true, strings.Split(strings.TrimSuffix(strings.Repeat(oneChecked(true, 1000, 0, "0", "1000")+" ", 1000), " "), " ")...)},
	)
}

// A call that needs two buckets does not use up the capacity for one.
func TestChecksWithoutCapacity(t *testing.T) {
	for _, group := range []string{``, `,"group":"g"`} {
		n := start(t, smallRoom("refuse", 4)) // half of it for callers without an account
		check := func(key string, cost int) string {
			return fmt.Sprintf(`{"key":"%s","limit":5,"window":"5s","cost":%d%s}`, key, cost, group)
		}
		callsOf(n, called{"check", `{"checks":[` + check("a", 1) + `]}`, checked(true, oneChecked(true, 5, 4, "0", "1"))})
		r := n.Send("POST", n.API+"/v1/check", `{"checks":[`+check("b", 1)+`,`+check("c", 1)+`]}`)
		for _, part := range []string{`{"allowed":false,"reason":"full","degraded":true,`, oneChecked(false, 5, 0, "1", "1"), oneChecked(true, 5, 5, "0", "0")} {
			if !strings.Contains(r.Body, part) {
				t.Errorf("group %q: %s lacks %s", group, r.Body, part)
			}
		}
		untouched := oneChecked(true, 5, 5, "0", "0")
		callsOf(n, called{"check", `{"checks":[` + check("b", 0) + `,` + check("c", 0) + `]}`, checked(true, untouched, untouched)})
	}
}

func TestChargeWithoutCapacityIsDegraded(t *testing.T) {
	n := start(t, smallRoom("refuse", 2))
	charged := checked(true, oneChecked(true, 5, 0, "3", `7,"debt":2`))
	callsOf(n,
		called{"charge", `{"checks":[{"key":"a","limit":5,"window":"5s","cost":7}]}`, charged},
		called{"charge", `{"checks":[{"key":"b","limit":5,"window":"5s","cost":7}]}`, strings.Replace(charged, `"degraded":false`, `"degraded":true`, 1)},
		called{"charge", `{"checks":[{"key":"b","limit":5,"window":"5s","cost":0}]}`, `{"allowed":true,"degraded":true,"checks":[` + oneChecked(true, 5, 5, "0", "0") + `]}`},
		called{"peek", `{"checks":[{"key":"b","limit":5,"window":"5s","cost":0}]}`, checked(true, oneChecked(true, 5, 5, "0", "0"))},
	)
}
