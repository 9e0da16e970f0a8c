// Package faults keeps the faults of a node until they are mended.
package faults

import (
	"cmp"
	"maps"
	"slices"
	"sync"
	"time"
)

// Kind names a fault in answers and metrics.
type Kind string

// The faults that a node notices about itself.
const (
	Alone       Kind = "alone"       // it has seeds, but sees no other member; or none can call it
	Certificate Kind = "certificate" // its certificate expires soon, or has expired
	Clock       Kind = "clock"       // its clock differs from those of the others by more than 2 seconds
	Credentials Kind = "credentials" // it refused or cannot read a secret, tokens or certificate file
	Full        Kind = "full"        // it has no room for new buckets, or is crowded with counters
	Inert       Kind = "inert"       // its policy cannot apply some overrides
	InMemory    Kind = "in_memory"   // there are overrides, but no member has a disk
	Lost        Kind = "lost"        // it has opened partitions without their counts
	Namespace   Kind = "namespace"   // it rejects calls whose namespace is unknown, missing, or not that of their token
	NearBound   Kind = "near_bound"  // overrides, names, history or blocks have used nine tenths of a bound
	NoHeadroom  Kind = "no_headroom" // it would be full or nearly full without one of the other members
	Overloaded  Kind = "overloaded"  // calls wait long for their turn
	Policy      Kind = "policy"      // it refused or cannot read a policy file, or has no files for Envoy
	Records     Kind = "records"     // it cannot save its records, or their file was damaged or lost
	Snapshot    Kind = "snapshot"    // it cannot save its buckets
	Unheld      Kind = "unheld"      // it has found no holder for some of its partitions for seconds
	Webhook     Kind = "webhook"     // it cannot deliver notices in time, or has dropped some

	// ReplacedQuota means that an edit of the policy has left the counts of a running quota behind.
	ReplacedQuota Kind = "replaced_quota"
)

// The faults that a node notices about other members.
const (
	Failed      Kind = "failed"       // the member is dead, or cut off
	Slow        Kind = "slow"         // the member is silent or slow, so its replicas decide
	OtherPolicy Kind = "other_policy" // the member decides by another policy
	OtherSecret Kind = "other_secret" // a seed has another secret, so it counts apart
	Absent      Kind = "absent"       // no member answers at the address of a seed; about itself: it sees fewer than it expects
)

// Own returns the kinds that a node notices about itself.
func Own() []Kind {
	return []Kind{
		Absent, Alone, Certificate, Clock, Credentials, Full, Inert, InMemory, Lost, Namespace, NearBound, NoHeadroom,
		Overloaded, Policy, Records, ReplacedQuota, Snapshot, Unheld, Webhook,
	}
}

// Fault is one thing that is wrong with a member.
type Fault struct {
	Kind  Kind      `json:"kind"`
	Text  string    `json:"text"` // what is wrong, what follows from it, and what to do
	Since time.Time `json:"since,omitzero"`
}

// Board holds the faults that a node notices about itself. The zero Board is empty. It is safe for
// concurrent use.
type Board struct {
	mu     sync.Mutex
	faults map[Kind]Fault
}

// Report puts a fault on the board. If the board has the kind already, Report changes its text.
func (b *Board) Report(kind Kind, text string, now time.Time) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.faults == nil {
		b.faults = make(map[Kind]Fault)
	}
	if before, known := b.faults[kind]; known {
		now = before.Since
	}
	b.faults[kind] = Fault{kind, text, now.UTC()}
}

// Text returns the text of a fault, or "" if it is not on the board.
func (b *Board) Text(kind Kind) string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.faults[kind].Text
}

// Clear removes a fault.
func (b *Board) Clear(kind Kind) {
	b.mu.Lock()
	defer b.mu.Unlock()
	delete(b.faults, kind)
}

// Has reports whether a fault is on the board.
func (b *Board) Has(kind Kind) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	_, found := b.faults[kind]
	return found
}

// List returns the faults, sorted by kind.
func (b *Board) List() []Fault {
	b.mu.Lock()
	defer b.mu.Unlock()
	list := slices.AppendSeq([]Fault{}, maps.Values(b.faults))
	slices.SortFunc(list, func(a, b Fault) int { return cmp.Compare(a.Kind, b.Kind) })
	return list
}
