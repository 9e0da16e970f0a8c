package limiter

import (
	"weir/internal/engine"
	"weir/internal/records"
	"weir/policy"
)

// recordNames records the names of the periods that a request has counted in. A name without a count stays a
// draft, so that requests which other buckets refuse leave no names behind.
func (l *Limiter) recordNames(item *Item) {
	for i := range item.plan.Periods {
		s := &item.plan.Periods[i]
		o := &item.txn.Outcomes[s.At]
		if s.Name == "" || !o.Computed() {
			continue
		}
		hasName := s.Recorded || l.engine.Names.Written(s.Name, item.plan.Now.Unix()) != ""
		if hasName || engine.Used(&item.plan.Checks[s.At].Rule, o) > 0 {
			l.recordName(item, s)
		}
	}
}

func (l *Limiter) recordName(item *Item, s *policy.PeriodStep) {
	n, expires := item.plan.Record(item.Request, s)
	if n == "" {
		return
	}
	isNew := len(l.engine.Names.Periods(s.Key)) == 0 && !s.HasOverride()
	if isNew && l.engine.NamesAreFull() {
		return
	}
	if l.engine.Names.MayWrite(n, item.plan.Now.Unix()) {
		l.engine.Cluster.NoteRecord(records.Record{Table: records.Names, Key: n.RecordKey(), Value: string(n), Expires: expires})
	}
}
