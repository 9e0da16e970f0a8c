package merge

// FollowGap makes a record safe to apply although earlier ones are missing. h is the lineage of the partition before
// the gap, and saved is when the disk was last written.
//
// The copy gets the words of the record, but stays at the version of h. So any copy that has seen the gap overrules it.
// The words may include units of lineages that h does not list, which must not count again.
func (d *Delta) FollowGap(before Lineage, saved int64) {
	if before.Known() {
		before.Adopt(saved)
	}
	d.Revises = true
	d.Lineage = before
}
