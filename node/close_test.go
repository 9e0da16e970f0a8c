package node

import (
	"context"
	"fmt"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gofrs/flock"

	"weir/internal/testkit/effort"
	"weir/ring"
)

// hurried is a context whose deadline seems near until the node begins to leave. So only the wait for the disk is short.
type hurried struct {
	context.Context
	node *Node
}

func (h hurried) Deadline() (time.Time, bool) {
	if h.node.Self().State == ring.Active {
		return time.Now().Add(30 * time.Millisecond), true
	}
	return h.Context.Deadline()
}

func TestSlowDiskHoldsUpNeitherHandOverNorLeave(t *testing.T) {
	effort.Long(t)
	t.Parallel()
	leaver, err := openAlone(t, Config{Snapshot: filepath.Join(t.TempDir(), "snapshot")})
	if err != nil {
		t.Fatal(err)
	}
	other, err := openAlone(t, Config{Join: []string{leaver.Self().Gossip}, JoinTimeout: time.Minute})
	if err != nil {
		t.Fatal(err)
	}
	defer other.Kill()
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
	defer cancel()
	saves := 0
	leaver.snapshot.last = func() error { // the disk answers when the node has left
		saves++
		return other.cluster.Await(ctx, func(v *ring.View) bool { return len(v.Members()) == 1 })
	}
	same(t, "error", fmt.Sprint(leaver.Close(hurried{ctx, leaver})), "<nil>")
	same(t, "saves", fmt.Sprint(saves), "1")
	same(t, "partitions that it has kept", fmt.Sprint(leaver.cluster.Replication().Held), "0")
}

func TestStopClosesTheFilesAfterARegularSave(t *testing.T) {
	path := filepath.Join(t.TempDir(), "snapshot")
	synctest.Test(t, func(t *testing.T) {
		var steps []string
		s := stubSnapshots(path, new([]string), func() error {
			time.Sleep(time.Second)
			steps = append(steps, "saved")
			return nil
		})
		s.lock = flock.New(path)
		s.close = func() error {
			steps = append(steps, "closed")
			return nil
		}
		s.start()
		time.Sleep(snapshotEvery)
		synctest.Wait()
		err := s.stop(stopWait)
		same(t, "steps", fmt.Sprint(steps, err), "[saved closed] <nil>")
		time.Sleep(time.Second)
	})
}
