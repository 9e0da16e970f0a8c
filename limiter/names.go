package limiter

import "context"

// Only /v1/decide and forward auth record names. A name is unused if its customer has neither an override nor usage in
// either period, as after an outsider's refunded requests. From seven eighths of the bound for names on, the nodes
// remove unused ones. The names of a bucket that is no longer reported stay until they expire. A name stays for one
// further period and three hours, so a reported minute has up to 182 for each customer.
//
// Beyond the bound, limits still apply, and customers with an override or a name in the previous period are still
// listed. Other names wait for 30 seconds, and are then left out.
//
// While members are missing, join or leave, counts are lost, or a restore runs, a customer's count may wrongly read 0.
// So nodes then remove no names, and waiting names do not expire. A purge still removes unused names, unless counts are
// lost or a restore runs.
//
// A node that crashes loses its waiting names, and those of its last tenth of a second, or of the last second if all
// nodes crash at once. Such customers keep their counts, and are listed from their next request on.

// PurgeNames removes the names of the customers that have no override, and no usage in any period. It returns their
// number. If there are names but it removes none, it says why, in a text for people. Call it after
// [cluster.Cluster.Purge], to make room for new customers.
func (l *Limiter) PurgeNames(ctx context.Context, dryRun bool) (removed int, whyNone string) {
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
