package engine

// A node whose file of records is gone usually gets them back from its peers. But if all nodes have lost that file, the
// overrides and names are gone, and the new records that soon follow would hide that.
//
// So such a node writes a loss record with two instants from its snapshot: when its newest record was written, and when it last
// saved. Another node removes the loss record if it has had a record from between those instants. A node that had stopped, hung
// or been cut off earlier has none, and so lacks the later records. If no node has one, the loss record stays until an operator
// dismisses it.

import (
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"weir/internal/records"
)

// A loss record lies in the table of names, and never expires. Its key ends with the two instants, in Unix nanoseconds.
const (
	lostRecordsPrefix = gapPrefix + "lost records "
	lostRecordsKey    = lostRecordsPrefix + "%d %d"
)

// lostRecords is what a node knows about loss records. A node writes one if it starts without its records, such as overrides. A
// peer that still has the lost records removes the loss record. Otherwise it stays, and shows operators a fault.
type lostRecords struct {
	// byKey maps the key of each loss record to its *lossRecord.
	byKey sync.Map
	// newestBeforeLosses is when this node's newest record was written, as of its last review that found no loss record, in Unix
	// nanoseconds. It can prove that this node has the lost records, even if that newest record has expired since.
	newestBeforeLosses atomic.Int64
}

// lossRecord is the content of a loss record, by which a node reports that it has started without its records, such as overrides.
type lossRecord struct {
	// newest is when that node's newest record was written, and saved is when that node last saved. Both are Unix nanoseconds. A
	// peer that has had a record from between them also has the lost ones.
	newest, saved int64
	// isConfirmed is true if this node has looked for the lost records, and did not have them. Only then does it report a fault.
	isConfirmed atomic.Bool
}

// covers reports whether a record was written between the two instants. The instant 0 stands for no record.
func (l *lossRecord) covers(written int64) bool {
	return max(l.newest, 1) <= written && written <= l.saved
}

func (e *Engine) watchLostRecords(r records.Record) {
	loss := new(lossRecord)
	if _, err := fmt.Sscanf(r.Key, lostRecordsKey, &loss.newest, &loss.saved); err != nil || r.Removed {
		e.lostRecords.byKey.Delete(r.Key)
		return
	}
	e.lostRecords.byKey.LoadOrStore(strings.Clone(r.Key), loss)
}

// NoteLostRecords records that this node has started without the records that it had when it last saved. newest is
// when the latest of them was written, or the Unix epoch if the snapshot does not say.
func (e *Engine) NoteLostRecords(newest, saved time.Time) {
	// The newest record may come from a clock that is ahead.
	key := fmt.Sprintf(lostRecordsKey, newest.UnixNano(), max(newest.UnixNano(), saved.UnixNano()))
	loss := records.Record{Table: records.Names, Key: key, Urgent: true}
	e.watchLostRecords(loss) // The record takes a moment to be written.
	e.Cluster.RecordSync().Note(loss)
}

// ReviewLostRecords removes the loss records whose lost records this node has, and confirms the others. A starting node calls it
// once it has the records of its peers. Each loss record costs a pass over all records.
func (e *Engine) ReviewLostRecords() {
	set := e.Cluster.Records()
	newest := set.NewestChange()
	earlier := e.lostRecords.newestBeforeLosses.Load()
	for key, value := range e.lostRecords.byKey.Range {
		newest = earlier // The newest record may be the loss record itself.
		loss := value.(*lossRecord)
		hasThem := loss.covers(earlier) || set.HasChangeBetween(loss.newest, loss.saved)
		loss.isConfirmed.Store(!hasThem)
		if hasThem {
			e.Cluster.RecordSync().Note(records.Record{Table: records.Names, Key: key.(string), Removed: true, Urgent: true})
		}
	}
	e.lostRecords.newestBeforeLosses.Store(newest)
}

// LacksRecords reports whether a node has lost its records, and no peer had supplied them at the last review.
func (e *Engine) LacksRecords() bool {
	for _, loss := range e.lostRecords.byKey.Range {
		if loss.(*lossRecord).isConfirmed.Load() {
			return true
		}
	}
	return false
}
