package httpfront

import (
	"fmt"
	"strings"
	"testing"

	"weir/policy"
)

// emailOwnedBy returns an e-mail address whose buckets the member owns.
func emailOwnedBy(n *node, owner string) string {
	n.T.Helper()
	return n.Find(func(name string) bool {
		return n.Owner(policy.Request{Route: "POST /mail", Email: name + "@example.org", Caller: policy.Caller{Account: "x"}}) == owner
	}) + "@example.org"
}

// degradedAt returns the reasons that were counted, as in "unavailable=1".
func degradedAt(n *node) string {
	var out []string
	for line := range strings.Lines(n.Send("GET", n.Admin+"/metrics", "").Body) {
		var reason string
		var count int
		if _, err := fmt.Sscanf(line, "weir_degraded_total{reason=%q} %d", &reason, &count); err == nil && count > 0 {
			out = append(out, fmt.Sprintf("%s=%d", reason, count))
		}
	}
	return strings.Join(out, " ")
}

func mailOf(account, email string) string {
	return `{"route":"POST /mail","email":"` + email + `","caller":{"account":"` + account + `","credential":"bot"}}`
}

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
		n := w.Widowed(callerAndEmail("deny"))
		near, far := n.Account("n1"), n.Account("n2")
		for range 3 {
			same(t, "its owner does not answer", n.Decide(plainOf(far, "")), denied)
		}
		same(t, "a bot", n.Decide(plainOf(far, `,"credential":"bot"`)), denied)
		same(t, "a look", n.Decide(peek(plainOf(far, ""))), denied)
		same(t, "in Portuguese", n.Decide(strings.TrimSuffix(plainOf(far, ""), "}")+`,"locale":"pt-BR"}`),
			strings.Replace(denied, english, "Você está fazendo isso com muita frequência. Aguarde um momento e tente de novo.", 1))
		same(t, "no bucket is asked", n.Decide(`{"route":"GET /none","caller":{"account":"`+far+`"}}`),
			`{"allowed":true,"headers":{},"effects":[],"degraded":false,"buckets":[]}`)
		same(t, "its owner is here", n.Decide(plainOf(near, "")),
			`{"allowed":true,"headers":{},"effects":[],"degraded":false,"buckets":[`+callerBuckets+`]}`)
		same(t, "counted", degradedAt(n), "unavailable=6")
	})
}

// If only the owner of the e-mail bucket is unreachable, the takes from the caller's buckets stay.
func TestDeniesWithoutOwnerOfEmail(t *testing.T) {
	deniedThen := strings.Replace(denied, `"buckets":[]`, `"buckets":[`+callerBuckets+`]`, 1)
	virtually(t, func(t *testing.T, w *world) {
		n := w.Widowed(callerAndEmail("deny"))
		near, nearMail, farMail := n.Account("n1"), emailOwnedBy(n, "n1"), emailOwnedBy(n, "n2")
		same(t, "the address is far", n.Decide(mailOf(near, farMail)), deniedThen)
		same(t, "taken", n.Decide(peek(mailOf(near, nearMail))),
			`{"allowed":true,"headers":{`+plainHeaders+`},"effects":[],"degraded":false,"buckets":[`+
				`{"bucket":"global","allowed":true,"limit":50,"remaining":49,"retry_after":0,"reset_after":0.02},`+
				`{"bucket":"plain","allowed":true,"limit":2,"remaining":1,"retry_after":0,"reset_after":5},`+
				`{"bucket":"mail","allowed":true,"limit":1,"remaining":1,"retry_after":0,"reset_after":0}]}`)
		// The refusal of a bucket precedes one for an unreachable owner.
		n.Decide(plainOf(near, `,"credential":"bot"`))
		same(t, "refused by plain", n.Decide(mailOf(near, farMail)),
			`{"allowed":false,"reason":"bucket","status":429,"headers":{"Retry-After":"5","X-RateLimit-Scope":"user","X-RateLimit-Limit":"2","X-RateLimit-Remaining":"0",`+
				`"X-RateLimit-Reset":"1767225610","X-RateLimit-Reset-After":"10","X-RateLimit-Bucket":"a116c9ed46d62077"},`+
				`"body":{"code":"RATE_LIMITED","message":"`+english+`","global":false,"retry_after":5},"effects":[],"degraded":false,"buckets":[`+
				`{"bucket":"global","allowed":true,"limit":50,"remaining":47,"retry_after":0,"reset_after":0.06},`+
				`{"bucket":"plain","allowed":false,"limit":2,"remaining":0,"retry_after":5,"reset_after":10}]}`)
		same(t, "counted", degradedAt(n), "unavailable=1")

		n.Limiter.SetPolicy(parsed(t, callerAndEmail("deny")+"ratelimit_headers: draft-10\n"))
		other := n.Find(func(name string) bool { return name > near && n.IsAt("n1", name) })
		same(t, "with the IETF's headers", n.Decide(mailOf(other, farMail)), deniedThen)
	})
	// Without the owner of the caller's buckets, the e-mail bucket is not asked.
	virtually(t, func(t *testing.T, w *world) {
		n := w.Widowed(callerAndEmail("deny"))
		near, nearMail := n.Account("n1"), emailOwnedBy(n, "n1")
		same(t, "the caller is far", n.Decide(mailOf(n.Account("n2"), nearMail)), denied)
		same(t, "not taken", n.Decide(mailOf(near, nearMail)),
			`{"allowed":true,"headers":{`+plainHeaders+`},"effects":[],"degraded":false,"buckets":[`+callerBuckets+`,`+emailBucket+`]}`)
		same(t, "counted", degradedAt(n), "unavailable=1")
	})
}

