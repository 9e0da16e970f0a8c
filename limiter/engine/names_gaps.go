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
)

// The record of a gap lies among the names. Its key has the end of the period and the name of the bucket.
// It expires when the next period ends.
const (
	gapPrefix = "weir usage gap "
	gapKey    = gapPrefix + "%d %q"
)

// gap says that the list of a period lacks a customer, or some of its units.
type gap struct {
	bucket string
	ends   int64 // in Unix seconds
}

// NoteGap records that the list of a name's period lacks the name, or some of its units. It asks no other node.
func (e *Engine) NoteGap(n names.Name) {
	p := e.Policy()
	b := p.BucketOf(n)
	if b == nil || !b.Report {
		return
	}
	e.noteGap(p, b, p.Ends(b, n), n.Fields().Day)
}

// noteGap records a gap in the period with that end, unless the next one has ended, too.
func (e *Engine) noteGap(p *policy.Policy, b *policy.Bucket, ends int64, billingDay int) {
	key := fmt.Sprintf(gapKey, ends, b.Name)
	if _, known := e.gaps.Load(key); known {
		return
	}
	expires := p.PeriodEnd(b, billingDay, time.Unix(ends, 0))
	if !expires.After(e.Now()) {
		return
	}
	if _, isOnItsWay := e.noted.LoadOrStore(key, true); !isOnItsWay {
		e.Cluster.RecordSync().Note(records.Record{Table: records.Names, Key: key, Expires: expires, Urgent: true})
	}
}

func (e *Engine) watchGap(r records.Record) {
	defer e.noted.Delete(r.Key)
	var g gap
	if _, err := fmt.Sscanf(r.Key, gapKey, &g.ends, &g.bucket); err != nil || r.Removed {
		e.gaps.Delete(r.Key)
		return
	}
	e.gaps.Store(r.Key, g)
}

// Gaps returns the sorted names of the reported buckets whose running periods lack customers, or whose previous ones do.
func (e *Engine) Gaps(previous bool) (buckets []string) {
	now := e.Now().Unix()
	for _, value := range e.gaps.Range {
		g := value.(gap)
		b, exists := e.Policy().Bucket(g.bucket)
		if hasEnded := g.ends <= now; exists && b.Report && hasEnded == previous {
			buckets = append(buckets, g.bucket)
		}
	}
	slices.Sort(buckets)
	return slices.Compact(buckets)
}

// DismissGaps makes all nodes forget that lists lack customers, and returns the number of such periods.
func (e *Engine) DismissGaps(ctx context.Context) (int, error) {
	e.gather(ctx, e.Cluster.QueryTimeout(), e.DropsBacklog()) // a gap that comes too late is still reported after the dismissal
	var batch []records.Record
	for _, known := range []*sync.Map{&e.gaps, &e.lateReports} {
		for key := range known.Range {
			batch = append(batch, records.Record{Table: records.Names, Key: key.(string), Removed: true})
		}
	}
	if batch == nil {
		return 0, nil
	}
	_, err := e.Cluster.RecordSync().Write(ctx, batch)
	return len(batch), err
}
