package holder

import (
	"maps"
	"testing"
	"time"
)

// A node needs 20 to 120 ms for each message, for three seconds. Others take its partitions over
// once, and return them when it has been quick for a second. It takes nothing from the others. No
// call fails after the first half second. Until the slow node suspects itself, one of its own calls
// may time out at both the holder and the replica, as with the seeds 55 and 92.
func TestSlowNodeLosesItsPartitionsOnce(t *testing.T) {
	taken, held := 0, 0
	for _, seed := range []uint64{0, 1, 2, 3, 4, 5, 6, 7, 55, 92} {
		w := newWorld(seed)
		w.firstMembers(4)
		w.callers()
		w.spendIdle()
		w.run(w.now + 500*ms)
		n := w.current("n1")
		was := map[uint32]uint64{} // epochs of its partitions
		for i, p := range n.parts {
			if p.role == roleHolder {
				was[uint32(i)] = p.epoch
			}
		}
		before := len(w.openings)
		began := w.now
		n.slow = true
		w.run(began + 500*ms)
		early := w.failed
		w.run(began + 3000*ms)
		n.slow = false
		ended := w.now
		w.run(ended + 3000*ms)

		lost, back := map[uint32]uint64{}, map[uint32]uint64{}
		for _, o := range w.openings[before:] {
			to := lost
			if o.node == n {
				to = back
			}
			if to[o.partition] != 0 {
				t.Errorf("seed %d: partition %d is taken over twice", seed, o.partition)
			}
			to[o.partition] = o.epoch
			switch {
			case was[o.partition] == 0:
				t.Errorf("seed %d: the slow node did not hold partition %d", seed, o.partition)
			case o.node != n && o.at >= began+1000*ms:
				t.Errorf("seed %d: partition %d is taken over after %s", seed, o.partition, time.Duration(o.at-began))
			case o.node == n && o.at < ended+950*ms: // the last late answer may belong to an earlier ping
				t.Errorf("seed %d: partition %d is returned after %s", seed, o.partition, time.Duration(o.at-ended))
			}
		}
		held, taken = held+len(was), taken+len(lost)
		for p, epoch := range was {
			was[p] = epoch + 2
		}
		if !maps.Equal(lost, was) {
			t.Errorf("seed %d: taken over with epochs: %v, want %v", seed, lost, was)
		}
		for p, epoch := range was {
			was[p] = epoch + 1
		}
		if !maps.Equal(back, was) {
			t.Errorf("seed %d: returned with epochs: %v, want %v", seed, back, was)
		}
		for _, f := range w.faults {
			t.Errorf("seed %d: %s", seed, f)
		}
		if early > 1 || w.failed > early {
			t.Errorf("seed %d: %d of %d calls failed, %d of them in the first half second", seed, w.failed, w.calls, early)
		}
		for p := range uint32(partitions) {
			for _, holder := range w.nodes {
				if q := holder.parts[p]; q.role == roleHolder {
					expect(t, "units known of an idle key", w.spent(key{p, 3}, q.table.Get(3)), 5)
				}
			}
		}
		for k, limit := range w.limits {
			if extra := w.admitted[k] - limit; extra > w.allowance[k] {
				t.Errorf("seed %d: partition %d, key %d: %d above the limit, %d allowed", seed, k.partition, k.fingerprint, extra, w.allowance[k])
			}
		}
	}
	expect(t, "partitions taken", taken, 10)
	expect(t, "partitions of the slow nodes", held, 10)
}

// Two nodes cannot know which of them is slow. One may take over the partitions of the other until
// both suspect themselves, and returns them then.
func TestSlowNodeOfTwoLosesItsPartitionsOnce(t *testing.T) {
	for seed := range uint64(10) {
		w := newWorld(seed)
		w.firstMembers(2)
		w.callers()
		w.run(w.now + 500*ms)
		before := len(w.openings)
		began := w.now
		w.current("n1").slow = true
		w.run(began + 500*ms)
		failed := w.failed
		w.run(began + 3000*ms)
		moves := map[uint32]int{}
		for _, o := range w.openings[before:] {
			moves[o.partition]++
			if moves[o.partition] == 1 && o.at > began+500*ms {
				t.Errorf("seed %d: partition %d is taken over after %s", seed, o.partition, time.Duration(o.at-began))
			}
		}
		for p, n := range moves {
			if n != 2 {
				t.Errorf("seed %d: partition %d has moved %d times, want 2", seed, p, n)
			}
		}
		expect(t, "failed calls after half a second", w.failed-failed, 0)
		expect(t, "faults", len(w.faults), 0)
	}
}

// B takes over from A, whose heartbeats still arrive.
func TestTakeoverFromALivingHolderIsDegradedUntilItsCountsArrive(t *testing.T) {
	for ending, want := range map[string]time.Duration{"merge": 0, "silence": 150 * time.Millisecond, "neither": holdOff} {
		h := newCluster(t, "B", "C")
		lost := func() bool { return h.nodes["B"].p.Lost(checkOf(1, 1), h.now) }
		h.hold = func(m packet) bool { return AboutPartition(&m.Message) }
		call := Call{Hop: 1}
		call.NoteFailure(id("A"), h.now)
		expect(t, "call", h.call("B", call), Route{Action: Decide, Degraded: true})
		h.take("A", 1, 3)
		expect(t, "lost at first", lost(), true)

		began := h.now
		switch ending {
		case "merge":
			h.deliverHeld()
		case "silence":
			h.nodes["A"].down = true
		}
		h.waitFor("the answers are no longer degraded", func() bool { return !lost() })
		expect(t, "time until then, with "+ending, time.Duration(h.now-began), want)
		expect(t, "B has A's units, with "+ending, h.units("B", 1) == 3, ending == "merge")
	}
}
