package disk

import (
	"encoding/binary"
	"encoding/json/v2"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"time"

	"weir/cluster/internal/holder"
	"weir/cluster/internal/membership"
	"weir/cluster/internal/merge"
	"weir/cluster/snapshot"
	"weir/internal/records/blocks"
	"weir/internal/storage/changelog"
	"weir/internal/storage/roster"
	"weir/internal/storage/statefiles"
	"weir/ring"
)

// A wrong clock erases no count that another node has. Suppose that a node starts with a clock that is a month ahead.
// This month's counts in its snapshot then seem to have expired. They return with the copy of a node whose clock is
// right, and add up with what was used meanwhile. Operators' blocks return in the same way. A count is lost only if
// every node that saved it has a wrong clock. With --replicas 0, one wrong clock is enough for that.

// stored is what a pass through the files has read so far, besides the words of the partitions. The files are a snapshot and the
// change log that continues it. A delta is a change of one partition.
type stored struct {
	now snapshot.Clock // now is the moment of loading, to which all words are converted.
	// id is the ID of the snapshot, or noSnapshot if there is none. Only a change log that names this ID is replayed.
	id uint64
	// words has the number of words of each partition in the snapshot, so that each table can be sized before its words are
	// loaded.
	words []int
	visit func(delta *merge.Delta) // visit is called with each delta, in order.
	// gaps is the number of damaged places in the change log so far. After a gap, a partition may lack changes.
	gaps int
	// memberIDs has the hashed names of the members at the last write, which the node then awaits. It is nil if the files have
	// only words.
	memberIDs []uint32
	// rosterJSON is the last saved list of the members that the node knew and awaited, with their names, or nil if there was
	// none. Without it, the node awaits only the unnamed memberIDs.
	rosterJSON []byte
	// begun is when the snapshot began. It is zero without a snapshot. After a gap, frames from before that time are skipped,
	// because they would overwrite newer words.
	begun snapshot.Clock
	saved snapshot.Clock // saved is when the files were last written. It shows for how long the node was down.
	// text is the latest saved text, with the blocked callers and the limiter's note of its calendars and former windows.
	text string
	// textAt is when text was saved, so that each block can be shortened by the time since. It is zero if the files have no text.
	textAt snapshot.Clock
}

// Load loads a snapshot and its change log, and ages the counts by the time that has passed since they were saved. Call it before
// the cluster opens. Of a damaged change log it loads the intact part, and keeps a copy in path.changes.damaged.
//
// After an error nothing is loaded, and partitions of which no other node has a copy count as lost. That does not apply to
// a first start, for which the error is that there is no file. Files of another hash key that have no counts and no blocks
// are removed, and the start then counts as a first one.
func (d *Disk) Load(path string) (snapshot.Info, error) {
	info, err := d.loadFiles(path)
	isFirstStart := errors.Is(err, fs.ErrNotExist) && !hasRunBefore(path)
	if keyDigest, ok := errors.AsType[changelog.HashKeyError](err); ok {
		err = d.removeIfEmpty(path, keyDigest, err)
		isFirstStart = errors.Is(err, fs.ErrNotExist)
	}
	if err != nil && !isFirstStart {
		d.node.Resume(nil, d.unusedFor(path))
	}
	return info, err
}

// hasRunBefore reports whether there are files that a node writes only after its first snapshot.
func hasRunBefore(path string) bool {
	beside := statefiles.Beside(path)
	return slices.ContainsFunc([]string{beside.Changes, beside.Records}, func(name string) bool {
		file, err := os.Stat(name)
		return err == nil && file.Size() > 0
	})
}

// unusedFor returns the time since a snapshot or its change log was last written.
func (d *Disk) unusedFor(path string) time.Duration {
	var ages []time.Duration
	for _, name := range []string{path, changeLogOf(path)} {
		if file, err := os.Stat(name); err == nil {
			ages = append(ages, d.local.Wall().Sub(file.ModTime()))
		}
	}
	if len(ages) == 0 {
		return 0
	}
	return max(slices.Min(ages), 0)
}

