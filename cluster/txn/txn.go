// Package txn executes transactions: lists of checks that may lie in several partitions.
//
// Other programs may not rely on this package: any release may change it.
//
// Neighbouring checks of one partition form a group, which a [Store] decides at one instant. An
// [Executor] works in rounds. Each round sends groups of all transactions to the store together, so a
// batch of similar transactions needs as many round trips as one of them.
//
// A take in two partitions needs two rounds, because a request that the first group refuses must not count in the
// second, even for a moment. One round with a refund would be faster, but a lost refund would overcharge for good.
//
// Mode all and Envoy's calls need one round trip for all their partitions while each count is less than half full, and its limit
// is at least 100 times the cost. Otherwise they need three. Partitions with units for fewer than 100 requests are taken one by
// one, so that the losers of a race leave the larger partitions alone. A request can then take five round trips.
package txn

import (
	"context"

	"weir/leaky"
	"weir/shard"
)

// Txn applies one action to a list of checks. [leaky.Take] takes them in order, up to the first refusal.
// [leaky.TakeAll] takes all or none; after a refusal the outcomes are those of a peek. A refused
// transaction keeps none of its [leaky.Slots].
type Txn struct {
	Checks []leaky.Check
	// Leading is the number of checks at the start of a TakeAll that are taken in order. They stay spent if a later one refuses.
	Leading int
	Action  leaky.Action
	Each    bool // Each makes every check a group of its own, so that a Take goes on after a refusal.
	// IsRetry says that an earlier try, whose answer was lost, may have taken slots with the same ticket.
	IsRetry bool

	// [Executor.Run] sets the fields below.
	Degraded bool      // Degraded is true if a failure may have made the outcomes less exact.
	Outcomes []Outcome // Outcomes has the outcome of each check.

	refused bool  // refused is true if a check has refused. A TakeAll that begins again clears it.
	state   state // state is the progress of a TakeAll of several groups: peeking, taking, undoing or finished.
	// losses is how often a TakeAll has had to refund its units, because other callers were quicker. After maxLosses it is
	// refused.
	losses uint8
	// parts says of each check whether it has been taken, and what a refusal will report for it. It is empty unless the batch has
	// a TakeAll of several groups.
	parts []part
	next  int // next is the index of the first check that takeInOrder has not sent yet.
}

// Store decides groups of checks. It serves one call of Decide after another.
type Store interface {
	// Decide returns a reply for each group, valid until the next call. The checks of a group share a partition.
	Decide(ctx context.Context, groups [][]leaky.Check, round Round) []Reply
	// NearLimit returns the set that all executors of a node share.
	NearLimit() *NearLimit

	// Lacks reports whether the store knows at once that the partition has none of these counts. That is far cheaper than peeks.
	// Lacks is safe for concurrent use.
	Lacks(partition uint32, fingerprints []uint64) bool
}

// Round says how a store decides groups.
type Round struct {
	Options
	Action leaky.Action // Action applies to every group. [leaky.TakeAll] takes a group as a whole or not at all.
	Cached bool         // Cached allows the store to repeat the holder's recent refusal of a group's first check, in a Take only.
	// Undoes is true if the round gives back what refused transactions have taken. The store counts such rounds' groups for its
	// metrics.
	Undoes bool
}

// Reply is the answer of a store about one group.
type Reply struct {
	// Results has the results of the checks in order. It ends with the first refusal of a Take, and is empty if no
	// node has decided.
	Results []leaky.Result
	// Degraded says that a failure may affect the results: a replica has just taken over, a take
	// may count twice, the count was lost, this node sees no other member, or Unreached is true.
	Degraded bool
	// Unreached says that neither the holder nor its replica answered. Any results are those of [Local].
	Unreached bool
}

// Options say how to run transactions.
type Options struct {
	// OnUnreachable says whether a check is decided locally, allowed or refused if neither its holder nor the replica answers.
	OnUnreachable OnUnreachable
	// OnFull says whether nodes approximate, refuse or admit a new count for which they have no capacity. The executor needs it
	// to interpret their results.
	OnFull shard.OnFull
	// ChargesRefuse says that the caller refuses by the outcomes of charges, so they follow these options, too. If a silent
	// node may have applied a charge, [Local] adds it to a separate count, so that the real one never gets it twice.
	ChargesRefuse bool
	// MoreFollows leaves a third of the time until the context's deadline to further calls. Otherwise a silent node would use up
	// all of it, and those calls would not even reach healthy nodes.
	MoreFollows bool
}

// OnUnreachable says what happens to a check if neither the holder of its count nor the replica answers.
type OnUnreachable uint8

const (
	// Local lets this node decide with its own table. It makes no refund, because the units are at the holder.
	Local OnUnreachable = iota
	Allow               // Allow allows the check without counting it.
	Deny                // Deny refuses the check.
)

// String returns the word in the policy file.
func (u OnUnreachable) String() string { return []string{"local", "allow", "deny"}[u] }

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
