package admin

import (
	"context"
	"log/slog"
	"net/http"
	"time"

	"weir/httpfront/adminapi"
	"weir/httpfront/internal/server"
	"weir/internal/records/history"
	"weir/limiter"
	"weir/policy"
)

// listHistory serves GET /v1/history. Like the list of overrides, it shows this node's records and asks no other node.
func (a *Admin) listHistory(r *server.Request) server.Answer {
	if p := r.ValidateQuery("account", "param"); p != nil {
		return p.Answer()
	}
	subject, p := a.querySubject(r)
	switch {
	case p != nil:
		return p.Answer()
	case subject.Value == "":
		return badRequest("", "name the customer in the query, as in ?param=org=acme or ?account=1001").Answer()
	}
	return answer(adminapi.History{Changes: a.Customers.History.Of(a.Customers.SubjectHash(subject))})
}

// describeSession serves GET /v1/session. The status page calls it first, to learn which of its parts the token may see.
func (a *Admin) describeSession(r *server.Request) server.Answer {
	type proxy struct {
		Accounts bool `json:"accounts"`
		Keys     bool `json:"keys"`
	}
	session := struct {
		Support bool      `json:"support"`
		Author  string    `json:"author,omitzero"` // Author is the name of the token.
		Label   string    `json:"label"`
		Node    string    `json:"node"`
		Policy  string    `json:"policy"`
		Time    time.Time `json:"time"`

		LatestStart time.Time `json:"latest_start,omitzero"` // LatestStart is when a node last started, and so lost its refusals.
		Proxy       *proxy    `json:"proxy,omitzero"`        // Proxy describes what the weir proxy around this node reads from requests.
	}{Support: r.IsFromSupport(), Label: a.Label, Node: a.Cluster.Self(), Policy: a.Limiter.Policy().Hash(), Time: a.Now().UTC()}
	if p := a.Engine.Proxy.Load(); p != nil {
		session.Proxy = &proxy{Accounts: p.SendsAccounts, Keys: p.HashesKeys}
	}
	session.LatestStart = a.Activity.LatestStart()
	if origin, _ := r.Origin(); origin.Verified {
		session.Author = origin.By
	}
	return answer(session)
}

// logAuthor returns the author of a request as a log attribute.
func logAuthor(r *server.Request) slog.Attr {
	origin, _ := r.Origin() // Only the reason can be invalid, and the log does not need it.
	return origin.Attr()
}

// notForSupport returns the problem for a request that the role support may not make, although it may call the endpoint. instead
// is the advice that ends the message.
func notForSupport(instead string) *server.Problem {
	return &server.Problem{Status: http.StatusForbidden, Detail: "the role support works on one customer at a time; " + instead}
}

// identityOf returns the account or the network behind a block. The result is zero for a single address, and for an unknown hash.
func (a *Admin) identityOf(ref *adminapi.CallerRef, hash uint64) history.Blocked {
	if namesNetwork(ref) {
		return history.Blocked{Network: subnetOf(ref.Caller.IP).String()}
	}
	c := ref.Caller
	if c == nil {
		if identity := a.Customers.History.Blocked(hash); identity.Account != "" || identity.Network != "" {
			return identity
		}
		known, _ := a.Customers.CallerOf(hash)
		c = &known
	}
	if c.Account == "" {
		return history.Blocked{}
	}
	identity := history.Blocked{Account: c.Account, Credential: c.Kind()}
	if identity.Credential == policy.CredentialBearer {
		identity.Application = c.Application
	}
	return identity
}

// auditBlock adds the change of a caller's block to its account's history. before and after are the block's remaining durations,
// and 0 means no block.
//
// A caller without an account has no history. For such a caller, auditBlock stores only the network, and whether the author is
// verified.
func (a *Admin) auditBlock(
	ctx context.Context, origin history.Origin, identity history.Blocked, caller uint64, before, after time.Duration,
) {
	if before+after == 0 {
		return
	}
	now := a.Now()
	describe := func(rest time.Duration) string {
		if rest == 0 {
			return ""
		}
		return "blocked, " + history.Until(now.Add(rest))
	}
	action, record := history.Block, identity.Record(caller, now.Add(after))
	if after == 0 {
		action, record = history.Unblock, history.Unblocked(caller)
	}
	if identity.Account == "" {
		wasVerified := a.Customers.History.Blocked(caller).VerifiedBy != ""
		if wasVerified || identity.VerifiedBy != "" || identity.Network != "" {
			a.Customers.History.Add(ctx, nil, record)
		}
		return
	}
	c := origin.Change(a.Customers.SubjectHash(limiter.Subject{Value: identity.Account}), action, identity.Credential)
	if identity.Application != "" {
		c.Name += " " + identity.Application
	}
	c.Before, c.After = describe(before), describe(after)
	a.Customers.History.Add(ctx, []history.Change{c}, record)
}
