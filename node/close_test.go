package node

import (
	"cmp"
	"context"
	"fmt"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"weir/ring"
	"weir/tests/kit/effort"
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
	other, err := openAlone(t, Config{Join: []string{leaver.Self().Gossip}, JoinTimeout: time.Hour})
	if err != nil {
		t.Fatal(err)
	}
	defer other.Kill()
	ctx := t.Context()
	saves := 0
	leaver.storage.snapshots.last = func() error { // the disk answers when the node has left
		saves++
		return other.cluster.Await(ctx, func(v *ring.View) bool { return len(v.Members()) == 1 })
	}
	same(t, "error", fmt.Sprint(leaver.Close(hurried{ctx, leaver})), "<nil>")
	same(t, "saves", fmt.Sprint(saves), "1")
	same(t, "partitions that it has kept", fmt.Sprint(leaver.cluster.Replication().Held), "0")
}

// timedFront notes when it is drained, and for how long it answers after that.
type timedFront struct {
	tokenFront
	drainedAt time.Time
	answered  time.Duration
}

func (f *timedFront) Drain() { f.drainedAt = time.Now() }

func (f *timedFront) Close(context.Context) error {
	f.answered = cmp.Or(f.answered, time.Since(f.drainedAt))
	return nil
}

// A node without peers hands nothing over, so only the wait for gossip keeps it open. A slow machine adds to that time.
func TestLeavingNodeAnswersUntilGossipHasSpread(t *testing.T) {
	t.Parallel()
	front := new(timedFront)
	n, err := openAlone(t, Config{Front: func(*Node) Front { return front }})
	if err != nil {
		t.Fatal(err)
	}
	same(t, "error", fmt.Sprint(n.Close(t.Context())), "<nil>")
	if front.answered < gossipTime {
		t.Errorf("the node closed its listeners after %s, but gossip needs %s", front.answered, gossipTime)
	}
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
		s.close = func() error {
			steps = append(steps, "closed")
			return nil
		}
		s.start()
		time.Sleep(snapshotEvery)
		synctest.Wait()
		err := (&storage{snapshots: s}).closeChangeLog(stopWait)
		same(t, "steps", fmt.Sprint(steps, err), "[saved closed] <nil>")
		time.Sleep(time.Second)
	})
}
