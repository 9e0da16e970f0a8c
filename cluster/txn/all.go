package txn

import (
	"context"
	"math"
	"slices"
	"time"

	"weir/leaky"
)

const (
	maxLosses = 3 // maxLosses is how many races a transaction may lose before it is refused.
	maxSingly = 3 // maxSingly is how many groups of a transaction may get a round of their own.

	// MaxRounds is how many rounds a TakeAll needs at most if it races with no other transaction.
	MaxRounds = 1 + maxSingly + 1
)

// state says what takeAll does next with a transaction of several groups. A pass goes through the states from
// left to right, and a refusal in any of them leads to undoing.
//
//	peeking ─────fits─────► taking ─────────────► finished
//	 ▲ │ ▲                    │                      ▲
//	 └─┘ └───lost a race─── undoing ─────refused─────┘
//	waits
type state uint8

const (
	peeking  state = iota // peeking means that the transaction holds no units, except those that sendGuarded has taken.
	taking                // taking means that the transaction fits even if all earlier ones are taken.
	undoing               // undoing means that the transaction is refused, and may hold units.
	finished              // finished means that the transaction's outcomes are final.
)

// part is the state of a check while takeAll works on its transaction.
type part struct {
	taken bool    // taken is true if the check's group has been taken, and not refunded since.
	shown Outcome // shown is the outcome to report if the transaction is refused. It comes from a peek or a refused take.
}

// keepParts notes what a round has done to the group's checks: it has taken them, or has yielded the outcomes that a refusal will
// show.
func (g *group) keepParts(action leaky.Action) {
	t := g.txn
	refused := t.groupRefused(g.from)
	for i := g.from; i < g.to; i++ {
		switch {
		case action == leaky.Peek, action.Takes() && refused:
			t.parts[i].shown = t.Outcomes[i]
		case action.Takes():
			t.parts[i].taken = true
		}
	}
}

// takeAll takes all checks of each transaction, or none of them.
//
// The store takes one group atomically. A transaction of several groups is peeked at first, which answers nearly every refusal.
// Then takeAll takes the groups with few units left one by one, the scarcest first, and all other groups at once. If a group
// refuses now, because other callers were quicker, takeAll refunds the rest and starts again.
//
// The order matters when many callers race for the same counts. The caller that gets the scarcest count finds enough in the
// others. If each caller began with another count, all could end up with a part and refund it. One such round is not enough: the
// scarcest count may be a caller's own, and the race may be for the second scarcest. If the losers of that race took the third
// count at the same time, they could exhaust it for a moment.
//
// The first round can be enough if all counts are large and less than half full, see guard.go.
func (e *Executor) takeAll(ctx context.Context, txns []*Txn, opts Options) {
	take := Round{Options: opts, Action: leaky.TakeAll}
	if slices.ContainsFunc(txns, func(t *Txn) bool { return t.groupEnd(0) < len(t.Checks) }) {
		e.open = append(e.open, txns...)
		for _, t := range txns {
			t.state, t.parts = peeking, append(t.parts, make([]part, len(t.Checks))...)
		}
	} else {
		for _, t := range txns {
			t.setAttempt(true)
		}
		e.addAll(txns)
		e.send(ctx, take)
	}
	for first := true; len(e.open) > 0; first = false {
		began := time.Now()
		e.peek(ctx, opts, first)
		e.choose()
		e.take(ctx, take)
		e.undo(ctx, began)
		e.open = slices.DeleteFunc(e.open, func(t *Txn) bool { return t.state == finished })
	}
	for _, t := range txns {
		t.setAttempt(false)
		if len(t.parts) > 0 {
			e.store.NearLimit().note(t)
		}
		for i := 0; t.Degraded && !t.refused && i < len(t.Checks); i++ {
			if t.Outcomes[i].Cause == Unreachable {
				t.Outcomes[i] = opts.unreachable(&t.Checks[i], leaky.Take)
			}
		}
	}
}

// peek peeks at the groups that the open transactions have not taken. The first round may take them at once, with guards.
func (e *Executor) peek(ctx context.Context, opts Options, first bool) {
	e.allowAttempts()
	for _, t := range e.open {
		t.refused = false // A refused transaction may still be open, because it has waited to start a penalty.
		for from := 0; from < len(t.Checks); from = t.groupEnd(from) {
			if !t.parts[from].taken {
				e.add(t, from, t.groupEnd(from))
			}
		}
	}
	opts.MoreFollows = true
	if round := (Round{Options: opts, Action: leaky.Peek}); first && e.canGuard() {
		e.sendGuarded(ctx, round)
	} else {
		e.send(ctx, round)
	}
}

