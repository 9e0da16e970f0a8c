package holder

import (
	"runtime"
	"testing"
	"time"

	"weir/rpc"
	"weir/shard"
)

func TestCopiesAreBuiltAtAnEvenPace(t *testing.T) {
	p := NewPeers(id("self"), 1, SilenceLimit, firstTime)
	batches := 0
	send := func(at int64) {
		for p.copying.allows(firstTime + at*ms) {
			p.copying.count(firstTime+at*ms, 1024)
			batches++
		}
	}
	send(0)
	expect(t, "at once", batches, 5) // each takes 2.28 ms, and the node may be 10 ms ahead
	for at := int64(10); at < 1000; at += 10 {
		send(at)
	}
	expect(t, "after a second", batches, 440)
	batches = 0
	send(60_000)
	expect(t, "after a break", batches, 5)
	for range 10 {
		expect(t, "an empty partition is allowed", p.copying.allows(firstTime+60_005*ms), true)
		p.copying.count(firstTime+60_005*ms, 0)
	}
}

// The receiver may take longer than the first timeouts, and the first batches may be lost.
func TestStreamWaitsForASlowReceiver(t *testing.T) {
	for _, answers := range []time.Duration{time.Millisecond, 150 * time.Millisecond, time.Second, 5 * time.Second} {
		for lost := range 4 {
			// One batch arrives, a second shows how long the receiver takes, and the third succeeds.
			limit := 3*answers + time.Duration(lost+2)*maxTimeout
			s := newStream(rpc.Node{Name: "copy", Boot: 1})
			table := shard.NewTable(shard.NewRoom(0))
			arrives := map[int64]uint64{} // answers in flight
			s.change(1, 1, 0)
			now, sent := int64(0), 0
			for ; !s.dirty.empty() && now <= int64(limit); now += int64(time.Millisecond) {
				if number, ok := arrives[now]; ok {
					s.acknowledge(number, now)
				}
				if s.inFlight == 0 && !s.dirty.empty() || s.overdue(now) {
					s.collect(table, s.inFlight+1, now, batchWords)
					if sent++; sent > lost {
						arrives[now+int64(answers)] = s.inFlight
					}
				}
			}
			if !s.dirty.empty() {
				t.Errorf("no acknowledgement counts within %[2]s if the receiver needs %[1]s and %[3]d batches are lost", answers, limit, lost)
			}
		}
	}
}

// An outage delays the answer to the first batch, and the second batch is lost with the old
// connection.
func TestStreamRepeatsSoonAfterAnOutage(t *testing.T) {
	s := newStream(rpc.Node{Name: "copy", Boot: 1})
	table := shard.NewTable(shard.NewRoom(0))
	s.change(1, 1, 0)
	s.collect(table, 1, 0, batchWords)
	after := int64(time.Minute)
	expect(t, "acknowledged", s.acknowledge(1, after), true)
	s.change(2, 1, after)
	s.collect(table, 2, after, batchWords)
	expect(t, "repeated after six seconds", s.overdue(after+int64(6*time.Second)), true)
}

// A new copy begins with every count as dirty, and its stream lives as long as the copy.
func TestStreamFreesItsMemory(t *testing.T) {
	const streams, counts = 100, 1000 // a partition has so many in a table of a million
	all := make([]stream, streams)
	for i := range all {
		all[i] = newStream(id("B"))
		for fingerprint := range uint64(counts) {
			all[i].dirty.add(fingerprint + 1)
		}
	}
	table := shard.NewTable(shard.NewRoom(0))
	before := heapInUse()
	for i := range all {
		s := &all[i]
		for number := uint64(1); !s.dirty.empty(); number++ {
			s.collect(table, number, firstTime, batchWords)
			s.acknowledge(number, firstTime)
		}
	}
	if freed := before - heapInUse(); freed < 8*streams*counts { // a fingerprint for each count
		t.Errorf("%d bytes were freed, want at least 8 for each of %d buckets", freed, streams*counts)
	}
	runtime.KeepAlive(all)
}

// heapInUse returns how many bytes are in use after a collection.
func heapInUse() int64 {
	runtime.GC()
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return int64(m.HeapAlloc)
}

// Every beat ticks each partition that has decided since the last one.
func TestTickAtRestAllocatesNothing(t *testing.T) {
	h := newCluster(t, "B")
	for _, name := range h.order {
		var out Out
		if n := testing.AllocsPerRun(100, func() { h.nodes[name].p.Tick(h.now, &out) }); n > 0 {
			t.Errorf("%s: %v allocations", name, n)
		}
	}
}
