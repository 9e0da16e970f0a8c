package admin

import (
	"bytes"
	"encoding/json/v2"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"weir/httpfront/adminapi"
	"weir/httpfront/internal/server"
	"weir/policy"
)

// showPolicy serves GET /v1/policy: the text of the policy in force.
func (a *Admin) showPolicy(w http.ResponseWriter, r *http.Request) {
	p := a.Limiter.Policy()
	w.Header().Set("Content-Type", "application/yaml")
	w.Header().Set("ETag", `"`+p.Hash()+`"`)
	http.ServeContent(w, r, "", time.Time{}, bytes.NewReader(p.Source()))
}

func traitsOf(b *policy.Bucket) adminapi.Traits {
	t, params := adminapi.Traits{Optional: b.Optional, Report: b.Report, Notify: b.Notify, Wait: b.Wait.Seconds()}, b.KeyParams
	if b.Key != nil {
		t.Key = make([]string, len(b.Key))
	}
	for i, part := range b.Key {
		if t.Key[i] = part.String(); part == policy.KeyParam {
			t.Key[i], params = "params."+params[0], params[1:]
		}
	}
	switch kind := b.Rule.Traits(); {
	case kind.Calendar:
		t.Period, t.Zone, t.Starts = b.Period.String(), b.Period.Zone(), b.Period.Starts()
	case kind.Tickets:
		t.Hold = b.Window().Seconds()
	case !kind.Drains:
		t.Kind = kind.Name
	}
	return t
}

func describeBucket(b *policy.Bucket) adminapi.Bucket {
	described := adminapi.Bucket{
		Name: b.Name, Params: b.Placeholders, Window: b.Window().Seconds(), Counts: "requests", Traits: traitsOf(b),
	}
	described.Limit = b.Limit()
	if pace := b.Pace; pace.Burst != pace.Limit {
		described.Limit, described.Burst, described.Per = pace.Limit, pace.Burst, pace.Window.Seconds()
	}
	for _, f := range b.Flags {
		described.Plans = append(described.Plans, f.Flag)
	}
	if b.Cost != "" {
		described.Counts = "costs." + b.Cost
	} else if b.CountsCost() {
		described.Counts = "cost"
	}
	return described
}

// listRoutes serves GET /v1/routes: the routes and buckets of the policy in force.
func (a *Admin) listRoutes(*server.Request) server.Answer {
	var list adminapi.Routes
	p := a.Limiter.Policy()
	list.Credentials = p.Credentials
	routes := p.Routes
	if p.Fallback != nil {
		routes = append(slices.Clip(routes), p.Fallback)
	}
	for _, r := range routes {
		described := adminapi.Route{Name: r.Name, Params: r.Params, Costs: r.Costs}
		if r.Rest != "" {
			described.Params = append(slices.Clip(r.Params), r.Rest)
		}
		for _, b := range r.Buckets {
			described.Buckets = append(described.Buckets, b.Bucket.Name)
			if b.Condition != "" && !slices.Contains(described.When, b.Condition) {
				described.When = append(described.When, b.Condition)
			}
		}
		list.Routes = append(list.Routes, described)
	}
	for _, b := range p.Buckets {
		list.Buckets = append(list.Buckets, describeBucket(b))
	}
	if p.Global != nil {
		list.Buckets = append(list.Buckets, describeBucket(p.Global))
	}
	return answer(list, json.Deterministic(true))
}

// listDomains serves GET /rlconfig: a line for each limit of the domains in force.
func (a *Admin) listDomains(*server.Request) server.Answer {
	units := map[policy.Unit]string{
		policy.Second: "SECOND", policy.Minute: "MINUTE", policy.Hour: "HOUR", policy.Day: "DAY",
		policy.Week: "WEEK", policy.Month: "MONTH", policy.Year: "YEAR",
	}
	var lines []string
	for domain, r := range a.Limiter.Policy().DescriptorRules() {
		limit := "unlimited"
		if rule := r.Limit.Rule; !r.Limit.Unlimited {
			limit = fmt.Sprintf("unit=%s requests_per_unit=%d", units[policy.Unit(rule.Window())], rule.Limit())
		}
		if !domain.FixedWindows {
			limit += ", fixed_windows: false"
		}
		name := fmt.Sprintf("%q", domain.Name+"."+r.Label) // escapes control characters
		lines = append(lines, fmt.Sprintf("%s: %s, shadow_mode: %t, quota_mode: %t\n", name[1:len(name)-1], limit, r.Shadow, r.Quota))
	}
	slices.Sort(lines)
	return server.Answer{Status: http.StatusOK, ContentType: server.TypeText, Body: []byte(strings.Join(lines, ""))}
}

// reloadPolicy serves POST /v1/policy/reload.
func (a *Admin) reloadPolicy(r *server.Request) server.Answer {
	warnings, err := a.ReloadPolicy()
	if err != nil {
		return badRequest("", err.Error()).Answer()
	}
	a.Log.Info("the policy file is in force, as an operator asked", "policy", a.Limiter.Policy().Hash(), logAuthor(r))
	reloaded := adminapi.Reloaded{Policy: a.Limiter.Policy().Hash()}
	for _, w := range warnings {
		reloaded.Warnings = append(reloaded.Warnings, w.String())
	}
	return withoutNewline(answer(reloaded))
}
