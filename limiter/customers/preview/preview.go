// Package preview shows what a change of limits does to customers, before it is made.
//
// Other programs may not rely on this package: any release may change it.
//
// Every change leads from one [world], a policy with its overrides, to another. A [comparison] streams the counters that
// weir can name: those of reported buckets, and those whose key is the subject of an override. It finds the limit of
// each in both worlds. Where they differ, it reads the count and works out whether each limit admits one more unit.
//
// Counts are only ever read by the rules in force. A peek by another rule could move a count to the key of another
// window, and so refill the customer.
package preview

import (
	"time"

	"weir/internal/records"
	"weir/internal/records/names"
	"weir/internal/records/override"
	"weir/limiter/engine"
	"weir/policy"
)

// Previewer answers questions about the customers of one node. It is safe for concurrent use.
type Previewer struct {
	// Source gives access to the policy, the clock and the overrides.
	Source
	engine *engine.Engine // engine finds and reads the customers' counts.
	// inert caches which overrides have a part that the policy cannot apply, because finding them takes a pass over all overrides.
	inert inertCache
	// census keeps for 30 seconds how many customers are refused now, if [Previewer.Exhausted] had to read many counts for that.
	census censusCache
}

// Source has the state of the node from which a [Previewer] builds the present world.
type Source struct {
	Policy    func() *policy.Policy // Policy returns the policy in force.
	Now       func() time.Time
	Keys      policy.Keys     // Keys hashes the keys of counts with the cluster's secret.
	Overrides *override.Index // Overrides has the operators' settings for single customers.
	Names     *names.Index    // Names has the names: the records that give the readable key and the period of a customer's count.

	// InertParts returns a function that lists the parts of an override which a policy cannot apply.
	InertParts func(*policy.Policy) func(*override.Override) []*policy.FieldError
}

// New returns the previewer of an engine. inertParts lists the parts of an override that a policy cannot apply, and becomes
// [Source].InertParts.
func New(e *engine.Engine, inertParts func(*policy.Policy) func(*override.Override) []*policy.FieldError) *Previewer {
	v := &Previewer{engine: e, Source: Source{
		Policy: e.Policy, Now: e.Now, Keys: e.Keys, Overrides: &e.Overrides, Names: &e.Names, InertParts: inertParts,
	}}
	e.Cluster.Records().Watch(records.Overrides, v.NoteOverrides)
	return v
}
