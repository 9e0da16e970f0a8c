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
	Key    string            `json:"key"`              // Key is the key of a check.
	Params map[string]string `json:"params,omitempty"` // Params has params, or the entries of a descriptor.
	// Limits asks for a list of limits, even if the customer has no overrides and the policy reports no bucket.
	Limits bool `json:"limits"`

	// Namespace narrows a Key to the checks of one namespace, which may be "default". If it is empty, the checks of all
	// namespaces match.
	Namespace string `json:"namespace,omitzero"`
}

// Explanation is the answer of POST /v1/why.
type Explanation struct {
	Verdict customers.Verdict `json:"verdict"`
	// NotExamined names the buckets and rules whose counts were not read, so the verdict rests only on their recent refusals.
	NotExamined []string `json:"not_examined"`
	// NeedAccount names the buckets in NotExamined whose key has the account. It is set only if the request gives params without
	// an account.
	NeedAccount []string `json:"need_account,omitempty"`

	Blocks   []CallerBlock       `json:"blocks"`
	Refusals []customers.Refusal `json:"refusals"`         // Refusals has the latest refusal first.
	Missing  []string            `json:"missing"`          // Missing names the members whose refusals or records did not arrive.
	Shadow   []customers.Refusal `json:"shadow,omitempty"` // Shadow has what limits in shadow mode would have refused.
	Account  string              `json:"account,omitzero"` // Account is the account behind a hash, if a node shows accounts.
	// Support is true if the request's token has the role support, which may reset only the counts of customers.
	Support bool `json:"support,omitzero"`

	Credentials []string `json:"credentials,omitzero"` // Credentials has the kinds that the policy declares, if an account has blocks.

	// The following fields describe an account, an address, params or a bucket.
	Limits     []Standing      `json:"limits,omitzero"`  // Limits has the rules of operations first, and then the fullest limits.
	Omitted    int             `json:"omitted,omitzero"` // Omitted counts the limits that follow those in the list.
	Overrides  []override.JSON `json:"overrides,omitzero"`
	Incomplete []string        `json:"incomplete,omitzero"` // Incomplete says why counts may be too low.

	// HasRuleCounts is true if the customer has counts in the rules of operations. Limits lists those counts only if they refuse.
	HasRuleCounts bool `json:"has_rule_counts,omitzero"`
}

func (e *Explanation) IsComplete() bool {
	return e.Blocks != nil && e.Refusals != nil && e.Verdict.State != ""
}

// Standing is a limit of a customer, with the unit of its rate.
type Standing struct {
	customers.Standing
	Window float64 `json:"window,omitzero"` // Window is in seconds.
}

// CallerBlock is the block of one credential, or of a network.
type CallerBlock struct {
	Block
	Credential  string `json:"credential"`
	Application string `json:"application"`
	Network     string `json:"network,omitzero"`
}
