package admin_test

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"weir/ring"
)

// moves returns the metrics of replication and moves that are not zero.
func moves(n *node) string {
	n.T.Helper()
	var out []string
	for line := range strings.Lines(n.Scrape("weir_calls_total", "weir_circuit_open", "weir_degraded_total",
		"weir_handoff_keys_total", "weir_handoff_partitions", "weir_replication_lag_seconds", "weir_unreplicated_admitted")) {
		if line = strings.TrimSpace(line); !strings.HasSuffix(line, " 0") {
			out = append(out, strings.TrimPrefix(line, "weir_"))
		}
	}
	return strings.Join(out, "\n")
}

// transfers returns the same from /v1/cluster, with the circuit and the buckets of each member.
func transfers(n *node) string {
	n.T.Helper()
	d := describe(n)
	out := fmt.Sprintf("lag=%v moving=%d given=%d taken=%d keys=%d", d.Lag, d.Moves.Moving, d.Moves.Given, d.Moves.Taken, d.Moves.Keys)
	for _, m := range d.Members {
		live, err := json.Marshal(m.LiveBuckets)
		if err != nil {
			n.T.Fatal(err)
		}
		out += fmt.Sprintf(" %s=%s,%s", m.Name, m.Circuit, live)
	}
	return out
}

// plainSays returns the answer for the bucket of oneBucket, by the remaining units.
func plainSays(remaining int, degraded bool) string {
	return fmt.Sprintf(`{"allowed":true,"headers":{},"effects":[],"degraded":%t,"buckets":[`+
		`{"bucket":"plain","allowed":true,"limit":2,"remaining":%d,"retry_after":0,"reset_after":%d}]}`, degraded, remaining, 5*(2-remaining))
}

const plainRefused = `{"allowed":false,"reason":"bucket","status":429,"headers":{"Retry-After":"5","X-RateLimit-Scope":"user","X-RateLimit-Limit":"2","X-RateLimit-Remaining":"0",` +
	`"X-RateLimit-Reset":"1767225610","X-RateLimit-Reset-After":"10","X-RateLimit-Bucket":"a116c9ed46d62077"},` +
	`"body":{"code":"RATE_LIMITED","message":"` + english + `","global":false,"retry_after":5},"effects":[],"degraded":false,` +
	`"buckets":[{"bucket":"plain","allowed":false,"limit":2,"remaining":0,"retry_after":5,"reset_after":10}]}`

// The metrics show units that the replica does not know yet, and for how long: since the beat
// before. The node knows its own number of buckets; that of n2 takes two hops.
func TestShowsReplicationLag(t *testing.T) {
	virtually(t, func(t *testing.T, w *world) {
		n1, n2 := w.Pair(oneBucket)
		near := n1.Account("n1")
		for _, step := range []struct {
			name      string
			do        func()
			moves     string
			backup    string // the same on n2
			transfers string
		}{
			{"at rest", func() {}, "", "", "lag=0 moving=0 given=0 taken=0 keys=0 n1=closed,0 n2=closed,0"},
			{
				"before the beat", func() { w.AfterBeat(); n1.Decide(plainOf(near, "")) },
				"calls_total{path=\"local\"} 1\nreplication_lag_seconds 0.015\nunreplicated_admitted 1", "",
				"lag=0.017 moving=0 given=0 taken=0 keys=0 n1=closed,1 n2=closed,0",
			},
			{
				"after it", w.AfterBeat,
				`calls_total{path="local"} 1`, "",
				"lag=0 moving=0 given=0 taken=0 keys=0 n1=closed,1 n2=closed,0",
			},
			{
				// A peek and a refusal admit nothing.
				"cut off", func() {
					w.AfterBeat()
					w.Net.Cut("n1", "n2")
					n1.Decide(peek(plainOf(near, "")))
					n1.Decide(plainOf(near, ""))
					same(t, "the third", n1.Decide(plainOf(near, "")), plainRefused)
					time.Sleep(time.Second)
				},
				"calls_total{path=\"local\"} 4\ncircuit_open 1\nreplication_lag_seconds 1.015\nunreplicated_admitted 1", "circuit_open 1",
				"lag=2.015 moving=0 given=0 taken=0 keys=0 n1=closed,1 n2=open,null", // after waiting for n2
			},
			{
				"healed", func() { w.Net.Heal("n1", "n2"); time.Sleep(2 * time.Second); w.AfterBeat() },
				`calls_total{path="local"} 4`, "",
				"lag=0 moving=0 given=0 taken=0 keys=0 n1=closed,1 n2=closed,0",
			},
		} {
			step.do()
			same(t, step.name, moves(n1), step.moves)
			same(t, step.name+", of its backup", moves(n2), step.backup)
			same(t, step.name, transfers(n1), step.transfers)
		}
	})
}

