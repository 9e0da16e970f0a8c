package node

import (
	"context"
	"time"

	"weir/internal/storage/statefiles"
)

// smallLog is the size in bytes up to which a change log is not worth an early snapshot.
const smallLog = 5_000_000

// saveWhenDue returns a function for a timer, which saves the counts once snapshotEvery has passed. It saves them sooner if a
// flood of short-lived counts has inflated the change log, because each snapshot trims that log.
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