// take takes the groups of the transactions that fit, until each is finished or refused.
func (e *Executor) take(ctx context.Context, round Round) {
	for n := 0; n <= maxSingly; n++ {
		for _, t := range e.open {
			if t.state == taking && !t.refused {
				e.addDue(t, n)
			}
		}
		if len(e.groups) == 0 {
			break
		}
		e.send(ctx, round)
	}
	for _, t := range e.open {
		switch {
		case t.state != taking:
		case t.refused:
			t.state = undoing
		default:
			t.state = finished
		}
	}
}

// addDue adds the groups that a transaction takes next, after so many rounds of takes. The scarcest group goes alone in the first
// round, and in later rounds if it is near its limit. Otherwise all remaining groups go together.
func (e *Executor) addDue(t *Txn, rounds int) {
	at, fewest := t.scarcest()
	isFirst := rounds == 0 && fewest < math.MaxInt64
	isNearLimit := rounds < maxSingly && fewest < burstRequests
	if isFirst || isNearLimit {
		e.add(t, at, t.groupEnd(at))
		return
	}
	for from := 0; from < len(t.Checks); from = t.groupEnd(from) {
		if _, takes := t.supply(from); takes {
			e.add(t, from, t.groupEnd(from))
		}
	}
}

// scarcest finds the peeked group that admits the fewest further transactions like t. It returns the index of that group's first
// check, and that number of transactions.
func (t *Txn) scarcest() (at int, fewest int64) {
	fewest = math.MaxInt64
	for from := 0; from < len(t.Checks); from = t.groupEnd(from) {
		if n, _ := t.supply(from); n < fewest {
			at, fewest = from, n
		}
	}
	return at, fewest
}

// supply returns how many transactions like t the peeked group at from admits, and whether the group has anything left to take.
func (t *Txn) supply(from int) (n int64, takes bool) {
	n = math.MaxInt64
	for i, to := from, t.groupEnd(from); i < to; i++ {
		if c, o := &t.Checks[i], &t.Outcomes[i]; c.Cost > 0 && !c.PeekOnly && o.Answered() && !t.parts[i].taken {
			// Shadow checks refuse nothing. A silent node must not get a round of its own, which would delay the others.
			if takes = true; !c.Shadow && o.Cause != DecidedAlone {
				n = min(n, o.Remaining/c.Cost)
			}
		}
	}
	return n, takes
}

// undo refunds what refused transactions have taken, and restores their peeked outcomes. A transaction then starts again if its
// refund is certain, because the units that it held may have caused the others in the race to fail too.
//
// undo refunds only what a holder has reported as taken, and only once. If that holder dies first, its replica may refund units
// of other callers. But the crash has then lost the take as well, so both together stay within what any crash may lose. Units
// that a silent node may have taken, and units that this node has decided alone, stay spent.
//
// A refund does not know whose units it returns. If a reset comes between the take and the refund, the refund erases
// units that others have taken since, up to the transaction's own cost.
func (e *Executor) undo(ctx context.Context, began time.Time) {
	var losers []*Txn
	for _, t := range e.open {
		if t.state != undoing {
			continue
		}
		if t.state = finished; !slices.ContainsFunc(t.parts, func(p part) bool { return p.taken }) {
			continue
		}
		for i, o := range t.Outcomes {
			if t.parts[i].taken && o.AtHolder() && t.Checks[i].Refundable(o.Result) {
				e.add(t, i, i+1)
			}
		}
		losers = append(losers, t)
	}
	if len(losers) == 0 {
		return
	}
	refunding, cancel := undoContext(ctx)
	defer cancel()
	e.send(refunding, Round{Action: leaky.Refund, Undoes: true})
	deadline, hurried := ctx.Deadline()
	// A retry that runs out of time could fail open, so it needs ample time.
	hurried = hurried && time.Until(deadline) < min(time.Second, 10*time.Since(began))
	for _, t := range losers {
		for i := range t.parts {
			t.Outcomes[i], t.parts[i].taken = t.parts[i].shown, false
		}
		if t.losses++; t.losses < maxLosses && !t.Degraded && !hurried && ctx.Err() == nil {
			t.state, t.refused = peeking, false
		}
	}
}

func (t *Txn) groupRefused(from int) bool {
	return slices.ContainsFunc(t.Outcomes[from:t.groupEnd(from)], func(o Outcome) bool { return !o.Allowed })
}

// undoContext returns the context for refunds, which must be sent even if the caller has left, or its deadline has passed. The
// context ends at the caller's deadline, but no sooner than a moment from now.
func undoContext(ctx context.Context) (context.Context, context.CancelFunc) {
	const sendTime = 2 * time.Millisecond
	if deadline, ok := ctx.Deadline(); ok {
		return context.WithTimeout(context.WithoutCancel(ctx), max(time.Until(deadline), sendTime))
	}
	return context.WithCancel(context.WithoutCancel(ctx))
}
