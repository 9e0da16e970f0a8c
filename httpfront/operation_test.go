package httpfront

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"weir/httpfront/internal/server"
	"weir/policy"
	"weir/policy/file"
)

// loginRules has an operation with two rules, whose buckets may be on different nodes.
func loginRules(onUnreachable string) string {
	return "version: 1\non_unreachable: " + onUnreachable + "\nallowances:\n" +
		"  login:\n    mail: {kind: bucket, key: email, limit: 2, window: 10s}\n    account: {kind: cooldown, key: account, window: 1m, cleared_by_succeed: true}\n" +
		"  twice:\n    first: {kind: bucket, key: account, limit: 2, window: 10s}\n    second: {kind: bucket, key: [account, channel], limit: 1, window: 10s}\n" +
		"    failures: {kind: lockout, key: [account, code], optional: true, limit: 1, window: 10s, shape: 400_root, code: NO,\n" +
		"               cleared_by_succeed: false}\n"
}

func operationAt(n *node, operation, body string) string {
	n.T.Helper()
	r := n.Send("POST", n.API+"/v1/allowances/"+operation, body)
	if r.Status != http.StatusOK {
		n.T.Fatalf("%s: HTTP %d: %s", body, r.Status, r.Body)
	}
	return r.Body
}

// partAt returns a value for which the member owns the rule's bucket.
func partAt(n *node, owner, rule string) string {
	n.T.Helper()
	o, _ := n.Limiter.Policy().Operation("login")
	return n.Find(func(name string) bool {
		plan, err := n.Limiter.Policy().PlanOperation(n.Keys, o, &policy.OperationRequest{Subject: policy.Subject{Email: name, Account: name}})
		if err != nil {
			n.T.Fatal(err)
		}
		for _, c := range plan.Checks {
			if at, ok := n.Cluster.View().Owner(c.Check.Partition); ok && c.Rule.Name == rule {
				return n.Cluster.View().Members()[at].Name == owner
			}
		}
		return false
	})
}

func loginOf(action, mail, account string) string {
	return `{"action":"` + action + `","subject":{"email":"` + mail + `","account":"` + account + `"}}`
}

const (
	mailTaken    = `{"bucket":"login/mail","allowed":true,"limit":2,"remaining":1,"retry_after":0,"reset_after":5}`
	accountTaken = `{"bucket":"login/account","allowed":true,"limit":1,"remaining":0,"retry_after":0,"reset_after":60}`
	mailFresh    = `{"bucket":"login/mail","allowed":true,"limit":2,"remaining":2,"retry_after":0,"reset_after":0}`
	fine         = `{"allowed":true,"headers":{},"effects":[],"degraded":false,"buckets":[`
	doubtful     = `{"allowed":true,"headers":{},"effects":[],"degraded":true,"buckets":[`
)

// One of two owners is unreachable. A refused operation takes nothing from the other one.
func TestOperationWithOneOwnerLost(t *testing.T) {
	for _, c := range []struct{ policy, mailFar, accountFar, nearAfterMailFar, nearAfterAccountFar string }{
		{"deny", denied, strings.Replace(denied, `"buckets":[]`, `"buckets":[`+mailFresh+`]`, 1),
			"mail=2 account=1", "mail=2 account=1"},
		{"allow", doubtful + accountTaken + "]}", doubtful + mailTaken + "]}",
			"mail=2 account=0", "mail=1 account=1"},
		{"local", doubtful + mailTaken + "," + accountTaken + "]}", doubtful + mailTaken + "," + accountTaken + "]}",
			"mail=2 account=0", "mail=1 account=1"},
	} {
		virtually(t, func(t *testing.T, w *world) {
			n := w.Widowed(loginRules(c.policy))
			nearMail, farMail := partAt(n, "n1", "mail"), partAt(n, "n2", "mail")
			nearAccount, farAccount := partAt(n, "n1", "account"), partAt(n, "n2", "account")
			near := func(want string) {
				t.Helper()
				var a struct{ Buckets []struct{ Remaining int } }
				if err := json.Unmarshal([]byte(operationAt(n, "login", loginOf("peek", nearMail, nearAccount))), &a); err != nil {
					t.Fatal(err)
				}
				same(t, c.policy+": near", fmt.Sprintf("mail=%d account=%d", a.Buckets[0].Remaining, a.Buckets[1].Remaining), want)
				operationAt(n, "login", loginOf("reset", nearMail, nearAccount))
			}
			same(t, c.policy+": the address is far", operationAt(n, "login", loginOf("take", farMail, nearAccount)), c.mailFar)
			near(c.nearAfterMailFar)
			same(t, c.policy+": the account is far", operationAt(n, "login", loginOf("take", nearMail, farAccount)), c.accountFar)
			near(c.nearAfterAccountFar)
			// Other actions are not refused, but degraded: their effect may be lost.
			if answer := operationAt(n, "login", loginOf("succeed", "", farAccount)); !strings.HasPrefix(answer, `{"allowed":true,"headers":{},"effects":[],"degraded":true,`) {
				t.Errorf("%s: succeed: %s", c.policy, answer)
			}
		})
	}
}

