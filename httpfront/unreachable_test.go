package httpfront

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"weir/policy"
)

// callerAndEmail returns a policy whose POST /mail has buckets for the caller and for the e-mail
// address.
func callerAndEmail(onUnreachable string) string {
	return "version: 1\nglobal: {limit: 50, window: 1s}\non_unreachable: " + onUnreachable + "\n" +
		"buckets:\n  plain: {limit: 2, window: 10s}\n  mail: {limit: 1, window: 1m, keyed_by: email, scope: shared}\n" +
		"routes:\n  GET /plain: [plain]\n  POST /mail: [plain, mail]\n  GET /none: []\n"
}

// account returns an account whose buckets the member owns, both with the credential of a session
// and of a bot.
func (n *node) account(owner string) string {
	n.t.Helper()
	return n.find(func(name string) bool { return n.isAt(owner, name) })
}

func (n *node) isAt(owner, account string) bool {
	n.t.Helper()
	session, bot := policy.CredentialSession, policy.CredentialBot
	return n.owner(policy.Request{Route: "GET /plain", Caller: policy.Caller{Account: account, Credential: &session}}) == owner &&
		n.owner(policy.Request{Route: "GET /plain", Caller: policy.Caller{Account: account, Credential: &bot}}) == owner
}

// email returns an e-mail address whose buckets the member owns.
func (n *node) email(owner string) string {
	n.t.Helper()
	return n.find(func(name string) bool {
		return n.owner(policy.Request{Route: "POST /mail", Email: name + "@example.org", Caller: policy.Caller{Account: "x"}}) == owner
	}) + "@example.org"
}

// owner returns the owner of the request's last bucket.
func (n *node) owner(req policy.Request) string {
	n.t.Helper()
	var plan policy.Plan
	err := n.limiter.Policy().Plan(&plan, n.keys, &req, policy.Arrival{Now: time.Now})
	if err != nil {
		n.t.Fatal(err)
	}
	view := n.cluster.View()
	at, ok := view.Owner(plan.Checks[len(plan.Checks)-1].Partition)
	if !ok {
		n.t.Fatal("the bucket has no owner")
	}
	return view.Members()[at].Name
}

func (n *node) find(fits func(name string) bool) string {
	n.t.Helper()
	for i := range 1000 {
		if name := fmt.Sprintf("a%d", i); fits(name) {
			return name
		}
	}
	n.t.Fatal("no name fits")
	return ""
}

// degraded returns the reasons that were counted, as in "unavailable=1".
func (n *node) degraded() string {
	var out []string
	for line := range strings.Lines(n.send("GET", n.admin+"/metrics", "").Body) {
		var reason string
		var count int
		if _, err := fmt.Sscanf(line, "weir_degraded_total{reason=%q} %d", &reason, &count); err == nil && count > 0 {
			out = append(out, fmt.Sprintf("%s=%d", reason, count))
		}
	}
	return strings.Join(out, " ")
}

func plainOf(account, more string) string {
	return `{"route":"GET /plain","caller":{"account":"` + account + `"` + more + `}}`
}

func mailOf(account, email string) string {
	return `{"route":"POST /mail","email":"` + email + `","caller":{"account":"` + account + `","credential":"bot"}}`
}

func peek(request string) string { return strings.TrimSuffix(request, "}") + `,"action":"peek"}` }

const (
	denied = `{"allowed":false,"reason":"unreachable","status":429,"headers":{"Retry-After":"1","X-RateLimit-Scope":"user"},` +
		`"body":{"code":"RATE_LIMITED","message":"` + english + `","global":false,"retry_after":1},"effects":[],"degraded":true,"buckets":[]}`
	waved = `{"allowed":true,"headers":{},"effects":[],"degraded":true,"buckets":[]}`

	// The results of the first take.
	callerBuckets = `{"bucket":"global","allowed":true,"limit":50,"remaining":49,"retry_after":0,"reset_after":0.02},` +
		`{"bucket":"plain","allowed":true,"limit":2,"remaining":1,"retry_after":0,"reset_after":5}`
	emailBucket = `{"bucket":"mail","allowed":true,"limit":1,"remaining":0,"retry_after":0,"reset_after":60}`
	// The headers for a bot.
	plainHeaders = `"X-RateLimit-Limit":"2","X-RateLimit-Remaining":"1","X-RateLimit-Reset":"1767225605","X-RateLimit-Reset-After":"5","X-RateLimit-Bucket":"a116c9ed46d62077"`
)

