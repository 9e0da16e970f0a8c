package capacity

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"

	weir "weir/clients/go"
	"weir/leaky"
	"weir/policy"
	"weir/policy/fastjson"
)

// Prefix begins each account, param and e-mail address of the test.
const Prefix = "weir-load-test-"

// maxRequests bounds the product of routes and callers, because all requests are prepared.
const maxRequests = 500_000

// keys tell counts apart. They need not be those of the cluster.
var keys = policy.NewKeys([16]byte{}, 1)

// traffic has one request for each route and caller.
type traffic struct {
	routes   []string
	leftOut  []string // routes, each with the reason
	requests []*request
	samples  []*request // one of each route, under the policy's limits
	counts   map[uint64]*count
}

// request is the take of one caller on one route.
type request struct {
	weir.Request
	body   []byte
	spends []spend // in the order of the answer's buckets
	tally
}

// spend is the cost of a request in one count.
type spend struct {
	*count
	cost int64
}

func newTraffic(c *Config) (*traffic, error) {
	routes, err := c.chosenRoutes()
	if err != nil {
		return nil, err
	}
	if n := len(routes) * c.Orgs * c.CallersPerOrg; n > maxRequests {
		return nil, fmt.Errorf("routes times callers are %d, at most %d; lower --orgs, or choose routes with --route", n, maxRequests)
	}
	t := &traffic{counts: make(map[uint64]*count)}
	for _, route := range routes {
		err := t.addRoute(c, route)
		switch {
		case err == nil:
			t.routes = append(t.routes, route.Name)
		case len(c.Routes) > 0:
			return nil, fmt.Errorf("--route %q: %w", route.Name, err)
		default:
			t.leftOut = append(t.leftOut, route.Name+": "+err.Error())
		}
	}
	if len(t.routes) == 0 {
		return nil, fmt.Errorf("--policy: no route can be tested%s", indented(t.leftOut))
	}
	return t, nil
}

func (c *Config) chosenRoutes() ([]*policy.Route, error) {
	all := slices.Clone(c.Policy.Routes)
	if c.Policy.Fallback != nil {
		all = append(all, c.Policy.Fallback)
	}
	if len(c.Routes) == 0 {
		return all, nil
	}
	var chosen []*policy.Route
	for _, name := range c.Routes {
		if route, ok := c.Policy.Route(name); ok { // the file may spell /:id as /{id}
			chosen = append(chosen, route)
			continue
		}
		i := slices.IndexFunc(all, func(r *policy.Route) bool { return r.Name == name })
		if i < 0 {
			return nil, fmt.Errorf("--route: the policy has no route %q; write it as the policy does, with its method", name)
		}
		chosen = append(chosen, all[i])
	}
	return chosen, nil
}

// addRoute adds the requests of a route, or returns why it cannot be tested.
func (t *traffic) addRoute(c *Config, route *policy.Route) error {
	counts := make(map[uint64]*count)
	sample, err := prepare(c.Policy, c.take(route, 1, 1), counts)
	if err != nil {
		return err
	}
	if len(sample.spends) == 0 {
		return errors.New("no bucket counts these callers")
	}
	stranger, err := prepare(c.Policy, c.take(route, maxNumber, maxNumber), counts)
	if err != nil {
		return err
	}
	// A count that callers with nothing in common share is that of real callers, too.
	var shared []*policy.Bucket
	raised := make(map[string]int)
	for _, s := range sample.spends {
		if slices.Contains(stranger.spends, s) {
			shared = append(shared, s.bucket)
		} else {
			raised[s.bucket.Name] = int(highLimit(s.bucket))
		}
	}
	if len(shared) > 0 && len(c.Routes) == 0 {
		return fmt.Errorf("real callers share the count of %s; name the route with --route to spend it", shared[0].Name)
	}
	t.samples = append(t.samples, sample)
	for i := range c.Orgs * c.CallersPerOrg {
		org := 1 + i/c.CallersPerOrg
		take := c.take(route, org, 1+i%c.CallersPerOrg)
		if org > c.LimitedOrgs {
			take.Limits = raised
		}
		r, err := prepare(c.Policy, take, t.counts)
		if err != nil {
			return err
		}
		for _, s := range r.spends {
			s.isShared = slices.Contains(shared, s.bucket)
		}
		t.requests = append(t.requests, r)
	}
	return nil
}

