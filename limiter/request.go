package limiter

import (
	"context"
	"time"

	"weir/cluster/txn"
	"weir/internal/fair"
	"weir/leaky"
	"weir/limiter/customers"
	"weir/policy"
)

// Batch is a list of requests that are decided together, in their order. Its memory serves
// one list after another.
type Batch struct {
	items             []Item
	planned           []*Item // the valid items
	watched           []*Item // those of a stage with thresholds or overage
	windows           windowsInUse
	txns              []*txn.Txn
	peeksAtOtherPlans txn.Txn // see policy.Plan
	refused           customers.Refused
	formatter         formatter
	shape             []byte
}

// Item is one request of a [Batch].
type Item struct {
	Request *policy.Request

	// Method and Target describe a request that names neither a route nor buckets, as a proxy
	// sees it. It counts against every route that its path can lead to.
	Method, Target string

	// Err says why the request is invalid, see [policy.FieldError]. If it is set before the
	// batch is decided, the limiter leaves the request alone.
	Err      error
	Decision Decision

	plan    policy.Plan
	txn     txn.Txn
	blocked time.Duration

	// Only if the batch lists the item as watched.
	overages []overage
	watches  []watch
	used     []int64       // after the request, by the index in the plan's periods
	marked   []leaky.Check // the checks of the plan, and those of the marks
}

// Reset empties the batch.
func (b *Batch) Reset() { b.items = b.items[:0] }

// Add adds a request. The item is valid until the next call.
func (b *Batch) Add(request *policy.Request) *Item {
	if len(b.items) == cap(b.items) {
		b.items = append(make([]Item, 0, max(2*len(b.items), 1)), b.items...) // items are large, so copy them seldom
	}
	b.items = b.items[:len(b.items)+1] // an earlier item keeps its memory
	item := &b.items[len(b.items)-1]
	item.plan.Reset()
	item.Decision.reset()
	item.Request, item.Method, item.Target, item.Err = request, "", "", nil
	return item
}

// Items returns the requests with their decisions, valid until the batch is reset.
func (b *Batch) Items() []Item { return b.items }

// Caller returns the hash by which operators see the caller; 0 if the request counts for
// none.
func (i *Item) Caller() uint64 { return i.plan.Caller }

// Takes reports whether the request's action is take. Only such requests count as decisions.
func (i *Item) Takes() bool { return i.plan.Action.Takes() }

// counts reports whether the request's action spends units.
func (i *Item) counts() bool { return i.Takes() || i.plan.Action == leaky.Charge }

// EachCheck calls f with each bucket that the request counts against.
func (i *Item) EachCheck(f func(bucket string, check *leaky.Check)) {
	for n, b := range i.plan.Buckets {
		f(b.Name, &i.plan.Checks[n])
	}
}

// Decide decides one request. An invalid one spends nothing and returns a
// *[policy.FieldError].
func (l *Limiter) Decide(ctx context.Context, request *policy.Request) (Decision, error) {
	var b Batch
	item := b.Add(request)
	l.DecideBatch(ctx, &b)
	return item.Decision, item.Err
}

// DecideBatch decides the requests of a batch as if they had come one after another.
func (l *Limiter) DecideBatch(ctx context.Context, b *Batch) { l.DecideTogether(ctx, b) }

// DecideTogether decides the requests of several batches as a single batch.
func (l *Limiter) DecideTogether(ctx context.Context, batches ...*Batch) {
	if len(batches) == 0 {
		return
	}
	p := l.engine.InForce()
	b := batches[0] // its memory serves all
	b.planned = b.planned[:0]
	for _, each := range batches {
		b.planned = l.plan(p, b.planned, each.items)
	}
	for rest := b.planned; len(rest) > 0; {
		stage := l.resolvePeriods(ctx, p, b.nextStage(rest)) // see stages.go
		l.runPlans(ctx, p, b, stage)
		l.notify(ctx, p, b.watched)
		for i, item := range stage {
			fair.Yield(i)
			refusal := item.verdict()
			l.render(p.Policy, &b.formatter, item, refusal)
			l.recordItem(p, b, item, refusal)
		}
		rest = rest[len(stage):]
		if len(rest) > 0 && stage[0].plan.Action == leaky.Charge {
			l.engine.Cluster.ForgetRefusals() // their waits are too short now
		}
	}
}
