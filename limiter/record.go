package limiter

import (
	"time"

	"weir/internal/txn"
)

// OnDecision makes the limiter call f for each take, whichever way it came in. The caller is a hash, or
// 0. A further call replaces f.
func (l *Limiter) OnDecision(f func(caller uint64, allowed, degraded bool)) { l.onDecision.Store(&f) }

// take is a decided take of any way in.
type take struct {
	outcomes []txn.Outcome
	caller   uint64 // its hash, if operators can block it
	degraded bool
	refused  *refused  // nil if it is allowed
	at       time.Time // of a refusal; default: now
}

// record writes a take to the counters, the activity and the journal of refusals. counter returns the
// counters of the outcome at an index, or nil if it has none.
func (l *Limiter) record(t *take, counter func(i int) *Outcomes) {
	for i := range t.outcomes {
		if o, c := &t.outcomes[i], counter(i); c != nil && o.Answered() {
			c.add(o.Result)
		}
	}
	if f := l.onDecision.Load(); f != nil {
		(*f)(t.caller, t.refused == nil, t.degraded)
	}
	if t.refused == nil {
		return
	}
	if t.refused.reason == ReasonBlocked {
		l.blocked.Add(1)
	}
	if t.at.IsZero() {
		t.at = l.now()
	}
	l.journal.add(t.refused, t.at, l.Policy(), l.keys)
}
