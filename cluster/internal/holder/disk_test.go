package holder

import (
	"time"

	"weir/cluster/internal/merge"
	"weir/internal/storage/roster"
)

// saveEvery is how often a simulated node writes its changes.
const saveEvery = 500 * ms

// disk is the snapshot of a simulated node, followed by its changes.
type disk struct {
	deltas    []byte
	memberIDs []uint32
	roster    roster.Saved
	saved     int64
}

// write adds what save returns for each partition.
func (d *disk) write(n *node, save func(*Partition, int64) (merge.Delta, bool)) {
	for _, p := range n.parts {
		if r, ok := save(p, n.w.now); ok {
			d.deltas = r.Append(d.deltas)
		}
	}
	d.memberIDs, d.saved = n.peers.MemberIDs(n.w.now), n.w.now
	d.roster = n.roster.Saved()
}

func (d *disk) writeSnapshot(n *node) {
	d.deltas = nil
	d.write(n, (*Partition).Whole)
}

// load restores a node that starts, which saves its changes and tidies its partitions from then on.
func (d *disk) load(n *node) {
	w := n.w
	deltas, err := merge.DecodeDeltas(d.deltas, 0)
	if err != nil {
		panic(err)
	}
	for i := range deltas {
		n.parts[deltas[i].Partition].Replay(&deltas[i], w.now)
	}
	for _, p := range n.parts {
		p.EndReplay(d.saved, d.memberIDs)
		p.KeepChangeLog(false)
	}
	if d.saved != 0 { // with so few partitions, a member may have had none
		n.peers.Resume(w.now, d.memberIDs, time.Duration(w.now-d.saved))
	}
	var save func()
	save = func() {
		n.deliver(func() {
			d.write(n, (*Partition).Unsaved)
			for _, p := range n.parts {
				p.Tidy(w.now)
			}
			w.after(saveEvery, save)
		})
	}
	w.after(w.rand.Int64N(saveEvery), save)
}
