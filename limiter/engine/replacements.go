package engine

// An edit that gives a running quota another name, key or length refills all its customers, which is usually a mistake. A node
// cannot refuse such a policy, because the verdict would depend on what that node has loaded before. So each node that sees the
// edit writes a record. All nodes then report a fault until an operator changes back or dismisses it, or the old counts have
// ended.

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"weir/internal/fair"
	"weir/internal/records"
	"weir/policy"
)

// These records lie in the table of names, and their keys hold all their content.
const (
	replacementPrefix = gapPrefix + "replaced quota "
	replacementKey    = replacementPrefix + "%s %x %x %d %d %q"
)

// replacementKind says what such a record stands for.
type replacementKind string

const (
	// replaced is an edit that has left the counts of a quota behind.
	replaced replacementKind = "edit"
	// changedBack is an edit that undoes a replacement. It is no fault, but lists of usage lack what was counted in between.
	changedBack replacementKind = "return"
	// dismissed ends the earlier records about the same two quotas. Removing those records would not suffice, because a node that
	// was down writes its own when it starts with its old snapshot.
	dismissed replacementKind = "dismissal"
)

// replacement is the content of a record about an edit that has given a running quota another name, key or length, so that all its
// customers start again from 0. Nodes report that as a fault.
type replacement struct {
	// kind says whether the record stands for the edit, for a change back, or for an operator's dismissal of the fault.
	kind     replacementKind
	old, new policy.BucketID // old and new identify the replaced quota and the bucket that has replaced it.
	oldText  string          // oldText describes the old quota in the words of the policy file.

	// at is the time of the dismissal or the edit, in Unix nanoseconds. The latest record about two quotas counts. A node that
	// starts with an edit takes the time of its snapshot.
	at int64
	// countsEnd is when the old counts end, in Unix seconds. Until then, changing back would find them again.
	countsEnd int64

	expires time.Time // expires is when the record expires.
}

func (r replacement) record() records.Record {
	key := fmt.Sprintf(replacementKey, r.kind, r.old, r.new, r.at, r.countsEnd, r.oldText)
	return records.Record{Table: records.Names, Key: key, Expires: r.expires, Urgent: true}
}

// hasQuotasOf reports whether two records are about the same two quotas. Each node notes an edit by itself.
func (r replacement) hasQuotasOf(other replacement) bool {
	return r.old == other.old && r.new == other.new
}

func (e *Engine) watchReplacement(record records.Record) {
	r := replacement{expires: record.Expires}
	_, err := fmt.Sscanf(record.Key, replacementKey, &r.kind, &r.old, &r.new, &r.at, &r.countsEnd, &r.oldText)
	if err != nil || record.Removed {
		e.replacements.Delete(record.Key)
		return
	}
	e.replacements.Store(strings.Clone(record.Key), r)
}

// undismissed returns the latest record for each pair of quotas, unless that record is a dismissal.
func (e *Engine) undismissed() []replacement {
	var all, latest []replacement
	for _, r := range e.replacements.Range {
		all = append(all, r.(replacement))
	}
	slices.SortFunc(all, func(a, b replacement) int {
		return cmp.Or(cmp.Compare(b.at, a.at), cmp.Compare(a.kind, b.kind), cmp.Compare(b.countsEnd, a.countsEnd))
	})
	for _, r := range all {
		if !slices.ContainsFunc(latest, r.hasQuotasOf) {
			latest = append(latest, r)
		}
	}
	return slices.DeleteFunc(latest, func(r replacement) bool { return r.kind == dismissed })
}

// NoteReplacements records the [policy.Policy.Replacements] of the policy in force. editedAt is when the previous policy was last
// in force. A reload calls it by itself. A starting node must call it with the time of its snapshot.
func (e *Engine) NoteReplacements(editedAt time.Time) {
	p, now := e.Policy(), e.Now()
	if hasCounts := e.Cluster.Room().PeriodsOrSlotsUntil() > now.UnixNano(); !hasCounts {
		return
	}
	for _, edit := range p.Replacements() {
		b, _ := p.Bucket(edit.Bucket)
		isEnforcedForLong := edit.IsLong() && !b.Shadow
		if !isEnforcedForLong && !b.Report {
			continue
		}
		for _, r := range e.recordsOf(&edit, editedAt) {
			r.expires = time.Unix(r.countsEnd, 0)
			if b.Report {
				r.expires = r.expires.Add(longestPeriod(b)) // The list of the previous period needs it, too.
			}
			if r.expires.After(now) {
				// The record takes a moment to be written, and the next status must already have the fault.
				e.watchReplacement(r.record())
				e.Cluster.RecordSync().Note(r.record())
			}
		}
	}
}

