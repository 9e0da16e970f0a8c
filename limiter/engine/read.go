package engine

import (
	"context"
	"iter"
	"time"

	"weir/cluster/txn"
	"weir/internal/fair"
	"weir/internal/records"
	"weir/internal/timing"
	"weir/leaky"
	"weir/policy"
)

// Reader reads counts for one question of an operator, under one policy and at one instant. Usage, why and previews all read
// through it. Its streams end early with its context, so check [Reader.Err] after them. It is not safe for concurrent use.
type Reader struct {
	Policy *InForce
	Now    time.Time
	// Lacks says which records of other nodes this node may lack. An answer that claims to be whole must report it.
	Lacks records.Gathered

	// Paced makes a search of all reported customers rest between slices of work. It then takes longer, and delays decisions less.
	Paced bool
	// AsksOwners applies to a customer whose running period this node does not know. It makes the reader ask the owner of the
	// count's partition for that period, as a decision would. Otherwise this node finds it.
	AsksOwners bool
	// WithPenalties makes [Read] also find out whether block_for refuses each key, which takes further peeks. It sets the
	// PenaltyEnd and UnstoredPenalty of each count.
	WithPenalties bool

	ctx    context.Context
	engine *Engine
}

// NewReader returns a reader. It first waits a moment for the names that other nodes have just noted.
func (e *Engine) NewReader(ctx context.Context) *Reader {
	return e.newReader(ctx, e.Cluster.QueryTimeout())
}

// NewListReader returns a reader for a list that must be complete. It first waits for the names that any member has now, also in
// the backlogs, for up to half of the context's time.
func (e *Engine) NewListReader(ctx context.Context, backlogs ...records.Backlog) *Reader {
	wait := timing.Gathering
	if deadline, ok := ctx.Deadline(); ok {
		wait = time.Until(deadline) / 2
	}
	return e.newReader(ctx, wait, backlogs...)
}

func (e *Engine) newReader(ctx context.Context, wait time.Duration, backlogs ...records.Backlog) *Reader {
	r := &Reader{Now: e.Now(), ctx: ctx, engine: e}
	r.Lacks = e.gather(ctx, wait, backlogs...)
	r.Policy = e.InForce()
	return r
}

// gather waits for a limited time until this node has the records of the other members. The result describes the records that it
// still lacks.
func (e *Engine) gather(ctx context.Context, wait time.Duration, backlogs ...records.Backlog) records.Gathered {
	ctx, cancel := context.WithTimeout(ctx, wait)
	defer cancel()
	return e.Cluster.RecordSync().Gather(ctx, backlogs...)
}

// Err returns an error if the context has ended, so that a stream may lack counters.
func (r *Reader) Err() error { return r.ctx.Err() }

// Count is a counter that [Read] reads, with the results of that reading.
type Count struct {
	policy.Counter // Counter identifies the count by its bucket, its readable key, and the Name of its period.
	// Proposed means that Name is a guess. The customer may have counted under another billing day, so Read looks
	// for that period first.
	Proposed bool

	Check leaky.Check // Check is the check that has read the count, with the customer's limit.
	// Outcome is the answer to Check, with the remaining units. It also says whether a holder has answered at all.
	Outcome txn.Outcome
	// Moved is true if the count was found under the window of another plan, which Check now has. The times in Outcome then refer
	// to that window.
	Moved      bool
	PenaltyEnd time.Time // PenaltyEnd is when the key's penalty ends. It is zero if none lasts, and without [Reader].WithPenalties.

	// UnstoredPenalty is the wait of a take of cost 0 that is refused because the node has no capacity for its penalty. It explains
	// a refusal that PenaltyEnd does not show, and is otherwise 0.
	UnstoredPenalty time.Duration
}

// Used returns the units that the counter holds.
func (c *Count) Used() int64 { return Used(&c.Check.Rule, &c.Outcome) }

// Unread reports whether no holder has answered.
func (c *Count) Unread() bool { return c.Outcome.Cause != txn.Decided }

