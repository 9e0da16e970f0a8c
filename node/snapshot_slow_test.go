package node

import (
	"context"
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// takes returns a write that needs so much time.
func takes(d time.Duration) func() error {
	return func() error {
		time.Sleep(d)
		return nil
	}
}

// The disk is slow for the writes of changes that begin in the first 40 seconds.
func TestChangesThatStayUnwrittenAreAFault(t *testing.T) {
	for _, c := range []struct {
		changes, snapshot time.Duration
		want              string
	}{
		{20 * time.Second, 0, "[5s 41.5s]"},
		{3 * time.Second, 0, "[5.5s 42.5s]"}, // a change can just miss a write
		{time.Second, 0, "[]"},
		{0, 25 * time.Second, "[]"},
	} {
		synctest.Test(t, func(t *testing.T) {
			began := time.Now()
			s := stubSnapshots("/var/lib/weir/snapshot", nil, takes(c.snapshot))
			s.changes = func() error {
				if time.Since(began) < 40*time.Second {
					time.Sleep(c.changes)
				}
				return nil
			}
			var turns []time.Duration
			s.fault = func(text string) {
				had := len(turns)%2 == 1
				if strings.Contains(text, "/var/lib/weir/snapshot: changes have waited 5s for the disk") != had {
					turns = append(turns, time.Since(began))
				}
			}
			s.start()
			time.Sleep(time.Minute)
			s.stop()
			same(t, fmt.Sprint("begin and end of the fault with ", c.changes), fmt.Sprint(turns), c.want)
		})
	}
}

func TestOnlyNodeWritesOneSnapshotWhenItStops(t *testing.T) {
	t.Parallel()
	n, err := openAlone(t, Config{Snapshot: filepath.Join(t.TempDir(), "snapshot")})
	if err != nil {
		t.Fatal(err)
	}
	saves := 0
	n.storage.snapshots.last = func() error {
		saves++
		return nil
	}
	same(t, "error", fmt.Sprint(n.Close(t.Context())), "<nil>")
	same(t, "saves", fmt.Sprint(saves), "1")
}

func TestLateSnapshotIsAnErrorOnlyIfChangesAreUnwritten(t *testing.T) {
	for changes, want := range map[time.Duration]string{
		2 * time.Second: "<nil>",
		time.Minute:     "the last snapshot was not written: context deadline exceeded",
	} {
		synctest.Test(t, func(t *testing.T) {
			s := stubSnapshots("/var/lib/weir/snapshot", new([]string))
			s.last = takes(time.Minute)
			s.changes = takes(changes)
			ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
			defer cancel()
			same(t, "error", fmt.Sprint(s.saveLast(ctx).finish(ctx)), want)
			s.writing.Wait()
		})
	}
}

func TestSketchDoesNotWaitForALateSnapshot(t *testing.T) {
	for estimates, want := range map[time.Duration]string{
		12 * time.Second: "<nil>",
		time.Minute:      "the estimates were not written, so keys that had no room get their limits once more: context deadline exceeded",
	} {
		synctest.Test(t, func(t *testing.T) {
			s := stubSnapshots("/var/lib/weir/snapshot", new([]string))
			s.last = takes(time.Minute)
			s.changes = takes(12 * time.Second)
			s.sketch = takes(estimates)
			ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
			defer cancel()
			same(t, "error", fmt.Sprint(s.saveLast(ctx).finish(ctx)), want)
			s.writing.Wait()
		})
	}
}