// recordsOf returns the records for an edit. The replaced quota may itself have replaced earlier quotas. Then the edit either
// changes back to one of those, or continues the mistake. In the second case, its records name the earlier quotas as the replaced
// ones.
func (e *Engine) recordsOf(edit *policy.Replacement, editedAt time.Time) []replacement {
	namesEnd := e.endOfOrphanedNames()
	own := replacement{kind: replaced, old: edit.Old, new: edit.New, oldText: edit.OldText, at: editedAt.UnixNano()}
	own.countsEnd = max(edit.CountsEnd(editedAt).Unix(), namesEnd)
	earlier := slices.DeleteFunc(e.undismissed(), func(r replacement) bool {
		return r.kind != replaced || r.new != edit.Old || r.countsEnd <= editedAt.Unix()
	})
	if len(earlier) == 0 {
		return []replacement{own}
	}
	if slices.ContainsFunc(earlier, func(r replacement) bool { return r.old == edit.New }) {
		if hasCounted := namesEnd > editedAt.Unix(); !hasCounted {
			return nil
		}
		own.kind = changedBack
		return []replacement{own}
	}
	for i := range earlier {
		earlier[i].new = edit.New
		earlier[i].at = own.at
	}
	return earlier
}

// endOfOrphanedNames returns when the last period ends whose bucket the policy no longer has. Only the names know of
// customers with billing days or zones of their own.
func (e *Engine) endOfOrphanedNames() (end int64) {
	p := e.Policy()
	dormant := p.DormantQuotas()
	var pacer fair.Pacer
	for periods := range e.Names.All() {
		pacer.Step()
		for _, n := range periods {
			if p.BucketOf(n) == nil && dormantQuotaOf(dormant, n) == nil {
				end = max(end, n.Ends())
			}
		}
	}
	return end
}

// ReplacedQuota is a quota whose counts the policy in force has left behind.
type ReplacedQuota struct {
	// Old describes the quota in the words of the policy file, and By is the bucket that has replaced it.
	Old string
	By  *policy.Bucket
	// CountsEnd is when the old counts end. After that they are missing only in the list of the previous period.
	CountsEnd time.Time
	// IsChangedBack is true if the edit has undone a mistake. Old is then the mistaken quota, which has counted in between.
	IsChangedBack bool

	// record is the replicated record about the edit. An operator's dismissal writes a copy of it, which ends the fault on all
	// nodes.
	record replacement
}

// ReplacedQuotas returns the replacements that the policy in force has, unless they are dismissed.
func (e *Engine) ReplacedQuotas() (quotas []ReplacedQuota) {
	open := e.undismissed()
	if len(open) == 0 {
		return nil
	}
	p := e.Policy()
	buckets := p.BucketsByID()
	dormant := p.DormantQuotas()
	for _, r := range open {
		isOld := func(q policy.DormantQuota) bool { return q.ID == r.old }
		if buckets[r.new] != nil && buckets[r.old] == nil && !slices.ContainsFunc(dormant, isOld) {
			quotas = append(quotas, ReplacedQuota{r.oldText, buckets[r.new], time.Unix(r.countsEnd, 0), r.kind == changedBack, r})
		}
	}
	return quotas
}

// DismissReplacements makes all nodes stop reporting the [Engine.ReplacedQuotas], and returns their number.
func (e *Engine) DismissReplacements(ctx context.Context) (int, error) {
	var batch []records.Record
	for _, q := range e.ReplacedQuotas() {
		q.record.kind = dismissed
		// The edit may come from a clock that is ahead. At equal times, a dismissal wins.
		q.record.at = max(e.Now().UnixNano(), q.record.at)
		batch = append(batch, q.record.record())
	}
	if batch == nil {
		return 0, nil
	}
	_, err := e.Cluster.RecordSync().Write(ctx, batch)
	return len(batch), err
}