// loadFiles reads the files twice, to check them and then to load them. So it need not hold their words in memory.
func (d *Disk) loadFiles(path string) (snapshot.Info, error) {
	s := stored{now: d.local.LoadingClock(), id: d.noSnapshot()}
	trailer, missing := s.checkSnapshot(path, d.local.Origin)
	if missing != nil && !errors.Is(missing, fs.ErrNotExist) {
		return snapshot.Info{}, fmt.Errorf("cluster: %w", missing)
	}
	repeated := 0
	s.visit = func(delta *merge.Delta) {
		// Each start adds a folded version, which takes about as much space as a word.
		repeated += delta.Lineage.Words() + len(delta.Lineage.Folded.Versions)
		if delta.Replaces {
			repeated += len(delta.Words)
		}
	}
	size, err := changelog.Read(changeLogOf(path), s.id, s.addFrame)
	damaged := s.gaps > 0
	if err == nil && damaged {
		err = changelog.KeepDamaged(changeLogOf(path))
	}
	switch {
	case err != nil:
		return snapshot.Info{}, fmt.Errorf("cluster: %s: %w", path, &changelog.LoadError{Path: changeLogOf(path), Cause: err})
	case missing != nil && s.saved == snapshot.Clock{}:
		return snapshot.Info{}, fmt.Errorf("cluster: %w", missing)
	}
	passed, _ := s.now.Since(s.saved)
	info := snapshot.Info{Text: s.text, Saved: time.Unix(0, s.saved.Wall), Passed: passed}
	blocked, note, err := s.parseText()
	if err != nil {
		return snapshot.Info{}, fmt.Errorf("cluster: %s: %w", path, err)
	}
	l := loader{Disk: d, stored: s, passed: passed}
	if missing == nil {
		err = l.loadSnapshot(path, trailer)
	}
	if err == nil {
		err = l.loadChanges(path)
	}
	if err != nil {
		l.undo()
		return snapshot.Info{}, fmt.Errorf("cluster: %s: cannot read the files a second time: %v", path, err)
	}
	d.local.Blocks.Restore(blocked, s.now.Deciding)
	info.Note = note
	info.Words = l.finish()
	d.loaded = loaded{path: path, snapshot: s.id, size: size, damaged: damaged}
	d.loaded.bloated = repeated > max(info.Words/4, fewWords)
	d.note = info.Note
	d.savedBlocks = digestOf(d.local.Blocks)
	d.noteSaved(s.saved)
	d.onlyWords.Store(s.memberIDs == nil)
	return info, nil
}

// checkSnapshot verifies a snapshot, and counts its words without keeping them. It notes the text, the times and the ID in s, and
// returns the deltas of the trailer.
func (s *stored) checkSnapshot(path string, origin snapshot.Origin) (deltas []merge.Delta, err error) {
	s.words = make([]int, ring.Partitions)
	info, trailer, err := snapshot.LoadWithTrailer(path, origin, s.now, func(e snapshot.Entry) { s.words[e.Partition%ring.Partitions]++ })
	if err != nil {
		return nil, err
	}
	s.text = info.Text
	s.textAt = trailer.Saved
	s.saved = trailer.Saved
	s.begun = trailer.Saved
	if len(trailer.Data) < 8 {
		s.id = idWithoutTrailer(s.saved)
		return nil, nil
	}
	s.id = binary.BigEndian.Uint64(trailer.Data)
	s.visit = func(delta *merge.Delta) { deltas = append(deltas, *delta) }
	if err := s.add(deltasFrame, trailer.Saved, trailer.Data[8:]); err != nil {
		return nil, fmt.Errorf("%s: %w: %w", path, snapshot.ErrDamaged, err)
	}
	return deltas, nil
}

// addFrame reads a frame of the change log, or counts a gap.
func (s *stored) addFrame(kind changelog.Kind, frame []byte) error {
	if kind == changelog.Gap {
		s.gaps++
		return nil
	}
	var clock snapshot.Clock
	n, err := binary.Decode(frame, binary.BigEndian, &clock)
	if err != nil {
		return err
	}
	// The gap may hide this snapshot's mark, so frames from before the snapshot may follow it.
	if s.gaps > 0 && clock.Wall <= s.begun.Wall {
		return nil
	}
	return s.add(kind, clock, frame[n:])
}

// add reads the member IDs in b, and the content of the given kind that follows them.
func (s *stored) add(kind changelog.Kind, clock snapshot.Clock, b []byte) (err error) {
	if s.memberIDs, b, err = merge.DecodeMembers(b); err != nil {
		return err
	}
	s.saved = clock
	switch kind {
	case textFrame:
		s.text, s.textAt = string(b), clock
	case rosterFrame:
		s.rosterJSON = b
	case deltasFrame:
		_, shift := s.now.Since(clock)
		deltas, err := merge.DecodeDeltas(b, shift)
		if err != nil || slices.ContainsFunc(deltas, func(delta merge.Delta) bool { return delta.Partition >= ring.Partitions }) {
			return merge.ErrInvalid
		}
		for i := range deltas {
			s.visit(&deltas[i])
		}
	}
	return nil
}

