package records

import (
	"fmt"
	"testing"
	"time"
	"unsafe"
)

func TestNamesLetTheirOldBlocksGo(t *testing.T) {
	n := newNode(t, 1)
	const count = 2000
	name := func(i, round int) Record {
		return Record{Table: Names, Key: fmt.Sprint("name ", i), Value: fmt.Sprint("round ", round), Expires: epoch.Add(time.Duration(1+i%2) * day)}
	}
	check := func(when string, want int) {
		t.Helper()
		for _, b := range n.arenas {
			if b.dead*4 > b.written {
				t.Fatalf("%s: %d of %d bytes are dead", when, b.dead, b.written)
			}
		}
		same(t, "names "+when, len(n.index), want)
		for r := range n.All(Names) {
			if watched := n.index[r.Key]; unsafe.StringData(watched) != unsafe.StringData(r.Value) {
				t.Fatalf("%s: the watcher has another copy of %s: %q, and the set %q", when, r.Key, watched, r.Value)
			}
		}
	}
	for round := range 3 {
		var batch []Record
		for i := 0; i < count; i += 1 + 2*round {
			batch = append(batch, name(i, round))
		}
		n.write(batch...)
		check(fmt.Sprint("after round ", round), count)
	}
	same(t, "values", n.index["name 1"]+", "+n.index["name 3"]+", "+n.index["name 5"], "round 0, round 1, round 2")
	n.advance(day)
	check("after half have expired", count/2)
	n.advance(day)
	check("after all have expired", 0)
	same(t, "blocks", n.arenas, [branches]arena{})
}
