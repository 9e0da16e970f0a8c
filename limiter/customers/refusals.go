package customers

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"weir/limiter/engine"
)

// Refusal describes requests that were refused for the same reason.
type Refusal struct {
	Reason engine.Reason `json:"reason"`
	// Bucket names the bucket that refused, or a rule as operation/rule. It is empty if neither did.
	Bucket      string    `json:"bucket"`
	Credential  string    `json:"credential"`  // Credential is the kind of the account's credential, if that is known.
	Application string    `json:"application"` // Application is the application of a bearer token.
	Route       string    `json:"route"`       // Route is empty if the request had none.
	IP          string    `json:"ip"`          // IP is the visitor's address that the API server sent, in canonical form.
	Count       uint64    `json:"count"`
	First       time.Time `json:"first"`
	Last        time.Time `json:"last"`
	RetryAfter  float64   `json:"retry_after"` // RetryAfter is the number of seconds for which such a request would be refused now.

	// BlockedUntil is the end of the penalty that the bucket's block_for has started, if one lasts.
	BlockedUntil time.Time `json:"blocked_until,omitzero"`

	// Approximate means that the approximate count of a full node would refuse such a request now.
	Approximate bool `json:"estimated,omitzero"`

	// OfCustomer means that the count with that penalty has an account or a param in its key, so that the role support may reset
	// it.
	OfCustomer bool `json:"of_customer,omitzero"`

	// Oversized is the cost of the latest request, if that would be refused now although one unit would pass.
	Oversized int64 `json:"oversized,omitzero"`

	// Plain means that the latest request brought no flag of the bucket, no limit and no billing day. So the limit that weir
	// assumes for the customer is the real one.
	Plain bool `json:"plain,omitzero"`

	// Params are the parts params.NAME of the bucket's key, in the form of a URL's query. They are left
	// out if they are long, or if one may be an e-mail address.
	Params string `json:"params,omitempty"`

	// Shadow means that the limit is in shadow mode, and would have refused.
	Shadow bool `json:"shadow,omitzero"`
	// CallerHash is the hash by which operators see the caller, in hex. Only a refusal with Shadow has it.
	CallerHash string `json:"caller_hash,omitzero"`

	// Namespace is that of the request. It is empty for the default one.
	Namespace string `json:"namespace,omitzero"`

	// Account is empty unless the node that has refused shows accounts.
	Account string `json:"account,omitzero"`
}

// Search selects refusals by their bucket. An empty field selects all.
type Search struct {
	Bucket string `json:"bucket"`
	// Values has hashes of values. A bucket's key matches if it has all of them, or some of them and no others.
	Values []uint64 `json:"values"`

	Caller uint64 `json:"caller,omitzero"` // Caller is the hash of a caller, an owner or an address.
	// Shadow selects the refusals that limits in shadow mode would have made, instead of real ones.
	Shadow bool `json:"shadow,omitzero"`
}

func (s Search) matches(r *logEntry) bool {
	if s.Bucket != "" && s.Bucket != r.Bucket {
		return false
	}
	if s.Caller != 0 && !r.isOf(s.Caller) {
		return false
	}
	if containsAll(r.values, s.Values) {
		return true
	}
	return len(r.values) > 0 && containsAll(s.Values, r.values)
}

func containsAll(set, values []uint64) bool {
	return !slices.ContainsFunc(values, func(v uint64) bool { return !slices.Contains(set, v) })
}

// Search returns this node's refusals of the last ten minutes that match s, the latest first.
func (sv *Service) Search(ctx context.Context, s Search) []Refusal {
	if s.Shadow {
		return sv.searchShadows(s)
	}
	return sv.explain(ctx, sv.refusals.latest(sv.engine.Now(), s.matches))
}

// ValidateParam returns a [*policy.FieldError] if no bucket, operation or descriptor has a param in its key, so
// that a search for it can find nothing.
func (sv *Service) ValidateParam(name string) error {
	p := sv.engine.Policy()
	var known []string
	for _, b := range p.Buckets {
		known = append(known, b.Subjects()...)
	}
	for _, r := range p.OperationRules {
		known = append(known, r.KeyParams...)
	}
	known = slices.DeleteFunc(slices.Compact(slices.Sorted(slices.Values(known))), func(k string) bool { return k == "" })
	if slices.Contains(known, name) || p.HasDescriptorKey(name) {
		return nil
	}
	field := fmt.Sprintf("params.%.120s", name)
	return fieldError(field, "no limit counts by %s%s", field, suggest(name, known))
}

// EraseRefusals erases what this node has refused more than ten minutes ago. Call it regularly.
func (sv *Service) EraseRefusals() {
	sv.refusals.erase(sv.engine.Now())
	sv.shadows.erase(sv.engine.Now())
}

// Refusals returns what this node has refused a caller or an owner in the last ten minutes, the latest first.
func (sv *Service) Refusals(ctx context.Context, hash uint64) []Refusal {
	return sv.explain(ctx, sv.refusals.of(hash, sv.engine.Now()))
}

// RefusedAccount returns the Account of a caller's refusals, whether they are real or of shadow mode.
func (sv *Service) RefusedAccount(caller uint64) string {
	return cmp.Or(sv.refusals.accountOf(caller), sv.shadows.accountOf(caller))
}
