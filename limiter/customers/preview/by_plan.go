package preview

import "slices"

// compareByPlan compares the limits of a counter under each plan that its requests may bring without weir remembering it. It
// notes the plans under which the limit changes in another direction. The plan of an override replaces the requests' plan in
// every bucket, so a gain in one bucket can be a loss in another.
func (c *comparison) compareByPlan(k *counter) {
	isRemembered := k.Bucket.Report && k.recorded
	if isRemembered || !c.engine.MayBringLimit(k.Bucket) {
		return
	}
	for _, f := range k.Bucket.Flags {
		before, after := c.limitsOf(k.Bucket, claimOf(k.Bucket, f.Flag), k.subjects)
		if before == after || directionOf(&before, &after) == directionOf(&k.before, &k.after) {
			continue
		}
		// An account has a counter for each kind of credential, and all have the same limits.
		isTwin := func(other Change) bool { return other.Bucket == k.Bucket.Name && other.Plan == f.Flag }
		if slices.ContainsFunc(c.effect.ByPlan, isTwin) {
			continue
		}
		e := example{*k, before.state(k.content), after.state(k.content)}
		e.before = before
		e.after = after
		change := c.describe(&e)
		change.Plan = f.Flag
		c.effect.ByPlan = append(c.effect.ByPlan, change)
	}
}

// directionOf returns -1 if a limit falls, 1 if it rises, and otherwise 0.
func directionOf(before, after *limit) int {
	switch {
	case after.isLower(before):
		return -1
	case before.isLower(after):
		return 1
	}
	return 0
}