// highLimit returns a limit that the test should not reach.
func highLimit(b *policy.Bucket) int64 {
	if !b.Rule.Traits().Drains {
		return b.MaxLimit()
	}
	window := cmp.Or(b.Pace.Window, b.Window())
	return max(b.Limit(), min(int64(window/time.Microsecond), leaky.MaxLimit))
}

// take returns a request with all that the route's buckets need. All its params are those of the organisation.
func (c *Config) take(route *policy.Route, org, member int) weir.Request {
	orgName := fmt.Sprint(Prefix, org)
	name := fmt.Sprint(orgName, "-", member)
	r := weir.Request{Route: route.Name, Params: make(map[string]string)}
	r.Caller.IP = fmt.Sprintf("2001:db8:%x:%x::1", org, member)
	if c.Callers != "address" {
		r.Caller.Account = name
		r.Caller.Credential = weir.Credential(c.Callers)
	}
	if c.Policy.TestMode {
		r.Test = &weir.Test{Enforce: true}
	}
	buckets := slices.Clone(route.Buckets)
	if c.Policy.Global != nil {
		buckets = append(buckets, policy.RouteBucket{Bucket: c.Policy.Global})
	}
	for _, listed := range buckets {
		b := listed.Bucket
		for _, param := range slices.Concat(b.KeyParams, b.Placeholders) {
			r.Params[param] = orgName
		}
		if listed.Condition != "" && !slices.Contains(r.When, listed.Condition) {
			r.When = append(r.When, listed.Condition)
		}
		if slices.Contains(b.Parts(), policy.KeyEmail) {
			r.Email = name + "@example.invalid"
		}
		if slices.Contains(b.Parts(), policy.KeyApplication) && r.Caller.Account != "" {
			r.Caller.Credential = weir.Bearer
			r.Caller.Application = orgName
		}
		if _, isPriced := route.Costs[b.Name]; b.CountsCost() && !isPriced {
			setCost(&r, b.Cost, c.Cost)
		}
	}
	return r
}

func setCost(r *weir.Request, name string, cost int) {
	switch {
	case name == "":
		r.Cost = &cost
	case r.Costs == nil:
		r.Costs = map[string]int{name: cost}
	default:
		r.Costs[name] = cost
	}
}

// prepare encodes a take, and finds its counts with the code of a node. It adds new ones to counts.
func prepare(p *policy.Policy, take weir.Request, counts map[uint64]*count) (*request, error) {
	r := &request{Request: take, body: encode(take)}
	var decoded policy.Request
	if err := fastjson.Decode(r.body, &decoded); err != nil {
		return nil, err
	}
	var plan policy.Plan
	if err := p.Plan(&plan, keys, &decoded, policy.Arrival{Now: time.Now}); err != nil {
		return nil, err
	}
	for i, check := range plan.Checks {
		if counts[check.Fingerprint] == nil {
			counts[check.Fingerprint] = &count{bucket: plan.Buckets[i], rule: check.Rule, reader: r}
		}
		r.spends = append(r.spends, spend{counts[check.Fingerprint], check.Cost})
	}
	return r, nil
}

func encode(r weir.Request) []byte {
	body, _ := r.MarshalJSON() // it cannot fail
	return body
}

// with returns the request with another action.
func (r *request) with(action weir.Action, hold string) *request {
	other := r.Request
	other.Action = action
	other.Hold = hold
	return &request{Request: other, body: encode(other)}
}

func (r *request) caller() string { return cmp.Or(r.Caller.Account, r.Caller.IP) }
