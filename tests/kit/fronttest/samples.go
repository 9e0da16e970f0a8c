package fronttest

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"weir/cluster"
	"weir/policy"
	"weir/policy/file"
	"weir/shard"
	"weir/tests/kit/apitest"
)

// The tokens of [SomeTokens].
const (
	DecideToken  = "decide-token-of-a-test"
	MetricsToken = "metrics-token-of-a-test"
	AdminToken   = "admin-token-of-a-test"
)

// SomeTokens is a file of tokens with a comment and uneven spaces.
const SomeTokens = "# the tokens\n\ndecide " + DecideToken + "\r\n\tmetrics   " + MetricsToken + "\nadmin " + AdminToken

// SetTokens loads a file of tokens, which callers need from then on.
func (n *Node) SetTokens(file string) {
	n.T.Helper()
	if err := n.Tokens.Load([]byte(file)); err != nil {
		n.T.Fatal(err)
	}
}

// Restores sends a node its own backup, and returns the answers to a check and to a wrong confirmation.
func (n *Node) Restores(headers ...string) (checked, refused apitest.Reply) {
	file := n.SendAs("GET", n.Admin+"/v1/backup", "", headers...).Body
	headers = append(headers, "Content-Type", "application/octet-stream")
	return n.SendAs("POST", n.Admin+"/v1/restore", file, headers...), n.SendAs("POST", n.Admin+"/v1/restore?confirm=x", file, headers...)
}

// OneBucket is a policy that allows GET /plain twice in 10 s.
const OneBucket = "version: 1\nbuckets: {plain: {limit: 2, window: 10s}}\nroutes: {GET /plain: [plain]}\n"

// SmallRoom configures a node with room for the given number of buckets.
func SmallRoom(onFull string, buckets int64) Setup {
	return Setup{
		Rules:  strings.Replace(CallerAndEmail("local"), "version: 1\n", "version: 1\non_full: "+onFull+"\n", 1),
		Change: func(c *cluster.Config) { c.Room = shard.NewRoom(buckets) },
	}
}

// Scrape returns the lines of /metrics that begin with one of the names.
func (n *Node) Scrape(names ...string) string {
	n.T.Helper()
	r := n.Send("GET", n.Admin+"/metrics", "")
	Same(n.T, "/metrics", r.Status, 200)
	var out []string
	for line := range strings.Lines(r.Body) {
		if slices.ContainsFunc(names, func(name string) bool { return strings.HasPrefix(line, name) }) {
			out = append(out, line)
		}
	}
	return strings.Join(out, "")
}

// WithPrimary starts n1 and n2, each with its --primary.
func (w *World) WithPrimary(rules string, flags map[string]string) (n1, n2 *Node) {
	nodes := w.Together(Setup{Rules: rules, Change: func(c *cluster.Config) {
		c.Replicas = 1
		c.RPC.Primary = flags[c.RPC.Self.Name]
	}}, "n1", "n2")
	time.Sleep(200 * time.Millisecond)
	return nodes[0], nodes[1]
}

// Question is a request for [OneBucket].
const Question = `{"route":"GET /plain","caller":{"account":"1"}}`

// Parsed returns a policy, which must be valid.
func Parsed(t *testing.T, text string) *policy.Policy {
	t.Helper()
	p, _, err := file.Parse("test.yaml", []byte(text))
	if err != nil {
		t.Fatal(err)
	}
	return p
}

// CallerAndEmail returns a policy whose POST /mail has buckets for the caller and for the e-mail
// address.
func CallerAndEmail(onUnreachable string) string {
	return "version: 1\nglobal: {limit: 50, window: 1s}\non_unreachable: " + onUnreachable + "\n" +
		"buckets:\n  plain: {limit: 2, window: 10s}\n  mail: {limit: 1, window: 1m, keyed_by: email, scope: shared}\n" +
		"routes:\n  GET /plain: [plain]\n  POST /mail: [plain, mail]\n  GET /none: []\n"
}

// Account returns an account whose buckets the member owns, both with the credential of a session
// and of a bot.
func (n *Node) Account(owner string) string {
	n.T.Helper()
	return n.Find(func(name string) bool { return n.IsAt(owner, name) })
}

// IsAt reports whether the member owns the buckets of the account.
func (n *Node) IsAt(owner, account string) bool {
	n.T.Helper()
	session, bot := policy.CredentialSession, policy.CredentialBot
	return n.Owner(policy.Request{Route: "GET /plain", Caller: policy.Caller{Account: account, Credential: &session}}) == owner &&
		n.Owner(policy.Request{Route: "GET /plain", Caller: policy.Caller{Account: account, Credential: &bot}}) == owner
}

// Owner returns the owner of the request's last bucket.
func (n *Node) Owner(req policy.Request) string {
	n.T.Helper()
	var plan policy.Plan
	err := n.Limiter.Policy().Plan(&plan, n.Keys, &req, policy.Arrival{Now: time.Now})
	if err != nil {
		n.T.Fatal(err)
	}
	view := n.Cluster.View()
	at, ok := view.Owner(plan.Checks[len(plan.Checks)-1].Partition)
	if !ok {
		n.T.Fatal("the bucket has no owner")
	}
	return view.Members()[at].Name
}

// Find returns the first of some names that fits.
func (n *Node) Find(fits func(name string) bool) string {
	n.T.Helper()
	for i := range 1000 {
		if name := fmt.Sprintf("a%d", i); fits(name) {
			return name
		}
	}
	n.T.Fatal("no name fits")
	return ""
}

// PlainOf returns a request for GET /plain, with more members of its caller.
func PlainOf(account, more string) string {
	return `{"route":"GET /plain","caller":{"account":"` + account + `"` + more + `}}`
}

// Peek turns a request into a peek.
func Peek(request string) string { return strings.TrimSuffix(request, "}") + `,"action":"peek"}` }
