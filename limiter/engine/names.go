package engine

// A visitor can invent keys whose requests are all refunded. Each key leaves a name, but these names must not keep a customer out
// of the usage list:
//
//   - Near the bound (names_bounds.go), a node removes the names whose counts are 0 (names_unused.go).
//   - A name that finds no capacity waits at its node, which looks at its count later. So does a removed name, at
//     every node, because a take may have raced with the removal (names_waiting.go).
//   - If a name with a count waits in vain, a record says that the list of its period is incomplete (names_gaps.go).
//     A full node writes such a record, too, if it drops a reported count (names_drops.go), or has no capacity for one.
//
// A count can wrongly read 0, as during a split. [Engine.whyZerosMayBeFalse] says when that may be so.
//
// Only /v1/decide and forward auth record names. A name is unused if its customer has neither an override nor usage in
// either period, as after an outsider's refunded requests. From seven eighths of the bound for names on, the nodes
// remove unused ones. The names of a bucket that is no longer reported stay until they expire. A name stays for one
// further period and three hours, so a reported minute has up to 182 for each customer.
//
// Beyond the bound, limits still apply, and customers with an override or a name in the previous period are still
// listed. Other names wait for 30 seconds, and are then left out.
//
// While members are missing, join or leave, counts are lost, or a restore runs, a customer's count may wrongly read 0.
// So nodes then remove no names, and waiting names do not expire. A purge still removes unused names, unless counts are
// lost or a restore runs.
//
// A node that crashes loses its waiting names, and those of its last tenth of a second, or of the last second if all
// nodes crash at once. Such customers keep their counts, and are listed from their next request on. If a name with a
// count had waited for some seconds, the crash leaves a gap.

import (
	"context"
	"strings"
	"time"

	"weir/internal/calendar"
	"weir/internal/records"
	"weir/internal/records/names"
	"weir/policy"
)

// watchNames keeps the index of names, and the gaps, up to date with the cluster's records.
func (e *Engine) watchNames() {
	e.gapRecords.keys = make(map[string]bool)
	e.churns.byPeriod = make(map[periodID]*churn)
	e.Cluster.Records().Watch(records.Names, func(batch []records.Record) {
		for _, r := range batch {
			switch {
			case strings.HasPrefix(r.Key, gapPrefix):
				e.watchGapRecord(r)
			case !r.Removed:
				if n := names.Name(r.Value); e.Names.Set(r.Key, n) {
					e.noteChange(n)
				}
				e.waiting.noteRecord(r.Key)
			default:
				removed := e.Names.Delete(r.Key)
				if hasExpired := r.Value != ""; removed != "" && !hasExpired {
					// The name is cloned, because the original would keep its whole block of memory alive.
					e.wait(names.Name(strings.Clone(string(removed))), wasRemoved)
				}
			}
		}
	})
	e.Cluster.Records().WatchRefused(func(r records.Record) {
		if r.Table == records.Names && r.Value != "" {
			e.NoteGap(names.Name(r.Value))
		}
	})
}

// watchGapRecord handles a record that lies in the table of names, but says what lists or counts lack. The keys of all such
// records begin with gapPrefix. So a node never mistakes one for a name, even if it does not know its kind.
func (e *Engine) watchGapRecord(r records.Record) {
	e.gapRecords.watch(r)
	switch {
	case strings.HasPrefix(r.Key, unlistedPrefix):
		e.watchUnlisted(r)
	case strings.HasPrefix(r.Key, lateReportPrefix):
		e.watchLateReport(r)
	case strings.HasPrefix(r.Key, replacementPrefix):
		e.watchReplacement(r)
	case strings.HasPrefix(r.Key, lostRecordsPrefix):
		e.watchLostRecords(r)
	default:
		e.watchGap(r)
	}
}

// RecordName records the name of a period in which a request has counted. It asks no other node.
func (e *Engine) RecordName(s *policy.PeriodStep, n names.Name, expires, now time.Time) {
	if !s.Recorded && e.mustWait(s) {
		e.wait(n, isNew)
		return
	}
	if s.Recorded && e.postponeName(n, expires, now) {
		return
	}
	if e.Names.MayWrite(n, now.Unix()) && !e.noteName(n, expires) {
		e.wait(n, isNew)
	}
}

// wait adds a name to the waiting names. If too many wait, it records a gap instead.
func (e *Engine) wait(n names.Name, why waitCause) {
	if !e.waiting.add(n, why, e.mostWaiting(why)) {
		e.NoteGap(n)
	}
}

// mustWait reports whether the name of a period that has no record must wait for capacity. A known customer waits only if the
// table is full. A new customer also asks for a sweep.
func (e *Engine) mustWait(s *policy.PeriodStep) bool {
	if isKnown := s.HasOverride() || len(e.Names.Periods(s.Key)) > 0; isKnown {
		return e.tableIsFull()
	}
	e.sweeps.wanted.Store(true)
	return e.newNamesWait()
}

// newNamesWait reports whether the names of new customers must wait, at this node and so probably at all.
func (e *Engine) newNamesWait() bool {
	// Each removed name leaves a marker, and each further name might leave another.
	isFlooded := e.Cluster.Records().Size(records.Names).Markers >= e.MostCustomers()
	return isFlooded || e.NamesAreFull()
}

// noteName queues the record of a name, and reports whether the queue has accepted it.
func (e *Engine) noteName(n names.Name, expires time.Time) bool {
	return e.Cluster.RecordSync().Note(records.Record{Table: records.Names, Key: n.RecordKey(), Value: string(n), Expires: expires})
}

// expiryOf returns when the record of a name expires: after one further period.
func expiryOf(b *policy.Bucket, n names.Name) time.Time {
	return n.Expiry(b.Period.Length() + calendar.LongestShift)
}

// TidyNames looks up dropped and lost counts, removes unused names if that is due, and records the names that wait. Calls must
// not overlap.
func (e *Engine) TidyNames(ctx context.Context) {
	e.lookUpDrops(ctx)
	e.watchLosses(ctx)
	e.ReviewLostRecords()
	e.forgetChurns()
	e.sweepNames(ctx)
	e.waiting.renewGaps()
	began := time.Now()
	if began.Before(e.waiting.restsUntil) {
		return
	}
	e.admitNames(ctx, e.waiting.list())
	// During a disturbance, the same names may wait for hours. So the node rests after a long pass over them.
	if e.isUnsettled() {
		e.waiting.restsUntil = began.Add(min(20*time.Since(began), mergeTime))
	}
}

// SettleNames records the names that wait, or else the gaps that they leave. A node calls it before it leaves, after
// [Engine.Maintain] has returned.
func (e *Engine) SettleNames(ctx context.Context) {
	e.lookUpDrops(ctx)
	e.admitNames(ctx, e.waiting.list())
	e.endWaiting()
	e.endChurns()
	if e.hasReportedBucket() {
		e.Cluster.FlushNotes(ctx) // The node later hands over the records that have not arrived.
	}
}

// endWaiting records the names that still wait, or else gaps. While a count of 0 may be false, an invented name looks like a
// customer's, and no sweep frees capacity. So the names then exceed their bound, until the next sweep.
func (e *Engine) endWaiting() {
	mayExceed := e.isUnsettled() && !e.tableIsFull()
	for _, w := range e.waiting.list() {
		b := e.Policy().BucketOf(w.name)
		if b == nil || w.cause == wasRemoved { // A removed name also waits at the other nodes.
			continue
		}
		if !mayExceed || !e.noteName(w.name, expiryOf(b, w.name)) {
			e.NoteGap(w.name)
		}
		e.waiting.remove(w)
	}
}
