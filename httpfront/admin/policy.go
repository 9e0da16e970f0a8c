package admin

import (
	"bytes"
	"net/http"
	"slices"
	"time"

	"weir/httpfront/server"
	"weir/policy"
)

// showPolicy serves GET /v1/policy: the text of the policy in force.
func (a *Admin) showPolicy(w http.ResponseWriter, r *http.Request) {
	p := a.Limiter.Policy()
	w.Header().Set("Content-Type", "application/yaml")
	w.Header().Set("ETag", `"`+p.Hash()+`"`)
	http.ServeContent(w, r, "", time.Time{}, bytes.NewReader(p.Source()))
}

// route describes a route of the policy, so that a person can fill in a request for it.
type route struct {
	Name    string   `json:"route"`
	Params  []string `json:"params"`  // of the path
	Buckets []string `json:"buckets"` // that requests can count in
	When    []string `json:"when"`    // conditions of the buckets
}

// bucket describes a bucket of the policy.
type bucket struct {
	Name   string   `json:"bucket"`
	Params []string `json:"params"` // placeholders of the name
	Window float64  `json:"window"` // in seconds
	Counts string   `json:"counts"`
}

func describeBucket(b *policy.Bucket) bucket {
	described := bucket{Name: b.Name, Params: b.Placeholders, Window: b.Window().Seconds(), Counts: "requests"}
	if b.CountsCost() {
		described.Counts = "cost"
	}
	return described
}

// listRoutes serves GET /v1/routes: the routes and buckets of the policy in force.
func (a *Admin) listRoutes(*server.Request) server.Answer {
	var list struct {
		Routes  []route  `json:"routes"`
		Buckets []bucket `json:"buckets"`
	}
	p := a.Limiter.Policy()
	for _, r := range p.Routes {
		described := route{Name: r.Name, Params: r.Params}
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
	return answer(list)
}

// reloadPolicy serves POST /v1/policy/reload.
func (a *Admin) reloadPolicy(*server.Request) server.Answer {
	warnings, err := a.ReloadPolicy()
	if err != nil {
		return badRequest("", err.Error()).Answer()
	}
	reloaded := struct {
		Policy   string   `json:"policy"` // hash of the policy in force
		Warnings []string `json:"warnings"`
	}{a.Limiter.Policy().Hash(), []string{}}
	for _, w := range warnings {
		reloaded.Warnings = append(reloaded.Warnings, w.String())
	}
	return withoutNewline(answer(reloaded))
}
