package txn

import (
	"context"
	"slices"
	"time"

	"weir/leaky"
	"weir/shard"
)

// Counts applies actions to the counts of one partition.
type Counts interface {
	Apply(action leaky.Action, check *leaky.Check, at int64) leaky.Result
}

// Apply decides a group, and appends the results of its checks. A Take stops at the first refusal. Every store decides through
// Apply. If [Exclusive] returns true, the caller must keep other groups away from the counts meanwhile.
func Apply(action leaky.Action, in Counts, checks []leaky.Check, results []leaky.Result, at int64) []leaky.Result {
	if action == leaky.TakeAll {
		return takeGroup(in, checks, results, at)
	}
	first := len(results)
	for i := range checks {
		res := applyOne(action, in, &checks[i], at)
		results = append(results, res)
		if !res.Allowed && action == leaky.Take {
			releaseSlots(in, checks[:i], results[first:], at)
			break
		}
	}
	return results
}

// Exclusive reports whether a group needs exclusive access to its partition, because it changes several words at once.
func Exclusive(action leaky.Action, checks []leaky.Check) bool {
	for i := range checks {
		if checks[i].NeedsPartition() {
			return true
		}
	}
	return action == leaky.TakeAll
}

func applyOne(action leaky.Action, in Counts, check *leaky.Check, at int64) leaky.Result {
	if action == leaky.Take && check.PeekOnly {
		action = leaky.Peek
	}
	return check.Enforced(in.Apply(action, check, at))
}

// takeGroup takes all checks, or none if one is refused. In that case the results are those of a peek.
func takeGroup(in Counts, checks []leaky.Check, results []leaky.Result, at int64) []leaky.Result {
	first, allowed := len(results), true
	for i := range checks {
		res := applyOne(leaky.Peek, in, &checks[i], at)
		allowed = allowed && res.Allowed
		results = append(results, res)
	}
	if !allowed {
		return results
	}
	taken := results[first:]
	checks = inOneTurn(checks, taken)
	for i := range checks {
		if taken[i] = applyOne(leaky.Take, in, &checks[i], at); taken[i].Allowed {
			continue
		}
		// The peek has allowed this check, so earlier checks have filled the same count, or the node's last capacity.
		for j := range checks[:i] {
			if checks[j].Refundable(taken[j]) {
				applyOne(leaky.Refund, in, &checks[j], at)
			}
			taken[j] = applyOne(leaky.Peek, in, &checks[j], at)
		}
		break
	}
	return results
}

// inOneTurn gives all checks that may wait the same turn, after the longest delay of their peeks, because the request goes ahead
// only then. It does not change its argument.
func inOneTurn(checks []leaky.Check, peeks []leaky.Result) []leaky.Check {
	var delay time.Duration
	for i := range checks {
		if checks[i].Wait > 0 {
			delay = max(delay, peeks[i].RetryAfter)
		}
	}
	if delay == 0 {
		return checks
	}
	checks = slices.Clone(checks)
	for i := range checks {
		if checks[i].Wait > 0 {
			checks[i].Until = delay
		}
	}
	return checks
}

// TableStore is a [Store] on one table, for one goroutine and without a cluster.
type TableStore struct {
	*shard.Table
	Now int64 // Now is the instant at which the store decides.

	// nearLimit remembers the counts that were lately over half full. All-or-nothing transactions peek at these before they take.
	nearLimit NearLimit
	// results is the memory behind the Results of replies. Each call of Decide reuses both slices.
	results []leaky.Result
	replies []Reply
}

// NearLimit implements [Store].
func (s *TableStore) NearLimit() *NearLimit { return &s.nearLimit }

// Lacks implements [Store].
func (s *TableStore) Lacks(_ uint32, fingerprints []uint64) bool { return Lacks(s.Table, fingerprints) }

// Lacks reports whether the table has no word for any of the fingerprints.
func Lacks(table *shard.Table, fingerprints []uint64) bool {
	for _, fingerprint := range fingerprints {
		table.Prefetch(fingerprint)
	}
	return !slices.ContainsFunc(fingerprints, func(fingerprint uint64) bool { return table.Get(fingerprint) != 0 })
}

// Apply implements [Counts].
func (s *TableStore) Apply(action leaky.Action, check *leaky.Check, at int64) leaky.Result {
	return s.Table.Apply(action, check, at, func(uint64) {})
}

// Decide implements [Store].
func (s *TableStore) Decide(_ context.Context, groups [][]leaky.Check, round Round) []Reply {
	s.results, s.replies = s.results[:0], s.replies[:0]
	for _, checks := range groups {
		first := len(s.results)
		s.results = Apply(round.Action, s, checks, s.results, s.Now)
		s.replies = append(s.replies, Reply{Results: s.results[first:]})
	}
	return s.replies
}