// parseText returns the blocks and the note.
func (s *stored) parseText() (blocked []blocks.Entry, note string, err error) {
	if s.textAt == (snapshot.Clock{}) { // There is only a change log, without a text.
		return nil, "", nil
	}
	return membership.ParseText(s.text, s.textAt, s.now)
}

// loader fills the partitions from files that have been checked.
type loader struct {
	*Disk
	// stored is what the check of the files has found, such as the snapshot's ID and the size of each partition.
	stored stored
	// passed is the time since the files were last written. It dates the loaded copies, and the absence of this node.
	passed time.Duration
	// replayed is true once a delta, a saved change, has been applied to a partition. Only then does the node await the members
	// that its files list.
	replayed bool
}

func (l *loader) loadSnapshot(path string, trailer []merge.Delta) error {
	for partition, n := range l.stored.words {
		l.node.With(uint32(partition), func(p *holder.Partition) { p.Table().Reserve(n, l.stored.now.Deciding) })
	}
	var entry snapshot.Entry
	store := func(p *holder.Partition) { p.Restore(entry.Fingerprint, entry.Word, l.stored.now.Deciding) }
	_, err := snapshot.Load(path, l.local.Origin, l.stored.now, func(e snapshot.Entry) {
		entry = e
		l.node.With(e.Partition%ring.Partitions, store) // A failing disk may return other bytes than at the check.
	})
	if err != nil {
		return err
	}
	for i := range trailer {
		l.replay(&trailer[i])
	}
	return nil
}

// loadChanges replays the change log. After a gap, a partition stays at its version from before the gap until a delta replaces it
// as a whole, see [merge.Delta.FollowGap].
func (l *loader) loadChanges(path string) error {
	s := stored{now: l.stored.now, begun: l.stored.begun}
	at, passed := s.now.Deciding, l.passed
	var atGap map[uint32]merge.Lineage // atGap has that version's lineage for each partition that may lack deltas.
	gaps := 0
	s.visit = func(delta *merge.Delta) {
		if s.gaps > gaps {
			gaps = s.gaps
			atGap = l.lineages(at)
		}
		if delta.Replaces {
			delete(atGap, delta.Partition)
		}
		if lineage, lacks := atGap[delta.Partition]; lacks {
			delta.FollowGap(lineage, at-int64(passed))
		}
		l.replay(delta)
	}
	_, err := changelog.Read(changeLogOf(path), l.stored.id, s.addFrame)
	return err
}

func (l *loader) replay(delta *merge.Delta) {
	l.replayed = true
	l.node.With(delta.Partition, func(p *holder.Partition) { p.Replay(delta, l.stored.now.Deciding) })
}

// undo deletes the copy of every partition.
func (l *loader) undo() {
	for i := range uint32(ring.Partitions) {
		l.replay(&merge.Delta{Partition: i, Replaces: true, Revises: true})
	}
}

// finish ends the replay, makes the node await the members of its disk, and returns the number of words that the partitions have.
func (l *loader) finish() (words int) {
	s := &l.stored
	for number := range uint32(ring.Partitions) {
		l.node.With(number, func(p *holder.Partition) {
			p.EndReplay(s.now.Deciding-int64(l.passed), s.memberIDs)
			for _, table := range p.Tables() {
				words += table.Len()
			}
		})
	}
	if l.replayed {
		l.node.Resume(s.memberIDs, l.passed)
		l.roster.Resume(s.savedRoster())
	}
	return words
}

// lineages returns the lineage of every partition. It is the zero Lineage for a partition without a copy.
func (d *Disk) lineages(at int64) map[uint32]merge.Lineage {
	all := make(map[uint32]merge.Lineage, ring.Partitions)
	for i := range uint32(ring.Partitions) {
		d.node.With(i, func(p *holder.Partition) {
			delta, _ := p.Whole(at)
			all[i] = delta.Lineage
		})
	}
	return all
}

// savedRoster returns the roster that the files have. A snapshot without its change log has only the IDs of the members, as does
// a change log without a rosterFrame.
func (s *stored) savedRoster() (saved roster.Saved) {
	if json.Unmarshal(s.rosterJSON, &saved) != nil {
		return roster.Saved{Unnamed: s.memberIDs}
	}
	return saved
}
