// Package txn executes transactions: lists of checks that may lie in several partitions.
//
// Neighbouring checks of one partition form a group, which a [Store] decides at one instant. An
// [Executor] works in rounds. Each round sends groups of all transactions to the store together, so a
// batch of similar transactions needs as many round trips as one of them.
//
// A take in two partitions needs two rounds, because a request that the first group refuses must not count in the
// second, even for a moment. One round with a refund would be faster, but a lost refund would overcharge for good.
//
// Mode all and Envoy's calls need one round trip for all their partitions while each count is less than half full, and
// its limit is at least 100 times the cost; otherwise three. Partitions with room for fewer than 100 requests are taken
// one by one, so that the losers of a race leave the larger partitions alone. A request can then take five round trips.
package txn

import (
	"context"

	"weir/leaky"
)

// Txn applies one action to a list of checks. [leaky.Take] takes them in order, up to the first refusal.
// [leaky.TakeAll] takes all or none; after a refusal the outcomes are those of a peek. A refused
// transaction keeps none of its [leaky.Slots].
type Txn struct {
	Checks []leaky.Check
	Action leaky.Action
	Each   bool // with Take: take each check for itself

	// Set by [Executor.Run].
	Degraded bool      // a failure may have made the outcomes less exact
	Outcomes []Outcome // of each check

	refused bool
	state   state  // in a TakeAll of several groups
	losses  uint8  // races that a TakeAll has lost
	parts   []part // of each check, in a TakeAll of several groups
	next    int    // first check of the next group to take
}

// Store decides groups of checks. The replies are valid until its next call.
type Store interface {
	Decide(ctx context.Context, groups [][]leaky.Check, round Round) []Reply
	NearLimit() *NearLimit // shared by the executors of a node

	// Lacks reports whether the store can tell at once that the partition has none of these counts. That is
	// far cheaper than peeks. It is safe for concurrent use.
	Lacks(partition uint32, fingerprints []uint64) bool
}

// Round says how a store decides groups.
type Round struct {
	Options
	Action leaky.Action
	Cached bool // the store may repeat a recent refusal
	Undoes bool // the round refunds parts of refused transactions
}

// Reply is the answer of a store about one group.
type Reply struct {
	Results   []leaky.Result // up to the first refusal of a Take; empty if no node has decided
	Degraded  bool
	Unreached bool // no holder answered; any results are those of [Options].DecideAlone
}

// Options say how to run transactions. By default a count that no holder decides fails open.
type Options struct {
	DecideAlone   bool // this node decides such a count by its own table
	FailClosed    bool // such a count refuses
	RefuseFull    bool // a count refuses if its node has no room for it
	ChargesRefuse bool // the caller refuses by the outcomes of charges, so they follow these options, too
	MoreFollows   bool // leave a part of the context's deadline to a further call
}

// maxGroup keeps a group within one call between nodes. No request has so many checks, but a transaction that serves a
// whole list of requests may.
const maxGroup = 4096

// groupEnd returns the end of the group that begins with that check.
func (t *Txn) groupEnd(from int) int {
	to := from + 1
	for to < min(len(t.Checks), from+maxGroup) && t.Checks[to].Partition == t.Checks[from].Partition && !t.Each {
		to++
	}
	return to
}
