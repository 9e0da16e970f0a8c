package libraries

import (
	"cmp"
	"encoding/json"
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"

	"weir/tests/kit/nodetest"

	"github.com/chromedp/chromedp"
)

// members returns the expected rows of the page: name, state, faults, share and policy.
func members(f *fleet, node int) string {
	f.T.Helper()
	_, body := f.Get(f.Net.At(node, 8081) + "/v1/cluster")
	var c struct {
		Members []struct {
			Name, State, Policy string
			Owned               float64
		}
		Faults []struct{ Member, Kind string }
	}
	if err := json.Unmarshal([]byte(body), &c); err != nil {
		f.T.Fatal(err)
	}
	var rows []string
	for _, m := range c.Members {
		var faults []string
		for _, f := range c.Faults {
			if f.Member == m.Name {
				faults = append(faults, strings.ReplaceAll(f.Kind, "_", " "))
			}
		}
		rows = append(rows, fmt.Sprintf("%s|%s|%s|%.1f\u00a0%%|%s",
			m.Name, m.State, cmp.Or(strings.Join(faults, " "), "none"), 100*m.Owned/1021, m.Policy[:8]))
	}
	return strings.Join(rows, "\n")
}

// showsMembers waits until the page shows the members as a node sees them.
func (b *browser) showsMembers(f *fleet, node int) {
	b.t.Helper()
	soon(b, "the page shows the members as another node sees them", func(selector string) string {
		var rows []string
		for line := range strings.Lines(b.table(selector)) {
			cell := strings.Split(line, "|")
			rows = append(rows, strings.Join([]string{cell[0], cell[1], cell[2], cell[3], cell[8]}, "|"))
		}
		shown, want := strings.Join(rows, "\n"), members(f, node)
		if shown != want {
			return shown + "\nand the node sees\n" + want
		}
		return ""
	}, "#members tbody", "")
}

// first returns the first message in an element.
func (b *browser) first(selector string) string {
	b.t.Helper()
	return b.text(selector + " > :first-child")
}

// The page of one node shows the decisions of all three nodes and their state, also after the test
// has killed some.
func TestStatusPageShowsTheWholeCluster(t *testing.T) {
	needs(t, "chromium")
	t.Parallel()
	b := newBrowser(t)
	b.size(1280, 800)
	b.logIn()

	f := newFleet(t, 0)
	const policy = 2 // --policy and its file
	another := f.Args[:policy]
	f.Args = append(f.Args[policy:], "--cluster", "production")
	for i, name := range []string{"one", "two", "three"} {
		f.Start(i+1, "--name", name)
	}
	f.AwaitAgreement(3, 1, 2, 3)
	callers := newTraffic(f)
	for i := range 150 {
		callers.Call(i%3+1, 20)
	}

	b.do(chromedp.Navigate("http://" + f.Net.At(1, 8081) + "/"))
	soon(b, "all is well", b.text, "#verdict", "All 3 members are well.")
	soon(b, "the buckets are those that have refused", b.table, "#top-buckets tbody", cmp.Or(most(callers.Buckets), "None|"))
	soon(b, "the callers are those who were refused", func(selector string) string {
		return regexp.MustCompile(`\|.*\|`).ReplaceAllString(b.table(selector), "|") // without their routes
	}, "#top-callers tbody", cmp.Or(most(callers.Callers), "None|"))
	soon(b, "all decisions are counted", func(selector string) string {
		sum := b.table(selector)
		return sum[:strings.LastIndex(sum, "|")] // without the latency
	}, "#minutes tfoot", fmt.Sprintf("All|%d|%d|%d", callers.Allowed, callers.Refused, callers.Degraded))
	b.showsMembers(f, 2)
	const block = `{"caller":{"account":"1000"},"for":"30d","reason":"it does not wait","by":"anna"}`
	var blocked struct {
		EndsAt time.Time `json:"ends_at"`
	}
	status, text := nodetest.ReadAnswer(f.Send("POST", f.Net.At(2, 8081)+"/v1/block", strings.NewReader(block)))
	if err := json.Unmarshal([]byte(text), &blocked); err != nil || status != 200 {
		t.Fatal(status, text)
	}
	end := blocked.EndsAt.UTC().Format("Jan 2 15:04\u00a0UTC")
	soon(b, "a caller is blocked", b.table, "#blocks tbody", "account 1000 (session)|"+end+"|anna (unverified): it does not wait")
	b.tries(f)
	b.legible("all is well")
	f.Start(4, append(another, "--name", "four")...)
	soon(b, "a member has another policy", b.text, "#verdict", "four has another policy than one, so limits depend on the node. Give all nodes the same file.")
	b.showsMembers(f, 2)
	f.Leave(4)
	soon(b, "it is gone", b.text, "#verdict", "All 3 members are well.")

	same(t, "complaints of the browser", strings.Join(b.complaints(), "\n"), "")

	f.Get(f.Net.At(2, 8081) + "/v1/top") // it copies the history of the others
	f.Kill(3)
	soon(b, "a node has failed", b.first, "#verdict", "three does not answer, so its replicas decide. Restart it or replace it.")
	b.showsMembers(f, 2)
	b.legible("a node is down")
	same(t, "complaints of the browser", strings.Join(b.complaints(), "\n"), "")

	f.Kill(1)
	soon(b, "the page says that its node does not answer", func(selector string) string {
		sentence, _, _ := strings.Cut(b.text(selector), ".")
		return sentence
	}, "#verdict", "one does not answer")
	b.legible("the node does not answer")
	f.Start(1, "--name", "one")
	f.AwaitAgreement(2, 1, 2)
	b.showsMembers(f, 1)
	soon(b, "the restarted node has all refusals", b.table, "#top-buckets tbody", most(callers.Buckets))
	same(t, "class of the page", seen[string](b, "document.body.className"), "")
}