func TestDeniesWithoutOwner(t *testing.T) {
	virtually(t, func(t *testing.T, w *world) {
		n := w.widowed(callerAndEmail("deny"))
		near, far := n.account("n1"), n.account("n2")
		for range 3 {
			same(t, "its owner does not answer", n.decide(plainOf(far, "")), denied)
		}
		same(t, "a bot", n.decide(plainOf(far, `,"credential":"bot"`)), denied)
		same(t, "a look", n.decide(peek(plainOf(far, ""))), denied)
		same(t, "in Portuguese", n.decide(strings.TrimSuffix(plainOf(far, ""), "}")+`,"locale":"pt-BR"}`),
			strings.Replace(denied, english, "Você está fazendo isso com muita frequência. Aguarde um momento e tente de novo.", 1))
		same(t, "no bucket is asked", n.decide(`{"route":"GET /none","caller":{"account":"`+far+`"}}`),
			`{"allowed":true,"headers":{},"effects":[],"degraded":false,"buckets":[]}`)
		same(t, "its owner is here", n.decide(plainOf(near, "")),
			`{"allowed":true,"headers":{},"effects":[],"degraded":false,"buckets":[`+callerBuckets+`]}`)
		same(t, "counted", n.degraded(), "unavailable=6")
	})
}

// If only the owner of the e-mail bucket is unreachable, the takes from the caller's buckets stay.
func TestDeniesWithoutOwnerOfEmail(t *testing.T) {
	deniedThen := strings.Replace(denied, `"buckets":[]`, `"buckets":[`+callerBuckets+`]`, 1)
	virtually(t, func(t *testing.T, w *world) {
		n := w.widowed(callerAndEmail("deny"))
		near, nearMail, farMail := n.account("n1"), n.email("n1"), n.email("n2")
		same(t, "the address is far", n.decide(mailOf(near, farMail)), deniedThen)
		same(t, "taken", n.decide(peek(mailOf(near, nearMail))),
			`{"allowed":true,"headers":{`+plainHeaders+`},"effects":[],"degraded":false,"buckets":[`+
				`{"bucket":"global","allowed":true,"limit":50,"remaining":49,"retry_after":0,"reset_after":0.02},`+
				`{"bucket":"plain","allowed":true,"limit":2,"remaining":1,"retry_after":0,"reset_after":5},`+
				`{"bucket":"mail","allowed":true,"limit":1,"remaining":1,"retry_after":0,"reset_after":0}]}`)
		// The refusal of a bucket precedes one for an unreachable owner.
		n.decide(plainOf(near, `,"credential":"bot"`))
		same(t, "refused by plain", n.decide(mailOf(near, farMail)),
			`{"allowed":false,"reason":"bucket","status":429,"headers":{"Retry-After":"5","X-RateLimit-Scope":"user","X-RateLimit-Limit":"2","X-RateLimit-Remaining":"0",`+
				`"X-RateLimit-Reset":"1767225610","X-RateLimit-Reset-After":"10","X-RateLimit-Bucket":"a116c9ed46d62077"},`+
				`"body":{"code":"RATE_LIMITED","message":"`+english+`","global":false,"retry_after":5},"effects":[],"degraded":false,"buckets":[`+
				`{"bucket":"global","allowed":true,"limit":50,"remaining":47,"retry_after":0,"reset_after":0.06},`+
				`{"bucket":"plain","allowed":false,"limit":2,"remaining":0,"retry_after":5,"reset_after":10}]}`)
		same(t, "counted", n.degraded(), "unavailable=1")

		n.limiter.SetPolicy(parsed(t, callerAndEmail("deny")+"ratelimit_headers: draft-10\n"))
		other := n.find(func(name string) bool { return name > near && n.isAt("n1", name) })
		same(t, "with the IETF's headers", n.decide(mailOf(other, farMail)), deniedThen)
	})
	// Without the owner of the caller's buckets, the e-mail bucket is not asked.
	virtually(t, func(t *testing.T, w *world) {
		n := w.widowed(callerAndEmail("deny"))
		near, nearMail := n.account("n1"), n.email("n1")
		same(t, "the caller is far", n.decide(mailOf(n.account("n2"), nearMail)), denied)
		same(t, "not taken", n.decide(mailOf(near, nearMail)),
			`{"allowed":true,"headers":{`+plainHeaders+`},"effects":[],"degraded":false,"buckets":[`+callerBuckets+`,`+emailBucket+`]}`)
		same(t, "counted", n.degraded(), "unavailable=1")
	})
}

func TestAllowsWithoutOwner(t *testing.T) {
	virtually(t, func(t *testing.T, w *world) {
		n := w.widowed(callerAndEmail("allow"))
		near, far, nearMail, farMail := n.account("n1"), n.account("n2"), n.email("n1"), n.email("n2")
		for range 60 { // far beyond every limit
			same(t, "its owner does not answer", n.decide(plainOf(far, "")), waved)
		}
		same(t, "a bot gets no headers about a bucket", n.decide(plainOf(far, `,"credential":"bot"`)), waved)
		same(t, "a look", n.decide(peek(plainOf(far, ""))), waved)
		same(t, "the address is far", n.decide(mailOf(near, farMail)),
			`{"allowed":true,"headers":{`+plainHeaders+`},"effects":[],"degraded":true,"buckets":[`+callerBuckets+`]}`)
		same(t, "the caller is far", n.decide(mailOf(far, nearMail)),
			`{"allowed":true,"headers":{},"effects":[],"degraded":true,"buckets":[{"bucket":"mail","allowed":true,"limit":1,"remaining":0,"retry_after":0,"reset_after":60}]}`)
		same(t, "counted", n.degraded(), "unavailable=64")
	})
}

