package disk

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"

	"weir/cluster/internal/merge"
	"weir/internal/records/blocks"
	"weir/internal/storage/changelog"
	"weir/leaky"
)

// removeIfEmpty handles files that were written under another hash key, whose digest is keyDigest. If they have nothing to lose,
// it removes them and returns fs.ErrNotExist. If the snapshot is not intact, it returns the reason, because damage can also
// change the digest. Otherwise it returns mismatch.
func (d *Disk) removeIfEmpty(path string, keyDigest changelog.HashKeyError, mismatch error) error {
	origin := d.local.Origin
	origin.HashKey = uint64(keyDigest)
	s := stored{now: d.local.LoadingClock()}
	trailer, err := s.checkSnapshot(path, origin)
	if err != nil {
		return fmt.Errorf("cluster: %w", err)
	}
	if !s.isEmpty(path, trailer) {
		return mismatch
	}
	// In this order, a crash leaves no change log of that key without its snapshot.
	for _, name := range []string{changeLogOf(path), path} {
		if err := os.Remove(name); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return fmt.Errorf("cluster: %w", err)
		}
	}
	return fs.ErrNotExist
}

// isEmpty reports whether a checked snapshot and its change log are known to have no live count and no block.
func (s *stored) isEmpty(path string, trailer []merge.Delta) bool {
	hasCounts := slices.Max(s.words) > 0
	s.visit = func(delta *merge.Delta) {
		isLive := func(w merge.Word) bool { return !leaky.Expired(w.Word, s.now.Deciding) }
		decidedAlone := delta.Alone && delta.Lineage.Words() > 0
		hasCounts = hasCounts || decidedAlone || slices.ContainsFunc(delta.Words, isLive)
	}
	for i := range trailer {
		s.visit(&trailer[i])
	}
	if _, err := changelog.Read(changeLogOf(path), s.id, s.addFrame); err != nil || s.gaps > 0 {
		return false
	}
	blocked, _, err := s.parseText()
	hasBlocks := slices.ContainsFunc(blocked, func(e blocks.Entry) bool { return e.Until > s.now.Deciding })
	return err == nil && !hasCounts && !hasBlocks
}
