package disk

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"iter"
	"math/rand/v2"
	"os"
	"time"

	"weir/cluster/internal/holder"
	"weir/cluster/internal/merge"
	"weir/cluster/snapshot"
	"weir/internal/fair"
	"weir/ring"
)

// The trailer of a snapshot has the snapshot's ID in 8 bytes, and the IDs of all members. Deltas follow, with the lineage of each
// partition and with its local decisions.

// Save writes a snapshot with a note, which [Disk.Load] returns. It returns the number of words. It cuts the note
// where blocks and note together exceed [snapshot.MaxText].
func (d *Disk) Save(path, note string) (int, error) { return d.save(path, note, func() {}) }

// save does the work of Save. It calls finishing when it has read all partitions, before it replaces the old file.
func (d *Disk) save(path, note string, finishing func()) (int, error) {
	d.snapshotting <- struct{}{}
	defer func() { <-d.snapshotting }()
	n, err := d.writeSnapshot(path, note, finishing)
	if err != nil {
		_ = d.SaveChanges() // The changes may still fit, and a node that stops has no other chance.
	}
	return n, err
}

func (d *Disk) writeSnapshot(path, note string, finishing func()) (int, error) {
	clock, run := d.local.SavingClock(), d.beginSnapshot(path, note)
	var deltas trailerDeltas
	trailer := func(yield func([]byte) bool) {
		finishing()
		d.completeChangeLog(run)
		more := yield(merge.AppendMembers(binary.BigEndian.AppendUint64(nil, run.id), d.node.MemberIDs()))
		for _, encoded := range deltas.encoded {
			more = more && yield(encoded)
		}
	}
	n, err := snapshot.Save(path, d.local.Origin, clock, d.local.Text(note, clock), d.entries(clock.Deciding, &deltas), trailer)
	if err == nil {
		d.noteSaved(clock)
		err = d.endSnapshot(run)
	}
	if err != nil {
		return 0, fmt.Errorf("cluster: %w", err)
	}
	return n + deltas.aloneWords, nil
}

// trailerDeltas keeps the deltas of a trailer until the words are written. It keeps them encoded: while a node is missing, copies
// of all journals would take over 50 MB. A delta here has the history of one partition's counts, or the decisions that the node
// made without a holder. The trailer is the part of a snapshot after its words.
type trailerDeltas struct {
	encoded [][]byte
	// aloneWords is the number of words in the deltas of local decisions. Save includes them in the number of words that it
	// reports.
	aloneWords int
}

func (t *trailerDeltas) add(delta merge.Delta) {
	t.encoded = append(t.encoded, bytes.Clone(delta.Append(nil))) // Clone drops the spare capacity.
	if delta.Alone {
		t.aloneWords += delta.Lineage.Words()
	}
}

// entries returns an iterator over the words of all partitions, which also collects their deltas for the trailer.
func (d *Disk) entries(at int64, deltas *trailerDeltas) iter.Seq[snapshot.Entry] {
	return func(yield func(snapshot.Entry) bool) {
		*deltas = trailerDeltas{}
		var pacer fair.Pacer
		asked := d.node.Requests()
		for i := range uint32(ring.Partitions) {
			// Yield the CPU only while requests arrive. A node that stops has no requests, and little time.
			if now := d.node.Requests(); now != asked {
				asked = now
				pacer.Rest()
			}
			var delta, alone merge.Delta
			var ok, decidedAlone bool
			d.node.With(i, func(p *holder.Partition) {
				delta, ok = p.Whole(at) // This is a copy, so that no decision waits for the disk.
				alone, decidedAlone = p.LocalDelta()
			})
			if ok && delta.Lineage.Known() {
				deltas.add(merge.Delta{Partition: delta.Partition, Revises: true, Lineage: delta.Lineage})
			}
			if decidedAlone {
				deltas.add(alone)
			}
			for _, w := range delta.Words {
				if !yield(snapshot.Entry{Partition: delta.Partition, Fingerprint: w.Fingerprint, Word: w.Word}) {
					return
				}
			}
		}
	}
}

// Saved returns the wall time of the last state that this node has saved or loaded, or zero.
func (d *Disk) Saved() time.Time {
	if at := d.saved.Load(); at != 0 {
		return time.Unix(0, at)
	}
	return time.Time{}
}

func (d *Disk) noteSaved(clock snapshot.Clock) { d.saved.Store(clock.Wall) }

// snapshotRate is the average number of bytes a second that regular snapshots may take. The change log has the
// changes in between.
const snapshotRate = 100_000

// Checkpoint is Save for periodic calls. It only adds the blocks and the note to the change log while the last snapshot is too
// large to be written again so soon, and the change log is less than twice its size.
func (d *Disk) Checkpoint(path, note string) error {
	if file, err := os.Stat(path); err == nil && d.canPostpone(path, file.Size()) && d.SaveNote(note) == nil {
		return nil
	}
	_, err := d.save(path, note, func() {
		// A copy that was just deleted here may be on no other disk yet, so keep the old file for a moment.
		select {
		case <-time.After(holder.KeepCleared - d.node.SinceCleared()):
		case <-d.local.Closed:
		}
	})
	return err
}

// newSnapshotID returns the ID by which a change log names a snapshot.
func newSnapshotID() uint64 { return rand.Uint64() }