func TestDecidesLocallyWithoutOwner(t *testing.T) {
	virtually(t, func(t *testing.T, w *world) {
		n := w.widowed(callerAndEmail("local"))
		near, far, nearMail, farMail := n.account("n1"), n.account("n2"), n.email("n1"), n.email("n2")
		same(t, "the first", n.decide(plainOf(far, "")),
			`{"allowed":true,"headers":{},"effects":[],"degraded":true,"buckets":[`+callerBuckets+`]}`)
		n.decide(plainOf(far, ""))
		refused := `{"allowed":false,"reason":"bucket","status":429,"headers":{"Retry-After":"5","X-RateLimit-Scope":"user","X-RateLimit-Limit":"2","X-RateLimit-Remaining":"0",` +
			`"X-RateLimit-Reset":"1767225610","X-RateLimit-Reset-After":"10","X-RateLimit-Bucket":"a116c9ed46d62077"},` +
			`"body":{"code":"RATE_LIMITED","message":"` + english + `","global":false,"retry_after":5},"effects":[],"degraded":true,"buckets":[` +
			`{"bucket":"global","allowed":true,"limit":50,"remaining":47,"retry_after":0,"reset_after":0.06},` +
			`{"bucket":"plain","allowed":false,"limit":2,"remaining":0,"retry_after":5,"reset_after":10}]}`
		same(t, "the third", n.decide(plainOf(far, "")), refused)

		// One result that this node decided alone makes the whole answer degraded.
		const both = `{"allowed":true,"headers":{` + plainHeaders + `},"effects":[],"degraded":true,"buckets":[` + callerBuckets + `,` + emailBucket + `]}`
		same(t, "the address is far", n.decide(mailOf(near, farMail)), both)
		same(t, "the caller is far", n.decide(mailOf(far, nearMail)), both)
		same(t, "both are near, and refused by the address", n.decide(mailOf(near, nearMail)),
			`{"allowed":false,"reason":"bucket","status":429,"headers":{"Retry-After":"60","X-RateLimit-Scope":"shared","X-RateLimit-Limit":"1","X-RateLimit-Remaining":"0",`+
				`"X-RateLimit-Reset":"1767225660","X-RateLimit-Reset-After":"60","X-RateLimit-Bucket":"00d8d3f11739d2f3"},`+
				`"body":{"code":"RATE_LIMITED","message":"`+english+`","global":false,"retry_after":60},"effects":[],"degraded":false,"buckets":[`+
				`{"bucket":"global","allowed":true,"limit":50,"remaining":48,"retry_after":0,"reset_after":0.04},`+
				`{"bucket":"plain","allowed":true,"limit":2,"remaining":0,"retry_after":0,"reset_after":10},`+
				`{"bucket":"mail","allowed":false,"limit":1,"remaining":0,"retry_after":60,"reset_after":60}]}`)
		same(t, "counted", n.degraded(), "unavailable=5")
	})
}

func TestBanHoldsWithoutOwner(t *testing.T) {
	for _, onUnreachable := range []string{"allow", "deny", "local"} {
		virtually(t, func(t *testing.T, w *world) {
			n := w.widowed(callerAndEmail(onUnreachable))
			answer := n.decide(`{"route":"GET /plain","limits":{"plain":0},"caller":{"account":"` + n.account("n2") + `"}}`)
			if !strings.HasPrefix(answer, `{"allowed":false,"reason":"bucket","status":429,"headers":{"Retry-After":"10",`) {
				t.Errorf("%s: %s", onUnreachable, answer)
			}
			n.calls(called{"check", fmt.Sprintf(`{"checks":[{"key":%q,"limit":0,"window":"5s"}]}`, n.key("n2", 0)),
				`{"allowed":false,"reason":"bucket","degraded":true,"checks":[` + oneChecked(false, 0, 0, "5", "5") + `]}`})
		})
	}
}

func TestAdjustmentsWithoutOwnerAreDegradedButNotRefused(t *testing.T) {
	virtually(t, func(t *testing.T, w *world) {
		n := w.widowed(callerAndEmail("deny"))
		for _, action := range []string{"charge", "refund", "reset"} {
			same(t, action, n.decide(`{"route":"GET /plain","action":"`+action+`","caller":{"account":"`+n.account("n2")+`"}}`), waved)
		}
	})
}