// An operation that starts the cooldown of another one does so only if it is accepted, and is
// refused if the policy denies what no node can record.
func TestOperationStartsCooldown(t *testing.T) {
	rules := "version: 1\non_unreachable: deny\nallowances:\n" +
		"  login:\n    account: {kind: \"cooldown_start:wait\", key: account, window: 1m}\n    mail: {kind: bucket, key: email, limit: 1, window: 10s}\n" +
		"  again:\n    account: {kind: \"cooldown:wait\", key: account, window: 1m}\n"
	virtually(t, func(t *testing.T, w *world) {
		n := w.Widowed(rules)
		mail, near, far := partAt(n, "n1", "mail"), partAt(n, "n1", "account"), partAt(n, "n2", "account")
		fresh := strings.Replace(accountTaken, `"remaining":0,"retry_after":0,"reset_after":60`, `"remaining":1,"retry_after":0,"reset_after":0`, 1)
		spent := `{"bucket":"login/mail","allowed":false,"limit":1,"remaining":0,"retry_after":10,"reset_after":10}`
		same(t, "the account is far", operationAt(n, "login", loginOf("take", mail, far)),
			denied)
		same(t, "accepted", operationAt(n, "login", loginOf("take", mail, near)),
			fine+accountTaken+`,{"bucket":"login/mail","allowed":true,"limit":1,"remaining":0,"retry_after":0,"reset_after":10}]}`)
		operationAt(n, "login", loginOf("reset", "x", near))
		if answer := operationAt(n, "login", loginOf("take", mail, near)); !strings.HasSuffix(answer, `"buckets":[`+fresh+`,`+spent+`]}`) {
			t.Errorf("refused: got %s", answer)
		}
		same(t, "not started", operationAt(n, "again", loginOf("take", "", near)), fine+strings.Replace(accountTaken, "login", "again", 1)+"]}")
	})
}

// An owner dies between the peek at its rule and the take. Earlier takes count once, and its
// replica decides the rest.
func TestOwnerDiesDuringOperation(t *testing.T) {
	virtually(t, func(t *testing.T, w *world) {
		n1, _ := w.Pair(loginRules("local"))
		mail, account := partAt(n1, "n1", "mail"), partAt(n1, "n2", "account")
		go func() {
			time.Sleep(2*hop + hop/2) // the peek with its answer, and half the way of the take
			w.Net.Crash("n2")
		}()
		same(t, "take", operationAt(n1, "login", loginOf("take", mail, account)), doubtful+mailTaken+","+accountTaken+"]}")
		taken := strings.NewReplacer(`"allowed":true,"limit":1,"remaining":0,"retry_after":0`, `"allowed":false,"limit":1,"remaining":0,"retry_after":60`)
		answer := operationAt(n1, "login", loginOf("peek", mail, account))
		if want := `"buckets":[` + mailTaken + "," + taken.Replace(accountTaken) + "]}"; !strings.HasSuffix(answer, want) {
			t.Errorf("after it:\n got %s\nwant %s", answer, want)
		}
	})
}

