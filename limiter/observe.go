package limiter

import (
	"time"

	"weir/cluster/txn"
	"weir/leaky"
	"weir/limiter/customers"
	"weir/limiter/engine"
	"weir/policy"
)

// The name of a reported period remembers the customer's plan, with these delays:
//
//   - The node that decides a take remembers its flag or limit at once, and the others after a tenth of a second. If
//     different nodes decide takes within that time, any of them may count as the last.
//   - If the requests of one customer bring different flags or limits all the time, the other nodes have the last of them
//     after three seconds, see engine/names_churn.go.

// Observer is called for each take, whether it concerns a route, an operation, checks or descriptors. Its methods run on the path
// of the request, and must be quick.
type Observer interface {
	ObserveTake(caller uint64, allowed, degraded bool) // ObserveTake notes a decided take. The caller is a hash, or 0.
	ObserveParams(params string)                       // ObserveParams notes the params of a [customers.Refusal] that has any.

	// ObserveUnlisted notes the shape of a route that falls to "*". route is valid only during the call.
	ObserveUnlisted(route []byte)
	ObserveCall(took time.Duration)
	ObserveCaller(caller uint64, from *policy.Caller, showAccount bool) // ObserveCaller notes the caller of a request for a route.

	// ObserveShadow is called for each bucket in shadow mode that would have refused a take for a route. Only the first call
	// about a take has its caller, and the others have 0.
	ObserveShadow(caller uint64, params string)
	// ObserveSkip notes a request that lacks a field for a bucket in shadow mode.
	ObserveSkip(bucket, needs string)
}

// SetObserver replaces the limiter's observer.
func (l *Limiter) SetObserver(o Observer) { l.observer.Store(&o) }

// currentObserver returns the observer, or nil.
func (l *Limiter) currentObserver() Observer {
	if o := l.observer.Load(); o != nil {
		return *o
	}
	return nil
}

// ObserveCall passes on to the observer how long a front took to answer a call.
func (l *Limiter) ObserveCall(took time.Duration) {
	if o := l.currentObserver(); o != nil {
		o.ObserveCall(took)
	}
}

// noCaller stands for the caller of checks and descriptors, which have none.
var noCaller policy.Caller

// take is a decided take, whether it concerns a route, an operation, checks or descriptors. It has what the statistics, the
// [Observer] and the log of refusals need.
type take struct {
	outcomes []txn.Outcome // outcomes has the result of each limit, for the statistics of that limit.
	caller   uint64        // caller is the hash by which operators can block the caller, or 0.
	degraded bool          // degraded is true if a failure in the cluster may have made the answer less exact.
	// unlisted shows operators which routes the policy lacks. It is the take's namespace, followed by its route with * in place of
	// possible IDs and secrets. It is empty unless the route falls to "*", the entry for all routes that are not listed.
	unlisted []byte
	refused  *customers.Refused // refused describes the refusal for the log. It is nil if the take is allowed.
}

// observeTake adds a take to the statistics of its buckets, passes it to the observer, and logs its refusal. counter returns the
// statistics for the outcome at an index, or nil if it has none.
func (l *Limiter) observeTake(t *take, counter func(i int) *engine.Outcomes) {
	for i := range t.outcomes {
		if o, c := &t.outcomes[i], counter(i); c != nil && o.Answered() {
			countResult(c, o.Result)
		}
	}
	observer := l.currentObserver()
	if observer != nil {
		observer.ObserveTake(t.caller, t.refused == nil, t.degraded)
		if len(t.unlisted) > 0 {
			observer.ObserveUnlisted(t.unlisted)
		}
	}
	if t.refused == nil {
		return
	}
	if t.refused.Reason == ReasonBlocked {
		l.blocked.Add(1)
	}
	if params := l.customers.NoteRefusal(t.refused); params != "" && observer != nil {
		observer.ObserveParams(params)
	}
}

func countResult(o *engine.Outcomes, r leaky.Result) {
	switch {
	case r.ShadowRefused:
		o.ShadowRefused.Add(1)
	case r.Allowed:
		o.Allowed.Add(1)
	default:
		o.Refused.Add(1)
	}
}

