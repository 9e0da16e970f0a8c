package holder

import (
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"testing"

	"weir/tests/kit/effort"
)

// randomDisturbances returns a schedule for a ledger.
func randomDisturbances(seed uint64) schedule {
	r := rand.New(rand.NewPCG(seed, 3))
	s := schedule{seed: seed, members: 3 + r.IntN(4), class: []string{"reliable", "reliable", "reliable", "lossy"}[r.IntN(4)]}
	what := []string{
		"join", "leave", "restart", "stale restart", "crash", "crash two", "crash all", "return", "return", "return",
		"pause", "split", "split", "pair", "rest", "replace", "rename", "restart all",
	}
	at := int64(300)
	for range 2 + r.IntN(7) {
		c := change{at: at, what: what[r.IntN(len(what))], who: r.IntN(8)}
		switch c.what {
		case "pause", "split", "pair":
			c.long = 500 + r.Int64N(5000)
		case "rest":
			c.long = foldAfter.Milliseconds() + 5000
			at += c.long
		case "replace", "rename":
			c.at += calmTime
			c.long = calmTime
			at = c.at + c.long
		case "restart all":
			c.long = 8 * restartTime
			at += c.long
		}
		s.changes = append(s.changes, c)
		at += r.Int64N([]int64{1, 1500, 7000}[r.IntN(3)])
	}
	return s
}

// playLedger runs the schedule, brings all nodes back, and compares the counts.
func playLedger(s schedule, logging bool) (w *world, exact, all int) {
	w = newWorld(s.seed)
	l := &ledger{w: w, times: map[key]int{}, disks: map[string]*disk{}, old: map[string]disk{}, stale: map[string]bool{}}
	w.logging, w.ledger = logging, l
	w.firstMembers(s.members)
	w.run(w.now + 3000*ms) // the disks forget the copies of the first moves
	l.fill()
	for name, d := range l.disks {
		l.old[name] = disk{slices.Clip(d.deltas), d.memberIDs, d.roster, d.saved}
	}
	if s.class == "lossy" {
		w.loss, w.hold = 0.03, 0.01
		l.wasApart = true
		for at := range int64(400) { // no crash is alone
			l.disturbances = append(l.disturbances, w.now+at*1000*ms)
		}
	}
	last := int64(0)
	for _, c := range s.changes {
		w.after(c.at*ms, func() { l.apply(c) })
		last = max(last, c.at+c.long)
	}
	l.clients((last + 2000) * ms)
	w.run(w.now + (last+2000)*ms)
	w.loss, w.hold = 0, 0
	for again := true; again; w.run(w.now + w.rand.Int64N(1000*ms)) {
		if s.seed%2 == 0 && slices.ContainsFunc(w.nodes, l.isMissing) {
			l.checkCompleteList()
		}
		l.apply(change{what: "return", who: w.rand.IntN(8)})
		again = len(w.faults) == 0 && slices.ContainsFunc(w.nodes, func(n *node) bool { return l.isMissing(n) || n.up && n.leaving })
	}
	l.quiet = true
	w.settle()
	if len(w.faults) == 0 {
		exact, all = l.compare()
		l.checkHealed()
	}
	return w, exact, all
}

func TestRareSchedulesEqualTheLedger(t *testing.T) {
	effort.Long(t)
	for what, seed := range map[string]uint64{
		"an old snapshot stands in after a double crash":            17523624283148,
		"a node opens an unfinished copy while the holder corrects": 177200013,
		"a node is replaced soon after a split":                     181001135,
		"a node counts alone with a fixed count, but not its head":  181001344,
		"the first node of a double crash returns first":            181003360,
		"only a starting node survives a crash":                     181004156,
		"a holder crashes while it sends a history":                 181005947,
		"all nodes are down for over two minutes":                   181005030,
		"a holder without a replica is due to be replaced":          181005108,
		"a holder whose replica lags is due to be replaced":         181005560,
		"a holder crashes just after it has merged a paused one":    181005084,
		"an abandoned copy has yet to be dropped":                   181005890,
		"only a joining node survives a crash":                      181101466,
		"a holder crashes just after a link has healed":             181101685,
		"a node leaves before it has handed everything over":        181102492,
		"a former replica stands in after a double crash":           182100338,
	} {
		w, _, _ := playLedger(randomDisturbances(seed), false)
		expect(t, what, strings.Join(w.faults, "\n"), "")
	}
}

// A split runs into a broken link, which then heals. The holder merges the other side's copy and crashes, at any
// distance from the repair. From a second on, the ledger excuses nothing that was counted apart.
func TestCrashAfterTwoSeparationsEqualsTheLedger(t *testing.T) {
	effort.Long(t)
	for delay := int64(0); delay <= 1400; delay += 200 {
		s := randomDisturbances(181101685)
		link, crash := s.changes[5], &s.changes[6]
		expect(t, "the last changes", link.what+", "+crash.what, "pair, crash")
		crash.at = link.at + link.long + delay
		w, _, _ := playLedger(s, false)
		expect(t, fmt.Sprintf("after %d ms", delay), strings.Join(w.faults, "\n"), "")
	}
}

func TestCountsEqualTheLedger(t *testing.T) {
	effort.Long(t)
	first, exact, all := *seed, 0, 0
	if first == 0 {
		first = rand.Uint64() >> 20
	}
	for i := range uint64(*ledgers) {
		s := randomDisturbances(first + i)
		w, e, a := playLedger(s, false)
		if exact, all = exact+e, all+a; len(w.faults) == 0 {
			continue
		}
		s = shrinkBy(s, func(less schedule) bool { w, _, _ := playLedger(less, false); return len(w.faults) > 0 })
		w, _, _ = playLedger(s, true)
		if *logFile != "" {
			if err := os.WriteFile(*logFile, []byte(strings.Join(w.log, "\n")), 0o600); err != nil {
				t.Error(err)
			}
		}
		t.Fatalf("%s\n  %s", s, strings.Join(w.faults, "\n  "))
	}
	t.Logf("%d schedules from seed %d; %d of %d counts had no tolerance", *ledgers, first, exact, all)
	floor := exactFloor(first, *ledgers)
	expect(t, fmt.Sprintf("%d of %d are over %d %%", exact, all, floor), 100*exact > floor*all, true)
}

// exactFloor returns the percentage of counts that the ledger must compare without tolerance, so that a new excuse
// cannot blind it unnoticed. The average is 83 %. But one schedule has from a quarter to all, so a few unknown ones
// promise less.
func exactFloor(firstSeed uint64, schedules int) int {
	switch {
	case firstSeed == 1 && schedules > 1: // the usual ones: the first 7 have 87 %, and the first 25 have 84 %
		return 80
	case schedules >= 1000:
		return 80
	case schedules >= 100:
		return 75
	}
	return 50
}
