package limiter

import "context"

// PurgeNames removes the names of the customers that have no override, and no usage in any period. It returns their
// number. Call it after [cluster.Cluster.Purge], to make room for new customers.
func (l *Limiter) PurgeNames(ctx context.Context) (int, error) {
	removed, _, err := l.engine.PurgeNames(ctx, false)
	return removed, err
}

// UnusedNames returns how many names [Limiter.PurgeNames] would remove.
func (l *Limiter) UnusedNames(ctx context.Context) int {
	unused, _, _ := l.engine.PurgeNames(ctx, true) // only a removal can fail
	return unused
}

// PurgeNamesOrExplain is [Limiter.PurgeNames], or with dryRun [Limiter.UnusedNames]. If there are names but it removes
// none, it says why, in a text for people.
func (l *Limiter) PurgeNamesOrExplain(ctx context.Context, dryRun bool) (removed int, whyNone string) {
	removed, whyNone, err := l.engine.PurgeNames(ctx, dryRun)
	if err != nil && l.engine.Names.Len() > 0 {
		return 0, err.Error()
	}
	return removed, whyNone
}

// TidyNames removes such names near their bound, and records the names that have waited for capacity. A node calls it
// every few seconds from one goroutine, and with last before it leaves.
func (l *Limiter) TidyNames(ctx context.Context, last bool) { l.engine.TidyNames(ctx, last) }

// UsageGaps returns the buckets whose lists of usage lack customers or units, because there was no capacity for them. It
// looks at the running periods, or at the previous ones.
func (l *Limiter) UsageGaps(previous bool) []string { return l.engine.Gaps(previous) }

// DismissUsageGaps makes all nodes forget these gaps, and returns the number of their periods.
func (l *Limiter) DismissUsageGaps(ctx context.Context) (int, error) {
	return l.engine.DismissGaps(ctx)
}