func TestAllowsWithoutOwner(t *testing.T) {
	virtually(t, func(t *testing.T, w *world) {
		n := w.Widowed(callerAndEmail("allow"))
		near, far, nearMail, farMail := n.Account("n1"), n.Account("n2"), emailOwnedBy(n, "n1"), emailOwnedBy(n, "n2")
		for range 60 { // far beyond every limit
			same(t, "its owner does not answer", n.Decide(plainOf(far, "")), waved)
		}
		same(t, "a bot gets no headers about a bucket", n.Decide(plainOf(far, `,"credential":"bot"`)), waved)
		same(t, "a look", n.Decide(peek(plainOf(far, ""))), waved)
		same(t, "the address is far", n.Decide(mailOf(near, farMail)),
			`{"allowed":true,"headers":{`+plainHeaders+`},"effects":[],"degraded":true,"buckets":[`+callerBuckets+`]}`)
		same(t, "the caller is far", n.Decide(mailOf(far, nearMail)),
			`{"allowed":true,"headers":{},"effects":[],"degraded":true,"buckets":[{"bucket":"mail","allowed":true,"limit":1,"remaining":0,"retry_after":0,"reset_after":60}]}`)
		same(t, "counted", degradedAt(n), "unavailable=64")
	})
}

func TestDecidesLocallyWithoutOwner(t *testing.T) {
	virtually(t, func(t *testing.T, w *world) {
		n := w.Widowed(callerAndEmail("local"))
		near, far, nearMail, farMail := n.Account("n1"), n.Account("n2"), emailOwnedBy(n, "n1"), emailOwnedBy(n, "n2")
		same(t, "the first", n.Decide(plainOf(far, "")),
			`{"allowed":true,"headers":{},"effects":[],"degraded":true,"buckets":[`+callerBuckets+`]}`)
		n.Decide(plainOf(far, ""))
		refused := `{"allowed":false,"reason":"bucket","status":429,"headers":{"Retry-After":"5","X-RateLimit-Scope":"user","X-RateLimit-Limit":"2","X-RateLimit-Remaining":"0",` +
			`"X-RateLimit-Reset":"1767225610","X-RateLimit-Reset-After":"10","X-RateLimit-Bucket":"a116c9ed46d62077"},` +
			`"body":{"code":"RATE_LIMITED","message":"` + english + `","global":false,"retry_after":5},"effects":[],"degraded":true,"buckets":[` +
			`{"bucket":"global","allowed":true,"limit":50,"remaining":47,"retry_after":0,"reset_after":0.06},` +
			`{"bucket":"plain","allowed":false,"limit":2,"remaining":0,"retry_after":5,"reset_after":10}]}`
		same(t, "the third", n.Decide(plainOf(far, "")), refused)

		// One result that this node decided alone makes the whole answer degraded.
		const both = `{"allowed":true,"headers":{` + plainHeaders + `},"effects":[],"degraded":true,"buckets":[` + callerBuckets + `,` + emailBucket + `]}`
		same(t, "the address is far", n.Decide(mailOf(near, farMail)), both)
		same(t, "the caller is far", n.Decide(mailOf(far, nearMail)), both)
		same(t, "both are near, and refused by the address", n.Decide(mailOf(near, nearMail)),
			`{"allowed":false,"reason":"bucket","status":429,"headers":{"Retry-After":"60","X-RateLimit-Scope":"shared","X-RateLimit-Limit":"1","X-RateLimit-Remaining":"0",`+
				`"X-RateLimit-Reset":"1767225660","X-RateLimit-Reset-After":"60","X-RateLimit-Bucket":"00d8d3f11739d2f3"},`+
				`"body":{"code":"RATE_LIMITED","message":"`+english+`","global":false,"retry_after":60},"effects":[],"degraded":false,"buckets":[`+
				`{"bucket":"global","allowed":true,"limit":50,"remaining":48,"retry_after":0,"reset_after":0.04},`+
				`{"bucket":"plain","allowed":true,"limit":2,"remaining":0,"retry_after":0,"reset_after":10},`+
				`{"bucket":"mail","allowed":false,"limit":1,"remaining":0,"retry_after":60,"reset_after":60}]}`)
		same(t, "counted", degradedAt(n), "unavailable=5")
	})
}

func TestBanHoldsWithoutOwner(t *testing.T) {
	for _, onUnreachable := range []string{"allow", "deny", "local"} {
		virtually(t, func(t *testing.T, w *world) {
			n := w.Widowed(callerAndEmail(onUnreachable))
			answer := n.Decide(`{"route":"GET /plain","limits":{"plain":0},"caller":{"account":"` + n.Account("n2") + `"}}`)
			if !strings.HasPrefix(answer, `{"allowed":false,"reason":"bucket","status":429,"headers":{"Retry-After":"10",`) {
				t.Errorf("%s: %s", onUnreachable, answer)
			}
			callsOf(n, called{"check", fmt.Sprintf(`{"checks":[{"key":%q,"limit":0,"window":"5s"}]}`, keyOwnedBy(n, "n2", 0)),
				`{"allowed":false,"reason":"bucket","degraded":true,"checks":[` + oneChecked(false, 0, 0, "5", "5") + `]}`})
		})
	}
}

func TestAdjustmentsWithoutOwnerAreDegradedButNotRefused(t *testing.T) {
	virtually(t, func(t *testing.T, w *world) {
		n := w.Widowed(callerAndEmail("deny"))
		for _, action := range []string{"charge", "refund", "reset"} {
			same(t, action, n.Decide(`{"route":"GET /plain","action":"`+action+`","caller":{"account":"`+n.Account("n2")+`"}}`), waved)
		}
	})
}
