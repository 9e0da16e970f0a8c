package engine

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"weir/internal/records"
	"weir/internal/records/names"
	"weir/policy"
	"weir/ring"
)

// The record of a gap lies in the table of names. Its key has the end of the period and the name of the bucket. It expires when
// the next period ends.
//
// Waiting names are only in their node's memory, so a crash would lose them unnoticed. So while a customer's name waits, the node
// keeps a provisional gap, whose key also has the node's name and boot number. That gap counts only when the process is gone.
const (
	gapPrefix         = "weir usage gap "
	gapKey            = gapPrefix + "%d %q"
	provisionalGapKey = gapKey + " unless run %d of %q lives"
)

// gap says that the list of usage for a period lacks a customer, or some of its units.
type gap struct {
	bucket string
	ends   int64 // ends is the end of the period, in Unix seconds.

	// member and boot are the node's name and boot number in a provisional gap. Such a gap stands for customers whose names only
	// that process has in memory, and counts only when the process is gone. member is empty in other gaps.
	member string
	boot   uint64
}

// NoteGap records that the list of a name's period lacks the name, or some of its units. It asks no other node.
func (e *Engine) NoteGap(n names.Name) {
	p := e.Policy()
	b := p.BucketOf(n)
	if b == nil {
		e.noteDormantGap(dormantQuotaOf(p.DormantQuotas(), n), n.Ends())
		return
	}
	if b.Report {
		e.noteGap(p, b, p.Ends(b, n), n.Fields().Day)
	}
}

// noteGap records a gap in the period with that end, unless the next one has ended, too.
func (e *Engine) noteGap(p *policy.Policy, b *policy.Bucket, ends int64, billingDay int) {
	key := fmt.Sprintf(gapKey, ends, b.Name)
	if _, known := e.gaps.Load(key); known {
		return
	}
	e.recordGap(key, p.PeriodEnd(b, billingDay, time.Unix(ends, 0)))
}

// recordGap records the gap with that key, unless it has expired.
func (e *Engine) recordGap(key string, expires time.Time) {
	if !expires.After(e.Now()) {
		return
	}
	if _, isOnItsWay := e.noted.LoadOrStore(key, true); !isOnItsWay {
		e.Cluster.RecordSync().Note(records.Record{Table: records.Names, Key: key, Expires: expires, Urgent: true})
	}
}

// provisionalGap returns the record of the gap that a name would leave if this node crashed. It reports false if no list
// shows the name.
func (e *Engine) provisionalGap(p *policy.Policy, n names.Name) (_ records.Record, isListed bool) {
	b := p.BucketOf(n)
	if b == nil || !b.Report {
		return records.Record{}, false
	}
	self, _ := e.Cluster.View().Member(e.Cluster.Self())
	ends := p.Ends(b, n)
	key := fmt.Sprintf(provisionalGapKey, ends, b.Name, self.Boot, e.Cluster.Self())
	return records.Record{Table: records.Names, Key: key, Expires: p.PeriodEnd(b, n.Fields().Day, time.Unix(ends, 0)), Urgent: true}, true
}

// isReal reports whether a gap is final, or is the provisional gap of a node that has died or is cut off. A living node reports
// its waiting names itself, see [Engine.Backlogs].
func (e *Engine) isReal(g gap) bool {
	m, isMember := e.Cluster.View().Member(g.member)
	return !isMember || m.Boot != g.boot || m.State == ring.Failed
}

func (e *Engine) watchGap(r records.Record) {
	defer e.noted.Delete(r.Key)
	var g gap
	// A final gap has only the first two fields.
	fields, _ := fmt.Sscanf(r.Key, provisionalGapKey, &g.ends, &g.bucket, &g.boot, &g.member)
	if fields < 2 || r.Removed {
		e.gaps.Delete(r.Key)
		return
	}
	e.gaps.Store(r.Key, g)
}

// Gaps returns the sorted names of the reported buckets that have a gap in a running period, or with previous in an ended one.
func (e *Engine) Gaps(previous bool) (buckets []string) {
	now := e.Now().Unix()
	for _, value := range e.gaps.Range {
		g := value.(gap)
		b, exists := e.Policy().Bucket(g.bucket)
		isListed := exists && b.Report
		if hasEnded := g.ends <= now; isListed && hasEnded == previous && e.isReal(g) {
			buckets = append(buckets, g.bucket)
		}
	}
	slices.Sort(buckets)
	return slices.Compact(buckets)
}

// DismissGaps makes all nodes forget that lists lack customers, also after a loss of records. It returns the number of records
// that it has removed.
func (e *Engine) DismissGaps(ctx context.Context) (int, error) {
	// A gap that arrives too late for this is still reported after the dismissal.
	e.gather(ctx, e.Cluster.QueryTimeout(), e.DropsBacklog())
	var batch []records.Record
	for _, known := range []*sync.Map{&e.gaps, &e.lateReports, &e.lostRecords.byKey} {
		for key, value := range known.Range {
			if g, isGap := value.(gap); !isGap || e.isReal(g) {
				batch = append(batch, records.Record{Table: records.Names, Key: key.(string), Removed: true})
			}
		}
	}
	if batch == nil {
		return 0, nil
	}
	_, err := e.Cluster.RecordSync().Write(ctx, batch)
	return len(batch), err
}