// tries requests a decision with the keyboard only.
func (b *browser) tries(f *fleet) {
	b.t.Helper()
	const route = "DELETE /oauth2/applications/:id"
	for range 10 {
		body := `{"route":"` + route + `","params":{"id":"5"},"caller":{"account":"77"}}`
		if status, text := nodetest.ReadAnswer(f.Send("POST", f.Net.At(2, 8080)+"/v1/decide", strings.NewReader(body))); status != 200 {
			b.t.Fatal(status, text)
		}
	}
	b.tabTo("try-title")
	b.press("\r") // opens
	b.tabTo("route")
	b.press("\r") // asks
	soon(b, "the form begins with a route of the policy", b.text, "#outcome", "Allowed")
	same(b.t, "its buckets", b.buckets(), "global instance:info")
	seen[bool](b, `document.querySelector("#route").select(), true`)
	b.press("POST /users/@me/channels")
	b.tabTo("when-group")
	b.press(" \r")
	soon(b, "the condition holds", func(string) string { return b.buckets() }, "", "global user:channels user:group_dm:create")
	seen[bool](b, `document.querySelector("#route").select(), true`)
	b.press(route)
	b.tabTo("param-id")
	b.press("5")
	b.tabTo("account")
	b.press("77\r")
	soon(b, "the caller is refused", b.text, "#outcome", "Refused with 429")
	rows := strings.Split(b.table("#asked tbody"), "\n")
	if len(rows) != 2 || !strings.HasPrefix(rows[0], "global|") || !strings.HasPrefix(rows[1], "oauth_dev:clients:delete::client_id|0 of 10|") {
		b.t.Errorf("%q", rows)
	}
}

// buckets returns the buckets of the decision that the page shows.
func (b *browser) buckets() string {
	b.t.Helper()
	var names []string
	for line := range strings.Lines(b.table("#asked tbody")) {
		name, _, _ := strings.Cut(line, "|")
		names = append(names, name)
	}
	return strings.Join(names, " ")
}

// logIn opens the page of a node with tokens. The page first asks for a token, which the browser
// keeps until the tab closes.
func (b *browser) logIn() {
	b.t.Helper()
	f := protectedFleet(nodetest.NewCredentials(b.t), 3, false, "--policy", "")
	b.do(chromedp.Navigate("http://" + f.Net.At(1, 8081) + "/"))
	focus := func(string) string { return seen[string](b, `document.activeElement?.id ?? ""`) }
	soon(b, "it asks", focus, "focus", "token")
	b.legible("it asks for a token")
	b.press("an-unknown-token\r")
	soon(b, "the token is unknown", b.text, "#login-note", "No: unknown token; it is not in the tokens file of this node.")
	b.press(nodetest.MetricsToken + "\r")
	soon(b, "the token is not enough", b.text, "#login-note", "No: this needs a token with the role support or admin.")
	same(b.t, "members before", b.table("#members tbody"), "")
	b.press(nodetest.AdminToken + "\r")
	soon(b, "the token opens it", b.text, "#verdict", "All 3 members are well.")
	same(b.t, "kept for the tab", seen[string](b, "JSON.stringify(sessionStorage)"), `{"token":"`+nodetest.AdminToken+`"}`)
	same(b.t, "kept for longer", seen[string](b, "JSON.stringify(localStorage) + document.cookie"), "{}")
	for _, complaint := range b.complaints() { // the console lists each answer with an error status
		if !strings.Contains(complaint, "status of 401") && !strings.Contains(complaint, "status of 403") {
			b.t.Error(complaint)
		}
	}
	b.do(chromedp.Click(chromedp.CSS("#forget")))
	soon(b, "it asks again", focus, "focus", "token")
	same(b.t, "kept", seen[string](b, "JSON.stringify(sessionStorage)"), "{}")
	b.complaints()
}
