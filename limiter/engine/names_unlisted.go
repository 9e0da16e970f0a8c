package engine

import (
	"strings"
	"time"

	"weir/internal/calendar"
	"weir/internal/records"
	"weir/policy"
)

// unlistedPrefix begins the key of a record that says that a bucket has counts without names. If an edit adds report to a bucket,
// its earlier counts get names only with their next request. The record lasts until the last of these periods has ended, so nodes
// that start later learn of it, too. Its key ends with the name of the bucket.
const unlistedPrefix = gapPrefix + "unlisted "

// lateReportPrefix begins the key of a second record, which makes lists of usage incomplete. It lasts one period longer, for the
// list of the previous period. It is separate so that an operator can dismiss it without making previews trust the names.
const lateReportPrefix = gapPrefix + "late report "

// UnlistedUntil returns until when a reported bucket may have running counts without names, or zero if it has none.
func (e *Engine) UnlistedUntil(b *policy.Bucket, now time.Time) time.Time {
	value, _ := e.unlisted.Load(b.Name)
	if until, _ := value.(time.Time); until.After(now) {
		return until
	}
	return time.Time{}
}

// noteUnlisted records the buckets to which an edit adds report.
func (e *Engine) noteUnlisted(before, after *policy.Policy, now time.Time) {
	for _, b := range after.Buckets {
		was, existed := before.Bucket(b.Name)
		becomesReported := existed && b.Report && !was.Report
		if becomesReported && b.KeepsCountsOf(was) {
			e.noteReported(b, now)
		}
	}
}

// noteNewlyReported records the buckets to which an edit has added report while the node was down, or had no valid file for them.
func (e *Engine) noteNewlyReported() {
	for _, b := range e.Policy().NewlyReported() {
		e.noteReported(b, e.Now())
	}
}

// noteReported records that a bucket is reported from now on, and has earlier counts.
func (e *Engine) noteReported(b *policy.Bucket, now time.Time) {
	until := now.Add(longestPeriod(b))
	e.unlisted.Store(b.Name, until)
	e.Cluster.RecordSync().Note(records.Record{Table: records.Names, Key: unlistedPrefix + b.Name, Expires: until, Urgent: true})

	late := records.Record{Table: records.Names, Key: lateReportPrefix + b.Name, Expires: until.Add(longestPeriod(b)), Urgent: true}
	e.lateReports.Store(late.Key, late.Expires)
	e.Cluster.RecordSync().Note(late)
}

// longestPeriod returns how long a running period of the bucket can still last. Requests may have brought any billing day.
func longestPeriod(b *policy.Bucket) time.Duration {
	length := b.Period.Length()
	return length + min(length, calendar.LongestShift)
}

// IsReportedLate reports whether the running periods of a bucket, or with previous the periods before them, may have begun before
// the bucket was reported.
func (e *Engine) IsReportedLate(b *policy.Bucket, previous bool) bool {
	value, _ := e.lateReports.Load(lateReportPrefix + b.Name)
	until, _ := value.(time.Time)
	if !previous {
		until = until.Add(-longestPeriod(b))
	}
	return until.After(e.Now())
}

func (e *Engine) watchLateReport(r records.Record) {
	if r.Removed {
		e.lateReports.Delete(r.Key)
		return
	}
	e.lateReports.Store(strings.Clone(r.Key), r.Expires)
}

func (e *Engine) watchUnlisted(r records.Record) {
	if !r.Removed {
		e.unlisted.Store(strings.Clone(strings.TrimPrefix(r.Key, unlistedPrefix)), r.Expires)
	}
}
