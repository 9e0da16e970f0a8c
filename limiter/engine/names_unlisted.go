package engine

import (
	"strings"
	"time"

	"weir/internal/calendar"
	"weir/internal/records"
	"weir/policy"
)

// A count from before an edit added report has no name until its next request. A record says so until the last of these
// periods has ended, also to nodes that start later. Its key ends with the name of the bucket.
//
// Only a reload leaves the record. A node that starts with the edit does not know the policy that it had before.
const unlistedPrefix = gapPrefix + "unlisted "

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
		if !becomesReported || !b.KeepsCountsOf(was) {
			continue
		}
		length := b.Period.Length() // requests may have brought any billing day
		until := now.Add(length + min(length, calendar.LongestShift))
		e.unlisted.Store(b.Name, until)
		e.Cluster.RecordSync().Note(records.Record{Table: records.Names, Key: unlistedPrefix + b.Name, Expires: until, Urgent: true})
	}
}

func (e *Engine) watchUnlisted(r records.Record) {
	if !r.Removed {
		e.unlisted.Store(strings.Clone(strings.TrimPrefix(r.Key, unlistedPrefix)), r.Expires)
	}
}
