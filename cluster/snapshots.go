package cluster

import (
	"encoding/binary"
	"fmt"
	"iter"
	"math/rand/v2"
	"os"
	"time"

	"weir/cluster/blocks"
	"weir/cluster/holder"
	"weir/cluster/snapshot"
	"weir/internal/fair"
	"weir/internal/merge"
	"weir/ring"
)

// The annex of a snapshot has its ID in 8 bytes, the roster, and records with the history of each partition and
// with its local decisions.

// origin identifies this cluster in snapshots.
func (c *Cluster) origin() snapshot.Origin {
	return snapshot.Origin{HashKey: c.config.HashKey, Format: ring.Format, Partitions: ring.Partitions}
}

const _ = uint(snapshot.MaxText - blocks.MaxText) // compiles only if the text can hold all blocks

// Save writes the words of all partitions and copies on this node, and the blocks, to a
// file. It returns the number of words.
func (c *Cluster) Save(path string) (int, error) { return c.SaveWithNote(path, "") }

// SaveWithNote is Save with a text of the caller, which [Cluster.Restore] returns. It cuts the note
// where blocks and note together exceed [snapshot.MaxText].
func (c *Cluster) SaveWithNote(path, note string) (int, error) { return c.save(path, note, func() {}) }

// save calls finishing when it has read all partitions, before it replaces the old file.
func (c *Cluster) save(path, note string, finishing func()) (int, error) {
	n, err := c.writeSnapshot(path, note, finishing)
	if err != nil {
		_ = c.SaveChanges() // they may still fit, and a node that stops has no other chance
	}
	return n, err
}

func (c *Cluster) writeSnapshot(path, note string, finishing func()) (int, error) {
	clock, run := c.savingClock(), c.disk.beginSnapshot(path)
	var records []merge.Record
	annex := func(yield func([]byte) bool) {
		finishing()
		c.completeChangeLog(run)
		more := yield(merge.AppendMembers(binary.BigEndian.AppendUint64(nil, run.id), c.peers.Roster(c.now())))
		for i := range records {
			more = more && yield(records[i].Append(nil))
		}
	}
	n, err := snapshot.SaveWithAnnex(path, c.origin(), clock, c.text(note, clock), c.entries(clock.Deciding, &records), annex)
	if err == nil {
		c.noteSaved(clock)
		err = c.endSnapshot(run)
	}
	if err != nil {
		return 0, fmt.Errorf("cluster: %w", err)
	}
	for _, r := range records {
		if r.Alone {
			n += r.History.Words()
		}
	}
	return n, nil
}

// savingClock reads the deciding clock first, so that time between the readings makes buckets fuller, not emptier.
func (c *Cluster) savingClock() snapshot.Clock {
	at := c.clock()
	return snapshot.Clock{Deciding: at, Wall: c.config.Wall().UnixNano()}
}

// text returns the size of the blocks, the blocks, and the note.
func (c *Cluster) text(note string, clock snapshot.Clock) string {
	blocked := c.blocks.Encode(c.blocks.Entries(), clock.Deciding)
	text := string(binary.AppendUvarint(nil, uint64(len(blocked)))) + blocked + note
	return text[:min(len(text), snapshot.MaxText)]
}

// entries returns the words of all partitions, and collects the records that go with them.
func (c *Cluster) entries(at int64, records *[]merge.Record) iter.Seq[snapshot.Entry] {
	return func(yield func(snapshot.Entry) bool) {
		*records = nil
		var pacer fair.Pacer
		asked := c.stats.asked()
		for i := range c.partitions {
			if now := c.stats.asked(); now != asked { // a node that stops has no requests, and little time
				asked = now
				pacer.Rest()
			}
			p := &c.partitions[i]
			p.mu.Lock()
			r, ok := p.Whole(at) // a copy, so that no decision waits for the disk
			alone, decidedAlone := p.Alone()
			p.mu.Unlock()
			if ok && r.History.Known() {
				*records = append(*records, merge.Record{Partition: r.Partition, Revises: true, History: r.History})
			}
			if decidedAlone {
				*records = append(*records, alone)
			}
			for _, w := range r.Words {
				if !yield(snapshot.Entry{Partition: r.Partition, Fingerprint: w.Fingerprint, Word: w.Word}) {
					return
				}
			}
		}
	}
}

// Saved returns the wall time of the last state that this node has saved or loaded, or zero.
func (c *Cluster) Saved() time.Time {
	if at := c.saved.Load(); at != 0 {
		return time.Unix(0, at)
	}
	return time.Time{}
}

func (c *Cluster) noteSaved(clock snapshot.Clock) { c.saved.Store(clock.Wall) }

// snapshotRate is the average number of bytes a second that regular snapshots may take. The change log has the
// changes in between.
const snapshotRate = 100_000

// Checkpoint is SaveWithNote for regular calls. While the last snapshot is too large to be written again so
// soon, and the change log is smaller than two of it, Checkpoint only adds blocks and note to the change log.
func (c *Cluster) Checkpoint(path, note string) error {
	if file, err := os.Stat(path); err == nil && c.disk.canPostpone(path, file.Size()) && c.SaveNote(note) == nil {
		return nil
	}
	_, err := c.save(path, note, func() {
		// A copy that was just deleted here may be on no other disk yet.
		select {
		case <-time.After(time.Duration(c.cleared.Load()-c.now()) + holder.KeepCleared):
		case <-c.stop:
		}
	})
	return err
}

// newSnapshotID returns the ID by which a change log names a snapshot.
func newSnapshotID() uint64 { return rand.Uint64() }
