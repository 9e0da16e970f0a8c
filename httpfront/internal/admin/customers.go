package admin

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"weir/httpfront/internal/server"
	"weir/internal/query"
	"weir/limiter"
	"weir/policy/fastjson"
)

const (
	maxCustomers = 100 // customers in the answer to a search
	maxSearch    = 256 // bytes of a search's text
)

// refusedCustomersQuery asks a node which of its recently refused customers have a name that contains a text.
var refusedCustomersQuery = query.New("refused customers", query.Text, query.JSON[[]limiter.Subject](anyBytes))

func (a *Admin) answerRefusedCustomers(_ context.Context, text string) ([]limiter.Subject, error) {
	return a.Customers.RefusedCustomers(text, maxCustomers), nil
}

// findCustomers serves GET /v1/customers.
func (a *Admin) findCustomers(r *server.Request) server.Answer {
	if p := r.ValidateQuery("search", "limit"); p != nil {
		return p.Answer()
	}
	limit, p := queryLimit(r, maxCustomers)
	if p != nil {
		return p.Answer()
	}
	return a.searchCustomers(r.Context, r.Query("search"), limit)
}

// findCustomersByBody serves POST /v1/customers. The text may be an API key, which must not be in a URL.
func (a *Admin) findCustomersByBody(r *server.Request) server.Answer {
	var req struct {
		Search string `json:"search"`
		Limit  int64  `json:"limit"`
	}
	if fastjson.Decode(r.Body, &req) != nil { // The decoder's error could quote an API key, so it is not returned.
		return badRequest("", `send a JSON object with only the string "search" and the number "limit"`).Answer()
	}
	if req.Limit < 0 || req.Limit > maxCustomers {
		return badRequest("limit", fmt.Sprintf("write a number from 1 to %d", maxCustomers)).Answer()
	}
	return a.searchCustomers(r.Context, req.Search, cmp.Or(int(req.Limit), maxCustomers))
}

func (a *Admin) searchCustomers(ctx context.Context, text string, limit int) server.Answer {
	if len(text) > maxSearch {
		return badRequest("search", fmt.Sprintf("more than %d bytes", maxSearch)).Answer()
	}
	type customer struct {
		Account string            `json:"account,omitzero"`
		Params  map[string]string `json:"params,omitzero"`
	}
	var found struct {
		Customers []customer `json:"customers"`
		Accounts  bool       `json:"accounts"` // Accounts is true if some bucket has the account in its key.
		Params    []string   `json:"params"`   // Params has the params in the keys of all buckets.
	}
	a.Cluster.FlushNotes(ctx) // The search only suggests customers, so it does not matter if it misses the newest names.
	for _, s := range a.Customers.Customers(text, limit, a.refusedCustomers(ctx, text)...) {
		c := customer{Account: s.Value}
		if s.Param != "" {
			c = customer{Params: map[string]string{s.Param: s.Value}}
		}
		found.Customers = append(found.Customers, c)
	}
	rules := a.Limiter.Policy()
	for _, b := range rules.Buckets {
		found.Params = append(found.Params, b.Subjects()...)
	}
	slices.Sort(found.Params)
	found.Accounts = rules.Globals() != nil || slices.Contains(found.Params, "")
	found.Params = slices.DeleteFunc(slices.Compact(found.Params), func(param string) bool { return param == "" })
	return answer(found)
}

// refusedCustomers returns the recently refused customers whose name contains a text. It skips a member that does not answer,
// because a search only suggests customers.
func (a *Admin) refusedCustomers(ctx context.Context, text string) []limiter.Subject {
	ctx, cancel := context.WithTimeout(ctx, a.Cluster.QueryTimeout())
	defer cancel()
	replies, _ := refusedCustomersQuery.AskAll(ctx, a.Cluster, text)
	all := a.Customers.RefusedCustomers(text, maxCustomers)
	for _, more := range replies {
		all = append(all, more...)
	}
	return all
}
