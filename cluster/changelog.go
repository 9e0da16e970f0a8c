package cluster

import (
	"encoding/binary"
	"fmt"
	"sync"
	"time"

	"weir/cluster/snapshot"
	"weir/internal/changelog"
	"weir/internal/merge"
)

// SaveChangesEvery is how often to call [Cluster.SaveChanges], so that a crash loses less than a second.
const SaveChangesEvery = 500 * time.Millisecond

// A frame of the change log begins with the deciding clock and the wall clock, in 8 bytes each, and the roster.
const (
	recordsFrame changelog.Kind = 1 // then records of partitions
	textFrame    changelog.Kind = 2 // then what a snapshot has as its text
	rollFrame    changelog.Kind = 3 // then a roster.Saved in JSON; earlier releases skip it

	frameSize = 256 << 10 // bytes after which the next frame begins
)

func changeLogOf(path string) string { return path + ".changes" }

// disk is the change log beside the snapshot.
type disk struct {
	mu       sync.Mutex // held while writing; decisions never take it
	path     string     // of the snapshot
	writer   *changelog.Writer
	snapshot time.Time // when this node wrote the last one
	roll     string    // as the change log has it since the last snapshot began

	loaded struct { // by Restore
		path     string
		snapshot uint64
		size     int64 // of the change log
		damaged  bool  // the change log has a gap, which only whole partitions make up for
	}
}

// KeepChangeLog has [Cluster.SaveChanges] continue the snapshot at path, in the file path.changes. Call it after
// [Cluster.Restore], or if there is no snapshot. A second call does nothing.
func (c *Cluster) KeepChangeLog(path string) {
	d := &c.disk
	d.mu.Lock()
	defer d.mu.Unlock()
	switch {
	case d.writer != nil:
	case d.loaded.path == path:
		c.beginChangeLog(path, changelog.NewWriter(changeLogOf(path), d.loaded.snapshot, d.loaded.size), d.loaded.damaged)
	default:
		c.beginChangeLog(path, changelog.NewWriter(changeLogOf(path), c.noSnapshot(), 0), true)
	}
}

// beginChangeLog must be called with disk.mu held. whole says that the disk lacks the present state.
func (c *Cluster) beginChangeLog(path string, w *changelog.Writer, whole bool) {
	c.disk.path, c.disk.writer = path, w
	c.disk.roll = ""
	for i := range c.partitions {
		p := &c.partitions[i]
		p.mu.Lock()
		p.KeepChangeLog(whole)
		p.mu.Unlock()
	}
}

// noSnapshot returns the ID by which a change log says that it begins with an empty node.
func (c *Cluster) noSnapshot() uint64 { return c.config.HashKey }

// CloseChangeLog closes the change log, if there is one.
func (c *Cluster) CloseChangeLog() error {
	d := &c.disk
	d.mu.Lock()
	defer d.mu.Unlock()
	w := d.writer
	if d.writer = nil; w == nil {
		return nil
	}
	return w.Close()
}

// SaveChanges adds all changed counts of periods to the change log, and every other changed bucket that was lowered
// or takes 30 seconds or more to drain. After an error, the next call makes up for it.
func (c *Cluster) SaveChanges() error {
	c.disk.mu.Lock()
	defer c.disk.mu.Unlock()
	if err := c.saveChanges(); err != nil {
		return fmt.Errorf("cluster: %w", err)
	}
	return nil
}

// saveChanges must be called with disk.mu held.
func (c *Cluster) saveChanges() error {
	w := c.disk.writer
	if w == nil {
		return nil
	}
	if err := w.Sync(); err != nil { // what an earlier call has left
		return err
	}
	clock, changed := c.savingClock(), false
	frame := c.beginFrame(clock)
	empty := len(frame)
	if err := c.saveRoll(frame); err != nil {
		return err
	}
	for i := range c.partitions {
		p := &c.partitions[i]
		p.mu.Lock()
		r, ok := p.Unsaved(clock.Deciding)
		p.mu.Unlock()
		if ok {
			frame, changed = r.Append(frame), true
		}
		if len(frame) >= frameSize || i == len(c.partitions)-1 && len(frame) > empty {
			if err := w.Append(recordsFrame, frame); err != nil {
				return err
			}
			frame = frame[:empty]
		}
	}
	err := w.Sync()
	if err == nil && changed {
		c.noteSaved(clock)
	}
	return err
}

func (c *Cluster) beginFrame(clock snapshot.Clock) []byte {
	b := binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(nil, uint64(clock.Deciding)), uint64(clock.Wall))
	return merge.AppendMembers(b, c.peers.Roster(c.now()))
}

// SaveNote is SaveChanges, and also adds the blocks and a note for [Cluster.Restore].
func (c *Cluster) SaveNote(note string) error {
	d := &c.disk
	d.mu.Lock()
	defer d.mu.Unlock()
	if err := c.saveChanges(); err != nil || d.writer == nil {
		return err
	}
	clock := c.savingClock()
	err := d.writer.Append(textFrame, append(c.beginFrame(clock), c.text(note, clock)...))
	if err == nil {
		err = d.writer.Sync()
	}
	if err == nil {
		c.noteSaved(clock)
	}
	return err
}

// canPostpone reports whether the change log may go on instead of a new snapshot of about that size.
func (d *disk) canPostpone(path string, size int64) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.writer != nil && d.path == path && d.writer.Size() < 2*size && time.Since(d.snapshot) < time.Duration(size/snapshotRate)*time.Second
}

// snapshotRun is a snapshot that is being written, as the change log sees it. The change log goes on meanwhile. It is replayed
// from the snapshot's beginning, so it must be no older than the snapshot's end.
type snapshotRun struct {
	id       uint64
	logged   bool  // a change log continues this file
	marked   bool  // and has all changes since the beginning
	position int64 // of the mark
}

func (d *disk) beginSnapshot(path string) *snapshotRun {
	d.mu.Lock()
	defer d.mu.Unlock()
	s := &snapshotRun{id: newSnapshotID(), logged: d.writer != nil && d.path == path}
	if s.logged {
		position, err := d.writer.Mark(s.id)
		s.position, s.marked = position, err == nil
		d.roll = ""
	}
	return s
}

// completeChangeLog writes the changes that the snapshot may have. If that fails, the snapshot gets an ID
// that the change log does not name.
func (c *Cluster) completeChangeLog(s *snapshotRun) {
	c.disk.mu.Lock()
	defer c.disk.mu.Unlock()
	if s.marked = s.marked && c.saveChanges() == nil; !s.marked {
		s.id = newSnapshotID()
	}
}

// endSnapshot removes what the snapshot has made needless from the change log.
func (c *Cluster) endSnapshot(s *snapshotRun) error {
	d := &c.disk
	d.mu.Lock()
	defer d.mu.Unlock()
	if !s.logged || d.writer == nil {
		return nil
	}
	d.snapshot = time.Now()
	if s.marked {
		return d.writer.Trim(s.position)
	}
	_ = d.writer.Close() // SaveChanges has reported what is wrong with it
	c.beginChangeLog(d.path, changelog.NewWriter(changeLogOf(d.path), s.id, 0), true)
	return nil
}
