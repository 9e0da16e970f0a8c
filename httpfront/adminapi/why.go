package adminapi

import (
	"weir/internal/records/override"
	"weir/limiter/customers"
)

// WhyRequest is the request of POST /v1/why.
type WhyRequest struct {
	Person
	Selector
}

// Person names an account with all its credentials, an address, a network, or one caller by its hash.
type Person struct {
	Account string `json:"account"`
	IP      string `json:"ip"`
	Hash    string `json:"caller_hash"`
}

// Selector selects refusals by their bucket, whoever the caller is.
type Selector struct {
	Bucket string            `json:"bucket"`
	Key    string            `json:"key"`              // of a check
	Params map[string]string `json:"params,omitempty"` // or entries of a descriptor
	Limits bool              `json:"limits"`           // list them, even if the customer has neither overrides nor reported buckets
}

// Explanation is the answer of POST /v1/why.
type Explanation struct {
	Verdict     customers.Verdict `json:"verdict"`
	NotExamined []string          `json:"not_examined"`           // buckets and rules, of which the verdict knows only recent refusals
	NeedAccount []string          `json:"need_account,omitempty"` // those of NotExamined that count each account, if only params are given

	Blocks   []CallerBlock       `json:"blocks"`
	Refusals []customers.Refusal `json:"refusals"`         // the latest first
	Missing  []string            `json:"missing"`          // members that did not answer
	Shadow   []customers.Refusal `json:"shadow,omitempty"` // what limits in shadow mode would have refused
	Account  string              `json:"account,omitzero"` // behind a hash, if a node shows accounts
	Support  bool                `json:"support,omitzero"` // the question came with a token that may reset only customers

	Credentials []string `json:"credentials,omitzero"` // that the policy declares, if an account has blocks

	// Of an account, an address or params.
	Limits     []Standing      `json:"limits,omitzero"`  // the fullest first
	Omitted    int             `json:"omitted,omitzero"` // limits that follow those in the list
	Overrides  []override.JSON `json:"overrides,omitzero"`
	Incomplete []string        `json:"incomplete,omitzero"` // why counts may be too low

	HasRuleCounts bool `json:"has_rule_counts,omitzero"` // of operations, which Limits has only if they refuse
}

func (e *Explanation) IsComplete() bool {
	return e.Blocks != nil && e.Refusals != nil && e.Verdict.State != ""
}

// Standing is a limit of a customer, with the unit of its rate.
type Standing struct {
	customers.Standing
	Window float64 `json:"window,omitzero"` // seconds
}

// CallerBlock is the block of one credential, or of a network.
type CallerBlock struct {
	Block
	Credential  string `json:"credential"`
	Application string `json:"application"`
	Network     string `json:"network,omitzero"`
}
