package node

import (
	"cmp"
	"context"
	"fmt"
)

// lastSave tracks the final save of a stopping node. The save runs in the background, so that the node can leave the cluster
// while a slow disk is still writing.
type lastSave struct {
	snapshots *snapshots
	pending   <-chan error // pending delivers the result of the save. It is nil once wait has received that, or if the node saves nothing.
	changes   <-chan error // changes delivers the result of the write of changes that began with the save. It is nil if none began.
	// sketch delivers the result of the write of approximate counts that began with the save. It is nil if none began.
	sketch <-chan error
	err    error // err is the result of the save, or the context's error if wait has given up while the save is pending.
}

// saveLast ends the regular saves, and begins to write the whole snapshot.
// It waits for that until the context ends.
func (s *snapshots) saveLast(ctx context.Context) *lastSave {
	s.timer.stop()
	l := &lastSave{snapshots: s}
	if s.path == "" {
		return l
	}
	if !s.unusable.Load() {
		l.changes = s.beginSideWrite(s.changes)
	}
	if !s.hasUnusableFile() { // Otherwise the node has not loaded the sketch either, and must not replace it.
		l.sketch = s.beginSideWrite(s.sketch)
	}
	l.pending = s.begin(s.last)
	l.wait(ctx)
	return l
}

func (l *lastSave) wait(ctx context.Context) {
	if l.pending == nil {
		return
	}
	select {
	case l.err = <-l.pending:
		l.pending = nil
		l.snapshots.report(&l.snapshots.problems[0], l.err)
	case <-ctx.Done():
		l.err = ctx.Err()
	}
}

// finish waits for the save until the context ends. It returns an error if the snapshot or the sketch was not written.
func (l *lastSave) finish(ctx context.Context) error {
	return cmp.Or(l.finishSnapshot(ctx), l.finishSketch(ctx))
}

func (l *lastSave) finishSketch(ctx context.Context) error {
	if l.sketch == nil {
		return nil
	}
	var err error
	select {
	case err = <-l.sketch:
	case <-ctx.Done():
		if len(l.sketch) > 0 { // The result has arrived just as the context ended.
			err = <-l.sketch
			break
		}
		l.snapshots.overdue = true
		err = ctx.Err()
	}
	if err != nil {
		return fmt.Errorf("the estimates were not written, so keys that had no room get their limits once more: %w", err)
	}
	return nil
}

// finishSnapshot waits for the snapshot, and returns its error. A snapshot that is only late is no error if the change log is
// complete.
func (l *lastSave) finishSnapshot(ctx context.Context) error {
	l.wait(ctx)
	if l.err == nil {
		return nil
	}
	s := l.snapshots
	s.overdue = l.pending != nil
	if s.overdue && l.hasChanges() {
		s.log.Warn("stopped before the last snapshot was complete, so only short rate limits may lack counts; raise --drain-timeout")
		return nil
	}
	s.log.Error("stopped before the snapshot was written; "+s.content(), "error", l.err)
	return fmt.Errorf("the last snapshot was not written: %w", l.err)
}

// hasChanges reports whether the write of changes that began with the save has succeeded. It does not wait.
func (l *lastSave) hasChanges() bool {
	select {
	case err := <-l.changes:
		return err == nil
	default:
		return false
	}
}
