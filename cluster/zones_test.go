package cluster

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"weir/cluster/internal/holder"
	"weir/leaky"
	"weir/ring"
	"weir/tests/kit/effort"
)

const six = "n1:active n2:active n3:active n4:active n5:active n6:active"

// inZones puts the node n<i> into the zone that the i-th letter names. A dash means no zone.
func (w *world) inZones(letters string) {
	w.configure = func(c *Config) { c.RPC.Zone = strings.Trim(string(letters[c.RPC.Self.Name[1]-'1']), "-") }
}

// zonesOf returns the zones in the node's view, as for inZones.
func zonesOf(n *Cluster) (letters string) {
	for _, m := range n.View().Members() {
		letters += (m.Zone + "-")[:1]
	}
	return letters
}

// spendAll takes one unit of a quota in every partition. It returns how many quotas have then used each number
// of units, as in "map[1:21 2:1000]". Those that no node decides count as 0.
func spendAll(t *testing.T, n *Cluster) string {
	var groups [][]leaky.Check
	for p := range uint32(ring.Partitions) {
		groups = append(groups, []leaky.Check{daily(t, p, 1000, 1)})
	}
	counts := map[int64]int{}
	for i, out := range n.Decide(t.Context(), groups, take) {
		used := int64(0)
		if len(out.Results) == 1 {
			used = groups[i][0].Rule.Used(out.Results[0])
		}
		counts[used]++
	}
	return fmt.Sprint(counts)
}

// Six nodes have a quota in each partition. Then n1 and n2 fail, and gossip reports one after the other.
func TestQuotasSurviveTheLossOfAZone(t *testing.T) {
	crash := func(w *world, host string) { w.net.Crash(host) }
	hang := func(w *world, host string) { w.net.Isolate(host) }
	for _, c := range []struct {
		name, zones string
		fail        func(*world, string)
		want        [3]string // before gossip reports a failure, after the first, and after both
	}{
		{"crash", "aabbcc", crash, [3]string{"map[2:1021]", "map[3:1021]", "map[4:1021]"}},
		{"hang", "aabbcc", hang, [3]string{"map[2:1021]", "map[3:1021]", "map[4:1021]"}},
		{"no zones", "------", crash, [3]string{"map[0:58 2:963]", "map[0:58 3:963]", "map[1:58 4:963]"}},
	} {
		t.Run(c.name, func(t *testing.T) {
			long(t, func(t *testing.T, w *world) {
				w.inZones(c.zones)
				nodes, views := w.nodes(six, "n1", "n2", "n3", "n4", "n5", "n6")
				w.settle(nodes...)
				same(t, "before", spendAll(t, nodes[2]), "map[1:1021]")
				time.Sleep(2 * holder.Beat)
				c.fail(w, hostOf("n1"))
				c.fail(w, hostOf("n2"))
				synctest.Wait()
				for failed, want := range c.want {
					for _, v := range views[2:] {
						v.set(view(strings.Replace(six, "active", "failed", failed)))
					}
					synctest.Wait()
					same(t, fmt.Sprint(failed, " reported"), spendAll(t, nodes[2+failed]), want)
					time.Sleep(2 * holder.Beat)
				}
				time.Sleep(time.Second)
				same(t, "unsettled", unsettled(nodes[2:]), "")
				same(t, "zones", zonesOf(nodes[2]), c.zones)
			})
		})
	}
}

// While n1 hands partitions over to n2, these two are holder and replica. The revoked copies remain.
func TestQuotasSurviveTheLossOfAZoneDuringAHandover(t *testing.T) {
	effort.Repetition(t)
	for _, after := range []time.Duration{4 * hop, 8 * hop, 12 * hop} {
		long(t, func(t *testing.T, w *world) {
			w.inZones("aabbcc")
			nodes, views := w.nodes(six, "n1", "n2", "n3", "n4", "n5", "n6")
			w.settle(nodes...)
			same(t, "before", spendAll(t, nodes[2]), "map[1:1021]")
			time.Sleep(2 * holder.Beat)
			for _, v := range views {
				v.set(view(strings.Replace(six, "active", "leaving", 1)))
			}
			time.Sleep(after)
			w.net.Crash(hostOf("n1"))
			w.net.Crash(hostOf("n2"))
			for _, v := range views[2:] {
				v.set(view(strings.Replace(six, "active", "failed", 2)))
			}
			time.Sleep(time.Second)
			same(t, fmt.Sprint("a crash after ", after), spendAll(t, nodes[2]), "map[2:1021]")
		})
	}
}

// copiesIn returns the number of partitions that the holder holds and the other node replicates.
func copiesIn(holding, other *Cluster) (n int) {
	for p := range ring.Partitions {
		if holding.partitions[p].status(holding.now()).Holds && other.partitions[p].status(other.now()).Replica {
			n++
		}
	}
	return n
}

// Gossip reaches n3, but calls do not. So others stand in as replicas.
func TestSubstituteIsInAnotherZone(t *testing.T) {
	long(t, func(t *testing.T, w *world) {
		w.inZones("aabb")
		nodes := w.together("n1:active n2:active n3:active n4:active", "n1", "n2", "n3", "n4")
		w.net.Isolate(hostOf("n3"))
		time.Sleep(4 * time.Second)
		same(t, "copies of n1 in its zone", copiesIn(nodes[0], nodes[1]), 0)
		same(t, "copies of n1 in the other", copiesIn(nodes[0], nodes[3]), nodes[0].Replication().Held)

		w.net.Isolate(hostOf("n4"))
		time.Sleep(4 * time.Second)
		same(t, "copies of n1 when only its zone is left", copiesIn(nodes[0], nodes[1]), nodes[0].Replication().Held)
	})
}

// The others learn the zone of n3 only after it has become active.
func TestReplicasMoveWhenAZoneBecomesKnown(t *testing.T) {
	long(t, func(t *testing.T, w *world) {
		w.inZones("aba")
		nodes, views := w.nodes(both, "n1", "n2")
		w.settle(nodes...)
		same(t, "before", spendAll(t, nodes[0]), "map[1:1021]")
		for _, v := range views {
			v.set(view(three))
		}
		synctest.Wait()
		same(t, "zones before the handshake", zonesOf(nodes[0]), "ab-")

		n3, _ := w.node("n3", three)
		w.settle(nodes[0], nodes[1], n3)
		same(t, "zones", zonesOf(nodes[0])+" "+zonesOf(n3), "aba aba")
		same(t, "copies within zone a", copiesIn(nodes[0], n3)+copiesIn(n3, nodes[0]), 0)
		same(t, "after", spendAll(t, n3), "map[2:1021]")
	})
}

func TestUnprintableZoneCountsAsNone(t *testing.T) {
	virtually(t, func(t *testing.T, w *world) {
		w.inZones("a\x1b")
		same(t, "zones", zonesOf(w.together(both, "n1", "n2")[0]), "a-")
	})
}
