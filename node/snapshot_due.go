package node

import (
	"context"
	"time"

	"weir/internal/storage/statefiles"
)

// smallLog is the size of a change log that is not worth an early snapshot.
const smallLog = 5_000_000

// saveWhenDue returns a function that saves the buckets after snapshotEvery. It saves them sooner if a flood of
// short-lived counts has inflated the change log, which each snapshot trims.
func (s *snapshots) saveWhenDue() func(context.Context) {
	last := time.Now()
	var err error
	var inflated background[bool]
	isInflated := func() bool { return sizeOf(statefiles.Beside(s.path).Changes) > max(smallLog, 2*sizeOf(s.path)) }
	return func(ctx context.Context) {
		isUrgent := err == nil && inflated.get(ctx, isInflated)
		if ctx.Err() != nil {
			return
		}
		if isUrgent || time.Since(last) >= snapshotEvery {
			err = s.save(ctx)
			last = time.Now()
		}
	}
}