// Rules with the same first key part share a partition, so one hop decides all of them. They
// are taken only if none refuses.
func TestOperationInOneHop(t *testing.T) {
	virtually(t, func(t *testing.T, w *world) {
		n, _ := w.WithoutReplica(loginRules("local"))
		account := partAt(n, "n2", "account")
		of := func(channel, more string) string {
			return `{"subject":{"account":"` + account + `","channel":"` + channel + `"` + more + `}}`
		}
		before := n.Cluster.Stats().Forwarded.Load()
		for _, c := range []struct{ body, want string }{
			{of("1", ""), fine + `{"bucket":"twice/first","allowed":true,"limit":2,"remaining":1,"retry_after":0,"reset_after":5},` +
				`{"bucket":"twice/second","allowed":true,"limit":1,"remaining":0,"retry_after":0,"reset_after":10}]}`},
			{of("1", ""), `{"allowed":false,"reason":"bucket","status":429,"headers":{"Retry-After":"10","X-RateLimit-Scope":"user","X-RateLimit-Limit":"1","X-RateLimit-Remaining":"0",` +
				`"X-RateLimit-Reset":"1767225610","X-RateLimit-Reset-After":"10"},"body":{"code":"RATE_LIMITED","message":"` + english + `","global":false,"retry_after":10},` +
				`"effects":[],"degraded":false,"buckets":[{"bucket":"twice/first","allowed":true,"limit":2,"remaining":1,"retry_after":0,"reset_after":5},` +
				`{"bucket":"twice/second","allowed":false,"limit":1,"remaining":0,"retry_after":10,"reset_after":10}]}`},
			{of("2", `,"code":"c"`), fine + `{"bucket":"twice/first","allowed":true,"limit":2,"remaining":0,"retry_after":0,"reset_after":10},` +
				`{"bucket":"twice/second","allowed":true,"limit":1,"remaining":0,"retry_after":0,"reset_after":10},` +
				`{"bucket":"twice/failures","allowed":true,"limit":1,"remaining":1,"retry_after":0,"reset_after":0}]}`},
		} {
			same(t, c.body, operationAt(n, "twice", c.body), c.want)
		}
		same(t, "hops", n.Cluster.Stats().Forwarded.Load()-before, 3)
	})
}

// Each take counts for every rule that was evaluated. Other actions do not count.
func TestMetricsCountOperations(t *testing.T) {
	n := start(t, setup{Rules: loginRules("local")})
	operationAt(n, "login", loginOf("take", "a", "1"))
	operationAt(n, "login", loginOf("take", "a", "1")) // refused by the account
	operationAt(n, "login", loginOf("peek", "a", "1"))
	operationAt(n, "login", loginOf("succeed", "a", "1"))
	operationAt(n, "login", loginOf("take", "a", "1"))
	operationAt(n, "login", loginOf("take", "a", "2")) // refused by the address
	n.Send("POST", n.API+"/v1/allowances/login", `{}`)
	n.Send("POST", n.API+"/v1/allowances/nothing", `x`) // a 404 whatever the body
	same(t, "decisions", n.Scrape("weir_decisions_total", "weir_http_requests_total"),
		`weir_decisions_total{bucket="login/account",outcome="allowed"} 2
weir_decisions_total{bucket="login/account",outcome="refused"} 1
weir_decisions_total{bucket="login/mail",outcome="allowed"} 3
weir_decisions_total{bucket="login/mail",outcome="refused"} 1
weir_decisions_total{bucket="twice/failures",outcome="allowed"} 0
weir_decisions_total{bucket="twice/failures",outcome="refused"} 0
weir_decisions_total{bucket="twice/first",outcome="allowed"} 0
weir_decisions_total{bucket="twice/first",outcome="refused"} 0
weir_decisions_total{bucket="twice/second",outcome="allowed"} 0
weir_decisions_total{bucket="twice/second",outcome="refused"} 0
weir_http_requests_total{code="200",endpoint="/v1/allowances/{operation}"} 6
weir_http_requests_total{code="400",endpoint="/v1/allowances/{operation}"} 1
weir_http_requests_total{code="404",endpoint="/v1/allowances/{operation}"} 1
`)
}

// A node that is not ready does not even read the body.
func TestOperationBeforeReady(t *testing.T) {
	n := start(t, setup{Rules: loginRules("local"), NotReady: true})
	r := n.Send("POST", n.API+"/v1/allowances/nothing", `x`)
	same(t, "status", r.Status, http.StatusServiceUnavailable)
	same(t, "again", r.Header.Get("Retry-After"), "1")
}

