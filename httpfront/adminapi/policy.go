package adminapi

import "weir/limiter/customers/preview"

// Routes is the answer of GET /v1/routes.
type Routes struct {
	Routes      []Route  `json:"routes"`
	Buckets     []Bucket `json:"buckets"`
	Credentials []string `json:"credentials,omitempty"` // besides the built-in ones
}

func (*Routes) IsComplete() bool { return true }

// Route describes a route of the policy, so that a person can fill in a request for it.
type Route struct {
	Name    string   `json:"route"`
	Params  []string `json:"params"`  // of the path
	Buckets []string `json:"buckets"` // that requests can count in
	When    []string `json:"when"`    // conditions of the buckets

	Costs map[string]int64 `json:"costs,omitzero"` // by bucket
}

// Bucket describes a bucket of the policy.
type Bucket struct {
	Name   string   `json:"bucket"`
	Params []string `json:"params"` // placeholders of the name
	Window float64  `json:"window"` // in seconds
	Counts string   `json:"counts"`

	// Limit applies unless a plan, an override or the request brings another one.
	Limit int64   `json:"limit"`
	Burst int64   `json:"burst,omitzero"` // only if it differs from Limit
	Per   float64 `json:"per,omitzero"`   // seconds in which Limit returns; only with Burst, which drains in Window

	Plans []string `json:"plans,omitzero"` // the flags that have a limit of their own
	Traits
}

// Traits are the settings in which a bucket differs from a leaky one for each caller.
type Traits struct {
	Key      []string `json:"key,omitzero"` // empty: one bucket for everybody
	Optional bool     `json:"optional,omitzero"`
	Period   string   `json:"period,omitzero"`
	Zone     string   `json:"zone,omitzero"`
	Starts   string   `json:"starts,omitzero"`
	Hold     float64  `json:"hold,omitzero"` // in seconds
	Report   bool     `json:"report,omitzero"`
	Notify   []int    `json:"notify,omitzero"` // percent
	Kind     string   `json:"kind,omitzero"`   // fixed or rolling
	Wait     float64  `json:"wait,omitzero"`   // in seconds
}

// Reloaded is the answer of POST /v1/policy/reload.
type Reloaded struct {
	Policy   string   `json:"policy"` // hash of the policy in force
	Warnings []string `json:"warnings"`
}

func (r *Reloaded) IsComplete() bool { return r.Policy != "" }

// PreviewRequest is the request of POST /v1/policy/preview.
type PreviewRequest struct {
	Policy string `json:"policy"`
	File   string `json:"file"` // in messages
}

// Previewed is the answer of POST /v1/policy/preview.
type Previewed struct {
	InForce string          `json:"in_force"` // the hash of the policy that it is compared with
	Effect  *preview.Effect `json:"effect"`
	Whole   bool            `json:"whole"` // always true: all of the difference was examined or listed
}

func (p *Previewed) IsComplete() bool { return p.Effect != nil }