// The replica of a dead owner takes over with its counts. The first answer for each partition is
// degraded.
func TestShowsFailover(t *testing.T) {
	virtually(t, func(t *testing.T, w *world) {
		n1, _ := w.Pair(oneBucket)
		far := n1.Account("n2")
		same(t, "before", n1.Decide(plainOf(far, "")), plainSays(1, false))
		w.AfterBeat()
		w.Net.Crash("n2")
		names := []string{"weir_calls_total", "weir_circuit_open", "weir_degraded_total", `weir_handoff_partitions{state="taken"}`, `weir_handoff_partitions{state="given"}`}
		for _, step := range []struct{ name, answer, says string }{
			{"the first asks in vain", strings.Replace(plainSays(0, true), `,"buckets"`, `,"taken":true,"buckets"`, 1), "backup=1 forwarded=2 local=0"},
			{"the next goes to the backup at once", plainRefused, "backup=2 forwarded=2 local=1"},
			{"and so on", plainRefused, "backup=3 forwarded=2 local=2"},
		} {
			same(t, step.name, n1.Decide(plainOf(far, "")), step.answer)
			var replica, forwarded, local int
			if _, err := fmt.Sscanf(step.says, "backup=%d forwarded=%d local=%d", &replica, &forwarded, &local); err != nil {
				t.Fatal(err)
			}
			same(t, step.name, n1.Scrape(names...), fmt.Sprintf(`weir_calls_total{path="backup"} %d
weir_calls_total{path="forwarded"} %d
weir_calls_total{path="local"} %d
weir_circuit_open 1
weir_degraded_total{reason="alone"} 0
weir_degraded_total{reason="failover"} 1
weir_degraded_total{reason="not_owner"} 0
weir_degraded_total{reason="overloaded"} 0
weir_degraded_total{reason="timeout"} 0
weir_degraded_total{reason="unavailable"} 0
weir_handoff_partitions{state="given"} 0
weir_handoff_partitions{state="taken"} 1
`, replica, forwarded, local))
		}
		d := describe(n1)
		same(t, "taken", d.Moves.Taken, 1)
		same(t, "given", d.Moves.Given, 0)
		same(t, "n1", d.Members[0].Circuit, "closed")
		same(t, "n2", d.Members[1].Circuit, "open")
	})
}

// A joining member receives each bucket of its partitions once, and no bucket is refilled.
func TestShowsHandover(t *testing.T) {
	virtually(t, func(t *testing.T, w *world) {
		m1, m2 := member("n1", ring.Active), member("n2", ring.Active)
		n1 := w.Together(backedUp(oneBucket), "n1")[0]
		for i := range 40 {
			n1.Decide(plainOf(fmt.Sprint(i), ""))
		}
		same(t, "alone", moves(n1), "calls_total{path=\"local\"} 40\nunreplicated_admitted 40")
		s := backedUp(oneBucket)
		s.Name, s.Members = "n2", []ring.Member{m1, m2}
		n2 := w.Start(s)
		n1.Sees(m1, m2)
		// n2 receives its own partitions, and copies of the others as their replica.
		same(t, "under way", moves(n1), "calls_total{path=\"local\"} 40\nhandoff_partitions{state=\"moving\"} 1021\nreplication_lag_seconds 0.015\nunreplicated_admitted 40")
		w.Settle(n1, n2)
		owned := n2.Cluster.View().Owned("n2")
		same(t, "given", moves(n1), fmt.Sprintf("calls_total{path=\"local\"} 40\nhandoff_keys_total 40\nhandoff_partitions{state=\"given\"} %d", owned))
		same(t, "who was given", moves(n2), "")
		there := n2.Cluster.LiveCounts()
		if there == 0 || there == 40 {
			t.Fatalf("n2 holds %d buckets of 40", there)
		}
		same(t, "all that there is", transfers(n1), fmt.Sprintf("lag=0 moving=0 given=%d taken=0 keys=40 n1=closed,%d n2=closed,%d", owned, 40-there, there))
		same(t, "all that there is", transfers(n2), fmt.Sprintf("lag=0 moving=0 given=0 taken=0 keys=0 n1=closed,%d n2=closed,%d", 40-there, there))
		for i := range 40 {
			same(t, "nothing is refilled", n1.Decide(plainOf(fmt.Sprint(i), "")), plainSays(0, false))
		}
		same(t, "where they are", n1.Scrape("weir_calls_total"), fmt.Sprintf(`weir_calls_total{path="backup"} 0
weir_calls_total{path="forwarded"} %d
weir_calls_total{path="local"} %d
`, there, 80-there))
	})
}
