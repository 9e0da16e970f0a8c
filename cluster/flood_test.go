package cluster

import (
	"fmt"
	"testing"
	"time"

	"weir/leaky"
	"weir/ring"
	"weir/shard"
)

func TestJunkFromBeforeARestartMakesRoom(t *testing.T) {
	withFleet(t, 0, func(t *testing.T, f *fleet) {
		const capacity = 16_000
		f.configure = func(c *Config) { c.Room = shard.NewRoom(capacity) }
		f.up("n1")
		known, disposable := f.orgs(leaky.Period, 1000), uint64(0)
		flood := func(counters int) {
			for range counters / 100 {
				batch := f.orgs(leaky.Period, 1000)[:100]
				for i := range batch {
					disposable++
					batch[i].Partition, batch[i].Fingerprint = uint32(disposable%ring.Partitions), leaky.Derive(1, disposable)
				}
				f.ask("n1", leaky.Take, batch, 1)
				time.Sleep(2 * shortBeat)
			}
		}
		f.ask("n1", leaky.Take, known, 2)
		for range 4 {
			flood(capacity / 2)
			admitted, refused := f.nodes["n1"].Room().TurnedAway()
			same(t, "turned away", admitted+refused, 0)
			f.save("n1")
			f.kill("n1")
			f.up("n1")
		}
		f.expect("known customers", known, 2)
		held := f.nodes["n1"].Room().Counters()
		purged, _ := f.nodes["n1"].Purge(t.Context(), 1, false)
		same(t, "purged and left", fmt.Sprint(purged, f.nodes["n1"].Room().Counters()), fmt.Sprint(held-300, 300))
	})
}