// Read is [Read] for plain counts.
func (r *Reader) Read(counts iter.Seq[Count]) iter.Seq[*Count] {
	return Read(r, counts, func(c *Count) *Count { return c }, func(*Count) {})
}

// batchSize is how many counters are read at a time. Package rpc reuses the memory of calls up to that size.
const batchSize = 512

// Read reads the count in each element, and yields the elements in their order. It holds one batch at a time, so the
// caller must copy what it keeps. adjust may change the Check of an element before it is sent.
func Read[T any](r *Reader, elements iter.Seq[T], countOf func(*T) *Count, adjust func(*T)) iter.Seq[*T] {
	return func(yield func(*T) bool) {
		var counts []*Count
		peek := txn.Txn{Action: leaky.Peek, Each: true}
		for batch := range batches(r.ctx, elements) {
			counts = counts[:0]
			for i := range batch {
				counts = append(counts, countOf(&batch[i]))
			}
			r.findPeriods(counts)
			for i, c := range counts {
				c.Check = r.Policy.Peek(&c.Counter, &r.engine.Overrides, r.Now, nil)
				adjust(&batch[i])
			}
			r.peek(&peek, counts)
			for i := range batch {
				if !yield(&batch[i]) {
					return
				}
			}
		}
	}
}

// Only yields the elements that are wanted. wanted may change them.
func Only[T any](elements iter.Seq[T], wanted func(*T) bool) iter.Seq[T] {
	return func(yield func(T) bool) {
		var element T // All iterations share one variable, because it escapes to the heap.
		for element = range elements {
			if wanted(&element) && !yield(element) {
				return
			}
		}
	}
}

// batches yields the elements in batches that share their memory, until the context ends.
func batches[T any](ctx context.Context, elements iter.Seq[T]) iter.Seq[[]T] {
	return func(yield func([]T) bool) {
		var batch []T
		for element := range elements {
			fair.Yield(len(batch))
			batch = append(batch, element)
			if len(batch) < batchSize {
				continue
			}
			if ctx.Err() != nil || !yield(batch) {
				return
			}
			batch = batch[:0]
		}
		if len(batch) > 0 && ctx.Err() == nil {
			yield(batch)
		}
	}
}

// findPeriods replaces each proposed name by the name of the period in which its customer has counted. It leaves no draft, so it binds
// no later request.
func (r *Reader) findPeriods(counts []*Count) {
	var list []Proposal
	var proposed []*Count
	for _, c := range counts {
		if c.Proposed {
			list = append(list, Proposal{Name: c.Name})
			proposed = append(proposed, c)
		}
	}
	if len(list) == 0 {
		return
	}
	if r.AsksOwners {
		r.engine.Propose(r.ctx, r.Policy, list)
	} else {
		r.engine.Choose(r.ctx, r.Policy, list)
	}
	for i, c := range proposed {
		c.Name = list[i].Name
	}
}

// peek runs the checks of the counts in t, and notes the results in the counts.
func (r *Reader) peek(t *txn.Txn, counts []*Count) {
	t.Checks = t.Checks[:0]
	for _, c := range counts {
		t.Checks = append(t.Checks, c.Check)
	}
	r.engine.Run(r.ctx, r.Policy, txn.Options{}, t)
	for i, c := range counts {
		c.Moved = t.Checks[i].Fingerprint != c.Check.Fingerprint
		c.Check = t.Checks[i]
		c.Outcome = t.Outcomes[i]
	}
	if !r.WithPenalties {
		return
	}
	for i, c := range counts {
		if !c.Check.Shadow { // An unlimited plan ignores a penalty.
			t.Checks[i].Penalty = c.Penalty()
		}
	}
	r.engine.readPenalties(r.ctx, r.Policy, t.Checks, func(i int, end time.Time) { counts[i].PenaltyEnd = end })
	for i, c := range counts {
		if !c.Outcome.Exhausted() || !c.PenaltyEnd.IsZero() {
			t.Checks[i].Penalty = nil
		}
	}
	const needsCapacity = true
	r.engine.peekAtCostZero(r.ctx, r.Policy, t.Checks, needsCapacity, func(i int, wait time.Duration) { counts[i].UnstoredPenalty = wait })
}
