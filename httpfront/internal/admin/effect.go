package admin

import (
	"cmp"
	"context"
	"encoding/json/v2"
	"net/http"
	"slices"

	"weir/httpfront/activity"
	"weir/httpfront/adminapi"
	"weir/httpfront/internal/server"
	"weir/internal/overview"
	"weir/internal/records/override"
	"weir/limiter"
	"weir/limiter/customers/preview"
	"weir/policy"
	"weir/policy/fastjson"
	"weir/policy/file"
)

// previewPolicy serves POST /v1/policy/preview.
func (a *Admin) previewPolicy(r *server.Request) server.Answer {
	var req adminapi.PreviewRequest
	if err := fastjson.Decode(r.Body, &req); err != nil {
		return server.BadRequest(err).Answer()
	}
	if file.IsDomain([]byte(req.Policy)) {
		return badRequest("policy", "this is a file for --envoy-config, whose customers weir cannot list; give a policy file").Answer()
	}
	ctx, cancel := context.WithTimeout(r.Context, usageTimeout)
	defer cancel()
	select {
	case a.previewing <- struct{}{}:
		defer func() { <-a.previewing }()
	case <-ctx.Done():
		return (&server.Problem{Status: http.StatusServiceUnavailable, Detail: "the node is busy with another preview; try again"}).Answer()
	}
	p, warnings, err := file.Parse(cmp.Or(req.File, "policy"), []byte(req.Policy))
	if err != nil {
		return badRequest("policy", err.Error()).Answer()
	}
	e := a.Customers.Previewer.OfPolicy(ctx, p)
	for _, w := range warnings {
		e.Warnings = append(e.Warnings, w.String())
	}
	if len(e.Buckets) > 0 {
		e.Incomplete = append(e.Incomplete, a.missingNames(limiter.UsageQuery{}, 0)...)
	}
	previewed := adminapi.Previewed{InForce: a.Limiter.Policy().Hash(), Effect: a.withLosses(ctx, e), Whole: true}
	return answer(previewed, json.Deterministic(true))
}

// withLosses adds to an effect why its counts may be too low.
func (a *Admin) withLosses(ctx context.Context, e *preview.Effect) *preview.Effect {
	if len(e.Buckets) > 0 {
		e.Incomplete = a.addLosses(ctx, e.Incomplete, 0, false)
	}
	return e
}

// effectOfSetting returns what a list of overrides is about to do.
func (a *Admin) effectOfSetting(ctx context.Context, list []limiter.Override) (*preview.Effect, error) {
	ctx, cancel := context.WithTimeout(ctx, usageTimeout)
	defer cancel()
	e, err := a.Customers.PreviewOverrides(ctx, list...)
	if err != nil {
		return nil, err
	}
	return a.withLosses(ctx, e), nil
}

// effectOfRemoving returns what the removal of an override is about to do.
func (a *Admin) effectOfRemoving(ctx context.Context, s limiter.Subject, name string) *preview.Effect {
	ctx, cancel := context.WithTimeout(ctx, usageTimeout)
	defer cancel()
	return a.withLosses(ctx, a.Customers.Previewer.OfRemoval(ctx, s, name))
}

// queryBool reads a query parameter that is true or false, and false by default.
func queryBool(r *server.Request, name string) (bool, *server.Problem) {
	text := r.Query(name)
	if !slices.Contains([]string{"", "true", "false"}, text) {
		return false, badRequest(name, "write true or false")
	}
	return text == "true", nil
}

// describer describes overrides for the answer to one request.
type describer struct {
	limiter    *limiter.Limiter
	inertParts func(*limiter.Override) []*policy.FieldError
	precedence *preview.Precedence
}

// newDescriber returns a describer. acrossSubjects is as in [preview.Previewer.Marks].
func (a *Admin) newDescriber(acrossSubjects bool) describer {
	return describer{a.Limiter, a.Limiter.InertParts(), a.Customers.Previewer.Marks(acrossSubjects)}
}

func (d describer) describe(list []limiter.Override) []override.JSON {
	described := make([]override.JSON, len(list))
	for i, o := range list {
		j := o.JSON()
		j.Hash = hashText(d.limiter.CustomerService().SubjectHash(o.Subject))
		for _, part := range d.inertParts(&o) {
			j.Inert = append(j.Inert, part.Error())
		}
		j.Overruled = d.precedence.Overruled(&o)
		j.EachPeriod = preview.EachPeriod(d.limiter.CustomerService().Previewer, &o)
		described[i] = j
	}
	return described
}

// countRefusals returns how much the cluster refuses now.
func (a *Admin) countRefusals(ctx context.Context) *overview.Refusals {
	a.fetchActivity(ctx) // a member that does not answer is a fault in the same status
	history := a.Activity.Activity(activity.State{}, nil)
	r := &overview.Refusals{Seconds: 60, Shadow: history.Minute.Shadow, Exhausted: a.Customers.Previewer.Exhausted(ctx)}
	r.Dropped = history.Dropped
	for _, each := range history.Broken {
		r.Broken = append(r.Broken, overview.Rejection(each))
	}
	r.Policy = &a.policyAge().PolicyAge
	for i := len(history.Refused) - int(r.Seconds/history.Step); i < len(history.Refused); i++ {
		r.Refused += history.Refused[i]
		r.Decided += history.Refused[i] + history.Allowed[i]
	}
	return r
}