// observeItem does all that follows the decision about a request. It records the names of its periods, logs its warnings, and
// observes it if it is a take.
func (l *Limiter) observeItem(p *engine.InForce, b *Batch, item *Item, refusal int) {
	if item.counts() {
		l.recordNames(item)
	}
	if w := item.plan.Warning; w.Bucket != nil && p.MayWarn(w.Bucket, l.engine.Now()) {
		if len(item.Request.Receipts) > 0 {
			l.engine.Log.Warn("a refund has found no count", "bucket", w.Bucket.Name, "detail", w.Detail)
		} else {
			l.engine.Log.Warn("a bucket does not count the cost of a request", "bucket", w.Bucket.Name, "detail", w.Detail)
		}
	}
	for _, flag := range item.Request.Caller.Flags {
		l.engine.WarnOfMisspelt(p, flag)
	}
	if !item.Takes() {
		return
	}
	if item.Target != "" {
		l.warnOfProxy(p, item)
	}
	t := take{outcomes: upTo(&item.txn, refusal), caller: item.Caller(), degraded: item.txn.Degraded}
	var shape []byte // shape lacks the namespace, for which a refusal has a field of its own.
	if item.plan.Unlisted {
		prefix := item.plan.Namespace.AppendPrefix(b.shape[:0])
		b.shape = item.appendShape(prefix)
		t.unlisted = b.shape
		shape = b.shape[len(prefix):]
	}
	if !item.Decision.Allowed() {
		item.describeRefusal(&b.refused, refusal)
		b.refused.Unlisted = shape
		t.refused = &b.refused
	}
	l.observeTake(&t, func(i int) *engine.Outcomes { return p.BucketOutcomes(item.plan.Buckets[i]) })
	if o := l.currentObserver(); o != nil {
		o.ObserveCaller(t.caller, &item.Request.Caller, l.customers.ShowsAccounts.Load())
	}
	l.observeShadows(item, t.outcomes, shape, &b.refused)
	l.observeSkips(p, item)
	p.NoteTrials(&item.plan)
}

// describeRefusal fills in r for a refused request. at is the index of the bucket that refuses, or -1 if no bucket does.
func (i *Item) describeRefusal(r *customers.Refused, at int) {
	plan, req := &i.plan, i.Request
	*r = customers.Refused{
		Reason: i.Decision.Reason, Route: plan.Route, Credential: req.Caller.Kind(), From: &req.Caller, Caller: plan.Caller,
		Namespace: plan.Namespace.Name, Values: r.Values[:0],
	}
	if plan.BlockedUntil != 0 {
		r.BlockedAmong = plan.Params
	}
	if at < 0 {
		return
	}
	b := plan.Buckets[at]
	r.Bucket = b.Name
	r.OfPolicy = b
	r.Check = &plan.Checks[at]
	r.Params = plan.Params
	r.SetKey(b.Key, b.KeyParams, plan.Params)
	r.Chosen = customers.PeriodChoice{At: plan.Now.Unix(), Claim: req.Claim(b)}
	if req.BillingDay != nil {
		r.Chosen.BillingDay = int(*req.BillingDay)
	}
	for n := range plan.Periods {
		if s := &plan.Periods[n]; s.At == at && s.Name != "" {
			r.Chosen.Key = s.Key
			r.Chosen.Ends = s.End.Unix()
		}
	}
}

// recordNames records the names of the periods in which a request has counted. A name without a count stays a draft, so that
// requests which other buckets refuse leave no names behind.
func (l *Limiter) recordNames(item *Item) {
	for i := range item.plan.Periods {
		s := &item.plan.Periods[i]
		o := &item.txn.Outcomes[s.At]
		if s.Name != "" && item.goesUncounted(s.At) {
			l.engine.NoteGap(s.Name)
		}
		if s.Name == "" || !o.Computed() {
			continue
		}
		if s.Recorded && !l.engine.Names.Has(s.Name) { // The name was removed while the request was under way.
			s.Recorded = false
		}
		hasName := s.Recorded || l.engine.Names.Written(s.Name, item.plan.Now.Unix()) != ""
		if hasName || engine.Used(&item.plan.Checks[s.At].Rule, o) > 0 {
			l.recordName(item, s)
		}
	}
}

// goesUncounted reports whether a full node has failed to store the units that a request has spent in the check at that index.
func (i *Item) goesUncounted(at int) bool {
	if i.txn.Outcomes[at].Cause != txn.Full || i.plan.Checks[at].Cost == 0 {
		return false
	}
	return i.plan.Action == leaky.Charge || i.Decision.Allowed()
}

// recordName records the name of one period if it is new or has changed. Otherwise it only confirms the name.
func (l *Limiter) recordName(item *Item, s *policy.PeriodStep) {
	switch n, expires := item.plan.Record(item.Request, s); {
	case n != "":
		l.engine.RecordName(s, n, expires, item.plan.Now)
	case item.plan.Action.Takes() && !item.Request.Known:
		l.engine.ConfirmName(item.plan.Buckets[s.At], s.Name, item.plan.Now)
	}
}
