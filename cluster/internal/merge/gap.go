package merge

// FollowGap makes a delta safe to apply although earlier ones are missing from a damaged change log. before is the lineage of the
// partition before the gap, and saved is when the disk was last written.
//
// The copy gets the words of the delta, but stays at the version of before. So any copy that has the changes in the gap overrules
// it. The words may include units of lineages that before does not list. These must not count again, so the lineage gets a
// horizon.
func (d *Delta) FollowGap(before Lineage, saved int64) {
	if before.Known() {
		before.Adopt(saved)
	}
	d.Revises = true
	d.Lineage = before
}
