package limiter

import (
	"time"

	"weir/internal/txn"
	"weir/policy"
)

// Observer learns of each take, whichever way it came in. Its methods must be quick.
type Observer interface {
	Record(caller uint64, allowed, degraded bool) // the caller is a hash, or 0
	RecordParams(params string)                   // of a [Refusal] that has any
	RecordUnlisted(route []byte)                  // the shape of a route that falls to "*"; valid during the call
	RecordCall(took time.Duration)
}

// Observe replaces the limiter's observer.
func (l *Limiter) Observe(o Observer) { l.observer.Store(&o) }

// RecordCall tells the observer how long a front took to answer a call.
func (l *Limiter) RecordCall(took time.Duration) {
	if o := l.observer.Load(); o != nil {
		(*o).RecordCall(took)
	}
}

// take is a decided take of any way in.
type take struct {
	outcomes []txn.Outcome
	caller   uint64 // its hash, if operators can block it
	degraded bool
	unlisted []byte   // the shape of its route, if that falls to "*"
	refused  *refused // nil if it is allowed
}

// record writes a take to the counters, the activity and the journal of refusals. counter returns the
// counters of the outcome at an index, or nil if it has none.
func (l *Limiter) record(t *take, counter func(i int) *Outcomes) {
	for i := range t.outcomes {
		if o, c := &t.outcomes[i], counter(i); c != nil && o.Answered() {
			c.add(o.Result)
		}
	}
	observer := l.observer.Load()
	if observer != nil {
		(*observer).Record(t.caller, t.refused == nil, t.degraded)
		if len(t.unlisted) > 0 {
			(*observer).RecordUnlisted(t.unlisted)
		}
	}
	if t.refused == nil {
		return
	}
	if t.refused.reason == ReasonBlocked {
		l.blocked.Add(1)
	}
	t.refused.unlisted = t.unlisted
	if params := l.journal.add(t.refused, l.now(), l.Policy(), l.keys); params != "" && observer != nil {
		(*observer).RecordParams(params)
	}
}

// recordItem records a decided request: the names of its periods, its warning, and the take.
func (l *Limiter) recordItem(p *inForce, b *Batch, item *Item, refusal int) {
	if item.counts() {
		l.recordNames(item)
	}
	if w := item.plan.Warning; w.Bucket != nil {
		l.logWarning(p, w)
	}
	if !item.Takes() {
		return
	}
	t := take{outcomes: upTo(&item.txn, refusal), caller: item.Caller(), degraded: item.txn.Degraded}
	if !item.Decision.Allowed() {
		l.describeRefusal(&b.refused, item, refusal)
		t.refused = &b.refused
	}
	if item.plan.Unlisted {
		b.shape = item.appendShape(b.shape[:0])
		t.unlisted = b.shape
	}
	l.record(&t, func(i int) *Outcomes { return p.counters[item.plan.Buckets[i].Index].Outcomes })
}

// describeRefusal fills in r for a request that the bucket at that index refuses, or none if it is -1.
func (l *Limiter) describeRefusal(r *refused, item *Item, at int) {
	plan, req := &item.plan, item.Request
	*r = refused{
		reason: item.Decision.Reason, route: plan.Route, credential: req.Caller.Kind(), from: &req.Caller, caller: plan.Caller,
		values: r.values[:0],
	}
	if plan.BlockedUntil != 0 {
		r.blockedBy = l.blockingParam(plan.Params)
	}
	if at < 0 {
		return
	}
	b := plan.Buckets[at]
	r.bucket = b.Name
	r.check = &plan.Checks[at]
	r.setKey(b.Key, b.KeyParams, plan.Params)
	r.chosen = periodChoice{at: plan.Now.Unix(), claim: req.Claim(b)}
	if req.BillingDay != nil {
		r.chosen.billingDay = int(*req.BillingDay)
	}
	for i := range plan.Periods {
		if s := &plan.Periods[i]; s.At == at && s.Name != "" {
			r.chosen.key = s.Key
			r.chosen.ends = s.End.Unix()
		}
	}
}

// logWarning logs at most one warning for each bucket and hour.
func (l *Limiter) logWarning(p *inForce, w policy.Warning) {
	hour := l.now().Unix() / 3600
	if last := &p.warned[w.Bucket.Index]; last.Load() != hour && last.Swap(hour) != hour {
		l.log.Warn("a bucket does not count the cost of a request", "bucket", w.Bucket.Name, "detail", w.Detail)
	}
}
