package txn

import (
	"context"
	"slices"

	"weir/leaky"
)

// Executor runs transactions on a store. It reuses its memory, so calls of Run must not overlap. A round is one call of the
// store, with groups of checks from all transactions.
type Executor struct {
	store  Store
	groups []group         // groups has the groups of the next round.
	checks [][]leaky.Check // checks has the checks of each of these groups, as the store gets them.

	// claims and penalties say what the earlier transactions of a round may still do, by fingerprint. order.go uses them to
	// keep the order of the transactions.
	claims    map[uint64]claim
	penalties map[uint64]penaltyUse

	open []*Txn // open has the all-or-nothing transactions that takeAll has not finished.
	// guarded is the buffer in which sendGuarded puts guards in front of the checks. A guard is a peek that lets its group be
	// taken only while the count stays under half full.
	guarded []leaky.Check
}

// group is a range of a transaction's checks.
type group struct {
	txn      *Txn
	from, to int
}

// NewExecutor returns an executor for the store.
func NewExecutor(store Store) *Executor {
	return &Executor{store: store, claims: make(map[uint64]claim), penalties: make(map[uint64]penaltyUse)}
}

// Run gives each check of the transactions its outcome. It admits the same transactions as if they had
// come one after another.
func (e *Executor) Run(ctx context.Context, txns []*Txn, opts Options) {
	for len(txns) > 0 {
		first, n := txns[0], 0 // Only neighbours that run alike can share rounds, because a round has one action.
		for ; n < len(txns) && txns[n].runsLike(first); n++ {
			t := txns[n]
			t.Outcomes = slices.Grow(t.Outcomes[:0], len(t.Checks))[:len(t.Checks)]
			clear(t.Outcomes)
			t.Degraded, t.refused, t.losses, t.next, t.parts = false, false, 0, 0, t.parts[:0]
		}
		switch {
		case first.Leading > 0:
			e.takeLeadingFirst(ctx, txns[:n], opts)
		case first.Action == leaky.TakeAll:
			e.takeAll(ctx, txns[:n], opts)
		case first.Action == leaky.Take && !first.Each:
			e.takeInOrder(ctx, txns[:n], opts)
		default:
			e.addAll(txns[:n])
			e.send(ctx, Round{Options: opts, Action: first.Action})
		}
		if first.Action.Takes() && first.Leading == 0 {
			e.releaseRefused(ctx, txns[:n], opts)
		}
		txns = txns[n:]
	}
}

// runsLike reports whether two transactions can share their rounds.
func (t *Txn) runsLike(other *Txn) bool {
	return t.Action == other.Action && t.Each == other.Each && (t.Leading > 0) == (other.Leading > 0)
}

// takeInOrder takes the checks of each transaction up to its first refusal, one group in each round. A group waits while an
// earlier transaction has yet to take one of its counts.
func (e *Executor) takeInOrder(ctx context.Context, txns []*Txn, opts Options) {
	for more := true; more; {
		more = false
		clear(e.claims)
		for i, t := range txns {
			if t.refused || t.next == len(t.Checks) {
				continue
			}
			if to := t.groupEnd(t.next); !more || !slices.ContainsFunc(t.Checks[t.next:to], e.isReserved) {
				e.add(t, t.next, to)
				t.next = to
			}
			if t.next < len(t.Checks) {
				if more = true; i < len(txns)-1 {
					e.reserve(t.Checks[t.next:])
				}
			}
		}
		round := Round{Options: opts, Action: leaky.Take, Cached: true}
		round.MoreFollows = round.MoreFollows || more
		e.send(ctx, round)
	}
	// If a failure has refused a transaction, peek at its remaining checks. An exhausted bucket would be a better reason to
	// report.
	for _, t := range txns {
		if t.Degraded && t.refused && !slices.ContainsFunc(t.Outcomes, func(o Outcome) bool { return o.Exhausted() }) {
			if from := slices.IndexFunc(t.Outcomes, func(o Outcome) bool { return o.Cause == NotReached }); from > 0 {
				e.addFrom(t, from)
			}
		}
	}
	e.send(ctx, Round{Options: opts, Action: leaky.Peek})
}

// add adds a group to the next round.
func (e *Executor) add(t *Txn, from, to int) {
	e.groups, e.checks = append(e.groups, group{t, from, to}), append(e.checks, t.Checks[from:to])
}

// addFrom adds all groups of a transaction from that check on.
func (e *Executor) addFrom(t *Txn, from int) {
	for ; from < len(t.Checks); from = t.groupEnd(from) {
		e.add(t, from, t.groupEnd(from))
	}
}

func (e *Executor) addAll(txns []*Txn) {
	for _, t := range txns {
		e.addFrom(t, 0)
	}
}

// send has the store decide the groups that were added.
func (e *Executor) send(ctx context.Context, round Round) {
	if len(e.groups) == 0 {
		return
	}
	if round.Action == leaky.TakeAll && !slices.ContainsFunc(e.checks, func(g []leaky.Check) bool { return len(g) > 1 }) {
		round.Action = leaky.Take // For single checks, Take does the same and is cheaper.
	}
	replies := e.store.Decide(ctx, e.checks, round)
	for i := range replies {
		e.groups[i].keep(&replies[i], &round)
	}
	e.groups, e.checks = e.groups[:0], e.checks[:0]
}
