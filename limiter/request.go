package limiter

import (
	"context"
	"slices"
	"time"

	"weir/cluster"
	"weir/internal/fair"
	"weir/leaky"
	"weir/policy"
)

// Batch is a list of requests that are decided together, in their order. Its memory serves
// one list after another.
type Batch struct {
	items  []Item
	groups [][]leaky.Check
	memory cluster.Memory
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
	action  leaky.Action // copied, because a block empties the plan
	caller  uint64       // copied, too
	blocked time.Duration
}

// Reset empties the batch.
func (b *Batch) Reset() { b.items = b.items[:0] }

// Add adds a request. The item is valid until the next call.
func (b *Batch) Add(request *policy.Request) *Item {
	if len(b.items) < cap(b.items) {
		b.items = b.items[:len(b.items)+1]
	} else {
		b.items = append(b.items, Item{})
	}
	item := &b.items[len(b.items)-1]
	item.plan.Reset()
	item.Decision.reset()
	*item = Item{Request: request, Decision: item.Decision, plan: item.plan}
	return item
}

// Items returns the requests with their decisions, valid until the batch is reset.
func (b *Batch) Items() []Item { return b.items }

// Caller returns the hash by which operators see the caller; 0 if the request counts for
// none.
func (i *Item) Caller() uint64 { return i.caller }

// Takes reports whether the request's action is take. Only such requests count as decisions.
func (i *Item) Takes() bool { return i.action.Takes() }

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
func (l *Limiter) DecideBatch(ctx context.Context, b *Batch) {
	p := l.inForce.Load()
	for i := range b.items {
		fair.Yield(i)
		b.items[i].makePlan(l, p)
	}
	// A call to the cluster has one action, so requests are decided in runs with the same action.
	for from := 0; from < len(b.items); {
		to := from + 1
		for to < len(b.items) && b.items[from].sharesRun(&b.items[to]) {
			to++
		}
		l.decideRun(ctx, p, b, b.items[from:to])
		from = to
	}
}

func (i *Item) makePlan(l *Limiter, p *inForce) {
	if i.Err != nil {
		return
	}
	if i.Target != "" {
		i.Err = p.PlanPath(&i.plan, l.keys, i.Request, i.Method, i.Target)
	} else {
		i.Err = p.Plan(&i.plan, l.keys, i.Request)
	}
	i.action, i.caller = i.plan.Action, i.plan.Caller
	if i.action.Adjusts() { // a block does not forgive what the caller has used before
		return
	}
	if i.blocked = l.cluster.Blocked(i.caller); i.blocked > 0 && i.Takes() {
		i.plan.Reset() // a blocked caller spends nothing
	}
}

// sharesRun reports whether one call to the cluster can decide both requests.
func (i *Item) sharesRun(next *Item) bool {
	return i.action == next.action && !i.takesAllWithEmail() && !next.takesAllWithEmail()
}

// takesAllWithEmail reports whether the request takes all or nothing from two partitions: that of the
// caller and that of an e-mail address.
func (i *Item) takesAllWithEmail() bool {
	return i.action == leaky.TakeAll && len(i.plan.EmailChecks()) > 0
}

// decideRun decides requests with the same action.
func (l *Limiter) decideRun(ctx context.Context, p *inForce, b *Batch, run []Item) {
	action := run[0].action
	groups := l.askCluster(ctx, b, run, p.options(action))
	for i := range run {
		fair.Yield(i)
		item, g := &run[i], &groups[i]
		if item.Err != nil {
			continue
		}
		if g.Unreached && !action.Adjusts() {
			g.Results = refuseImpossible(item.plan.Checks, g.Results)
		}
		if action.Takes() {
			g.Results = upToRefusal(g.Results)
			for n, r := range g.Results {
				p.countBucket(item.plan.Buckets[n], r)
			}
		}
		l.conclude(item, *g, p)
	}
	if action.Takes() {
		l.rememberRefused(run)
	}
}

// askCluster returns the results of each request of a run.
func (l *Limiter) askCluster(ctx context.Context, b *Batch, run []Item, options cluster.Options) []cluster.GroupResult {
	b.groups = b.groups[:0]
	for i := range run {
		b.groups = append(b.groups, run[i].plan.CallerChecks())
	}
	if run[0].takesAllWithEmail() { // the only request of its run
		groups, _ := l.cluster.TakeAll(ctx, &b.memory, append(b.groups, run[0].plan.EmailChecks()), options)
		if len(groups[0].Results) == len(b.groups[0]) {
			join(&groups[0], groups[1])
		}
		return groups[:1]
	}
	options.CachedRefusals = true
	groups := l.cluster.DecideInto(ctx, &b.memory, b.groups, options)
	l.decideEmail(ctx, run, groups, options)
	return groups
}

// refuseImpossible lets bans hold while no node answers. If a check without result is impossible, it
// adds the results of empty buckets up to that check.
func refuseImpossible(checks []leaky.Check, results []leaky.Result) []leaky.Result {
	undecided := checks[len(results):]
	last := slices.IndexFunc(undecided, func(c leaky.Check) bool { return c.Impossible() })
	for _, c := range undecided[:last+1] {
		results = append(results, c.Enforced(c.Rule.Peek(0, 0, c.Cost)))
	}
	return results
}

// upToRefusal drops the results after the first refusal.
func upToRefusal(results []leaky.Result) []leaky.Result {
	for i := range results {
		if !results[i].Allowed {
			return results[:i+1]
		}
	}
	return results
}

// decideEmail decides the buckets keyed by an e-mail address, and adds their results. A
// take asks them only if the caller's own buckets admit the request.
func (l *Limiter) decideEmail(ctx context.Context, run []Item, groups []cluster.GroupResult, options cluster.Options) {
	var more [][]leaky.Check
	var into []*cluster.GroupResult
	for i := range run {
		checks, g := run[i].plan.EmailChecks(), &groups[i]
		if len(checks) == 0 {
			continue
		}
		noAnswer := g.Unreached && len(g.Results) == 0
		refused := options.Action.Takes() && len(g.Results) > 0 && !g.Results[len(g.Results)-1].Allowed
		if !noAnswer && !refused {
			more, into = append(more, checks), append(into, g)
		}
	}
	if len(more) == 0 {
		return
	}
	for i, g := range l.cluster.Decide(ctx, more, options) {
		join(into[i], g)
	}
}

// join appends the results of another group.
func join(into *cluster.GroupResult, g cluster.GroupResult) {
	into.Results = append(into.Results, g.Results...)
	into.Degraded = into.Degraded || g.Degraded
	into.Unreached = into.Unreached || g.Unreached
}
