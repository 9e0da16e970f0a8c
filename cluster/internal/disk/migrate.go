package disk

import "weir/cluster/snapshot"

// The snapshots of releases up to 0.3 have only words: no trailer, and so no ID, members or lineages.

// idWithoutTrailer returns the ID by which a change log continues such a snapshot.
func idWithoutTrailer(saved snapshot.Clock) uint64 {
	return uint64(saved.Deciding)<<32 ^ uint64(saved.Wall)
}

// TakeOnlyWords reports whether the disk has loaded a snapshot that has only words. It returns true at most once.
func (d *Disk) TakeOnlyWords() bool { return d.onlyWords.Swap(false) }
