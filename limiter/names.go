package limiter

import (
	"weir/internal/names"
	"weir/internal/records"
	"weir/policy"
)

// MaxNames is the number of counters beyond which a cluster keeps names only for customers that have an override, or
// had a name in the previous period.
const MaxNames = 1 << 20

func (l *Limiter) watchNames() {
	l.cluster.Records().Watch(records.Names, func(batch []records.Record) {
		for _, r := range batch {
			if r.Removed {
				r.Value = ""
			}
			l.names.Set(r.Key, names.Name(r.Value))
		}
	})
}

// recordNames records the names of the periods that a request has counted in. A name without a count stays a
// draft, so that requests which other buckets refuse leave no names behind.
func (l *Limiter) recordNames(item *Item) {
	for i := range item.plan.Periods {
		s := &item.plan.Periods[i]
		o := &item.txn.Outcomes[s.At]
		if s.Name == "" || !o.Computed() {
			continue
		}
		hasName := s.Recorded || l.names.Written(s.Name, item.plan.Now.Unix()) != ""
		if hasName || used(&item.plan.Checks[s.At].Rule, o) > 0 {
			l.recordName(item, s)
		}
	}
}

func (l *Limiter) recordName(item *Item, s *policy.PeriodStep) {
	n, expires := item.plan.Record(item.Request, s)
	if n == "" {
		return
	}
	isNew := len(l.names.Periods(s.Key)) == 0 && !s.HasOverride()
	if isNew && l.NamesAreFull() {
		return
	}
	if l.names.MayWrite(n, item.plan.Now.Unix()) {
		l.cluster.NoteRecord(records.Record{Table: records.Names, Key: n.RecordKey(), Value: string(n), Expires: expires})
	}
}
