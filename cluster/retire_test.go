package cluster

import (
	"context"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"
)

// A retired node decides nothing more, and its replica has every word. So the replica takes over without
// loss.
func TestReplicaTakesOverFromRetiredNode(t *testing.T) {
	virtually(t, func(t *testing.T, w *world) {
		nodes := w.together(both, "n1", "n2")
		a, b := nodes[0], nodes[1]
		far := one(check(owned(t, both, "n2 n1"), 1, rule(t, 9, 300*time.Hour)))
		same(t, "before", show(b.Decide(t.Context(), far, take)), "+8")
		same(t, "before", show(b.Decide(t.Context(), far, take)), "+7")
		began := time.Now()
		if err := b.Retire(t.Context()); err != nil {
			t.Fatal(err)
		}
		// The replica gets the words at once, but Retire checks only with every beat.
		within(t, "time of it", time.Since(began), 2*hop, 60*time.Millisecond)
		same(t, "through the retired node", show(b.Decide(t.Context(), far, take)), "+6 degraded")
		same(t, "partitions taken over", a.Stats().TakenOver.Load(), 1)
		same(t, "and then", show(a.Decide(t.Context(), far, take)), "+5")
	})
}

// The replica is silent.
func TestRetireEndsWithContext(t *testing.T) {
	virtually(t, func(t *testing.T, w *world) {
		b := w.together(both, "n1", "n2")[1]
		far := one(check(owned(t, both, "n2 n1"), 1, rule(t, 9, 300*time.Hour)))
		w.net.Crash(hostOf("n1"))
		same(t, "before", show(b.Decide(t.Context(), far, take)), "+8")
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if err := b.Retire(ctx); err == nil {
			t.Error("Retire succeeds though the replica lacks a word")
		}
	})
}

func TestSnapshotHasBucketsDecidedAlone(t *testing.T) {
	virtually(t, func(t *testing.T, w *world) {
		a := w.together(three, "n1", "n2", "n3")[0]
		far := one(check(owned(t, three, "n2 n3"), 1, rule(t, 9, 300*time.Hour)))
		w.net.Isolate(hostOf("n1"))
		same(t, "alone", show(a.Decide(t.Context(), far, takeAlone)), "+8 degraded")
		file := filepath.Join(t.TempDir(), "snapshot")
		if n, err := a.Disk().Save(file, ""); err != nil || n != 1 {
			t.Fatalf("%d words saved: %v", n, err)
		}
		_ = a.Close()
		time.Sleep(time.Second)
		d := &testMembers{changed: make(chan struct{}, 1)}
		d.view.Store(view(""))
		restored := New(w.config("n1", d))
		if loaded, err := restored.Disk().Load(file); err != nil || loaded.Words != 1 {
			t.Fatalf("%d words loaded: %v", loaded.Words, err)
		}
		restored.Open(w.net.Listen(rpcOf("n1")))
		defer restored.Close()
		d.set(view("n1:active"))
		synctest.Wait()
		same(t, "restored", show(restored.Decide(t.Context(), far, take)), "+7 degraded") // n2 and n3 have not returned
	})
}