// For codes that only the policy knows, the message fits the shape of the refusal.
func TestRefusalsOfOwnCodes(t *testing.T) {
	n := start(t, setup{Rules: `
version: 1
allowances:
  a: {r: {kind: bucket, key: account, limit: 1, window: 90s, code: MINE}}
  b: {r: {kind: bucket, key: account, limit: 1, window: 90s, shape: 400_form, code: MINE, path: f, wait_unit: minutes, effect: sound_the_horn}}
  c: {r: {kind: bucket, key: account, limit: 1, window: 90s, shape: 400_form, code: MINE, path: f, wait_unit: seconds}}
  d: {r: {kind: bucket, key: account, limit: 1, window: 90s, shape: 400_form, code: MINE, path: f, wait_unit: none}}
  e: {r: {kind: bucket, key: account, limit: 1, window: 90s, shape: 400_form, code: BIO_CHANGED_TOO_MANY_TIMES, path: f, wait_unit: none}}
  f: {r: {kind: bucket, key: account, limit: 1, window: 90s, shape: 403_root, code: BIO_CHANGED_TOO_MANY_TIMES}}
  g: {r: {kind: bucket, key: account, limit: 1, window: 1500ms, shape: 429_resend, code: MINE}}
  h: {r: {kind: bucket, key: account, limit: 1, window: 1500ms, shape: 400_slowmode, code: MINE}}
`})
	const form = `{"code":"INVALID_FORM_BODY","message":"Some of what you entered cannot be accepted. Please check it and try again.","errors":[{"path":"f","message":"%","code":"MINE"}]}`
	for operation, want := range map[string]string{
		"a": `{"code":"MINE","message":"` + english + `","global":false,"retry_after":90}`,
		"b": strings.Replace(form, "%", "This has been changed too often. Try again in 2 minutes.", 1),
		"c": strings.Replace(form, "%", "This has been changed too often. Try again in 90 seconds.", 1),
		"d": strings.Replace(form, "%", "This is not right. Please check it and try again.", 1),
		"e": strings.NewReplacer("%", "This is not right. Please check it and try again.", "MINE", "BIO_CHANGED_TOO_MANY_TIMES").Replace(form),
		"f": `{"code":"BIO_CHANGED_TOO_MANY_TIMES","message":"You have changed your bio too often. Try again in 90 seconds."}`,
		"g": `{"code":"MINE","message":"` + english + `","resend_available_in":2,"retry_after":2}`,
		"h": `{"code":"MINE","message":"` + english + `","retry_after":1.5}`,
	} {
		operationAt(n, operation, `{"subject":{"account":"1"}}`)
		var a struct {
			Body    json.RawMessage
			Effects []string
		}
		if err := json.Unmarshal([]byte(operationAt(n, operation, `{"subject":{"account":"1"}}`)), &a); err != nil {
			t.Fatal(err)
		}
		same(t, operation, string(a.Body), want)
		same(t, operation, len(a.Effects), strings.Count(operation, "b"))
	}
}

// FuzzOperation sends any body for any operation. The answer must be JSON, and an error must
// not look like a decision.
func FuzzOperation(f *testing.F) {
	p, err := file.Default()
	if err != nil {
		f.Fatal(err)
	}
	for _, o := range p.Operations {
		for _, action := range []string{"take", "peek", "succeed", "fail", "issue", "impose", "reset"} {
			f.Add(o.Name, []byte(`{"action":"`+action+`","subject":{"email":"a@b.c","ip":"::1","account":"1","ticket":"t","channel":"2","guild":"3",`+
				`"message":"4","reporter":"1","phone":"+1","code":"c","interval":30},"delay":"1s"}`))
		}
	}
	f.Add("send_message", []byte(`{"action":"reset","subject":{"channel":"1","interval":0}}`))
	f.Add("send_message", []byte(`{"subject":{"channel":"1","account":"2","interval":9223372036854775807}}`))
	n := newFront(f, setup{Rules: string(p.Source())})
	n.Open()
	f.Fuzz(func(t *testing.T, operation string, body []byte) {
		n.Clock.Advance(2 * time.Second)
		a := n.Front.(*Front).operate(&server.Request{Context: context.Background(), ContentType: "application/json", Body: body, Param: operation})
		if !json.Valid(a.Body) {
			t.Fatalf("HTTP %d is no JSON: %.500q", a.Status, a.Body)
		}
		switch a.Status {
		case http.StatusOK:
			m := members(a.Body)
			allowed, status := string(m["allowed"]), string(m["status"])
			if (allowed == "true") != (status == "") || allowed == "false" && m["body"] == nil {
				t.Errorf("HTTP 200: %.500s", a.Body)
			}
		case http.StatusBadRequest, http.StatusNotFound:
			if !isProblem(a.Body, a.Status) {
				t.Errorf("HTTP %d: %.500s", a.Status, a.Body)
			}
		default:
			t.Fatalf("HTTP %d: %.500s", a.Status, a.Body)
		}
	})
}
