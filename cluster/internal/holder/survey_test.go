package holder

import (
	"fmt"
	"testing"
	"time"

	"weir/tests/kit/effort"
)

// newUnheld returns nodes that know each other, and of which none has ever had the partition. A is its owner.
func newUnheld(t *testing.T) *harness {
	h := newHarness(t, "A", "B", "C")
	h.views("A", "B", "C")
	return h
}

func answersOf(name string) func(packet) bool {
	return func(m packet) bool { return m.Kind == statusReply && m.from == name }
}

func TestSurveyOutlastsItsCalls(t *testing.T) {
	h := newUnheld(t)
	h.hold = answersOf("C")
	for range 50 {
		began := h.now
		expect(t, "call", h.call("A", Call{}).Action, Fail)
		expect(t, "its wait", time.Duration(h.now-began), 40*time.Millisecond)
	}
	expect(t, "questions in two seconds", h.sent[askStatus], 1+5) // C is asked less and less often
	h.held = h.held[:1]
	h.deliverHeld()
	expect(t, "A holds the partition after the first answer", h.holds("A"), true)
}

func TestSurveyEndsWhenTheRestIsSilent(t *testing.T) {
	h := newUnheld(t)
	h.hold = answersOf("C")
	h.run(time.Second)
	h.nodes["C"].down = true
	began := h.now
	h.waitFor("the survey ends", func() bool { return h.nodes["A"].p.survey.number == 0 })
	expect(t, "time until then", time.Duration(h.now-began), 170*time.Millisecond)
	expect(t, "A holds the partition", h.holds("A"), false)
}

func TestOwnerAsksLessOftenWhileANodeIsSilent(t *testing.T) {
	h := newUnheld(t)
	h.nodes["C"].down = true
	h.run(10 * time.Second)
	before := h.sent[askStatus]
	h.run(30 * time.Second)
	expect(t, "questions in 30 seconds", h.sent[askStatus]-before, 2*10)
	h.nodes["C"].down = false
	h.run(100 * time.Millisecond)
	expect(t, "A holds the partition once C is back", h.holds("A"), true)
}

func TestOwnerKnowsHowLongItHasFoundNoHolder(t *testing.T) {
	h := newUnheld(t)
	h.lose = answersOf("C")
	h.run(10 * time.Second)
	for name, want := range map[string]time.Duration{"A": 9990 * time.Millisecond, "B": 0, "C": 0} {
		expect(t, "unheld at "+name, h.nodes[name].p.Status(h.now).Unheld, want)
	}
	h.lose = nil
	h.waitFor("A opens the partition", func() bool { return h.holds("A") })
	expect(t, "unheld at the end", h.nodes["A"].p.Status(h.now).Unheld, 0)
}

// A and B both take themselves for the owner, and each has the other's answer before that of C.
func TestOneOfTwoOwnersOpensThePartition(t *testing.T) {
	h := newUnheld(t)
	h.view("B", "B", "A", "C")
	h.hold = answersOf("C")
	h.run(500 * time.Millisecond)
	h.deliverHeld()
	h.run(time.Second)
	expect(t, "openings", h.sum.Opened, 1)
	expect(t, "B holds the partition", h.holds("B"), true)
}

// B and C answer J that they have nothing. Then the partition moves to them from A and E, which answer last.
func TestAnswerFromBeforeAHandoverOpensNothing(t *testing.T) {
	h := newCluster(t, "E", "B", "C")
	h.add("J")
	h.views("A", "E", "B", "C", "J")
	h.view("J", "J", "B", "A", "C", "E")
	h.hold = func(m packet) bool { return m.Kind == askStatus && (m.to == "A" || m.to == "E") }
	h.run(100 * time.Millisecond)
	for _, name := range []string{"A", "B", "C", "E"} {
		h.view(name, "B", "C", "A", "E", "J")
	}
	h.run(time.Second)
	h.expectRoles("after the handover", "B", 2, "C")
	h.deliverHeld()
	h.run(time.Second)
	h.expectRoles("after the last answer", "B", 2, "C")
	expect(t, "openings", h.sum.Opened, 1) // by A, at the start
}

// D becomes active during A's survey, and has the partition.
func TestSurveyAsksAMemberThatArrivesDuringIt(t *testing.T) {
	h := newUnheld(t)
	h.add("D")
	h.view("D", "D", "")
	h.hold = answersOf("C")
	h.run(500 * time.Millisecond)
	h.view("A", "A", "B", "C", "D")
	h.view("D", "D", "", "A")
	h.deliverHeld()
	expect(t, "openings", h.sum.Opened, 1)
	expect(t, "call at A", h.call("A", Call{}), Route{Action: Forward, To: id("D")})
}

// Two nodes crash together, and others join and leave while the lost partitions are opened.
func TestSlowSurveysGiveNoPartitionASecondHolder(t *testing.T) {
	for seed := range uint64(effort.Size(effort.Rounds(24), 5000)) {
		w := newWorld(seed)
		w.firstMembers(5)
		w.surveys = []int64{100, 600, 1200}[seed%3] * ms
		w.current("n0").crash()
		w.current("n1").crash()
		for range 4 {
			c := change{what: []string{"join", "join", "leave"}[w.rand.IntN(3)], who: w.rand.IntN(8)}
			w.after((1500+w.rand.Int64N(2500))*ms, func() { w.apply(c) })
		}
		w.run(w.now + 12_000*ms)
		w.surveys = 0
		w.settle()
		expect(t, fmt.Sprint("faults with seed ", seed), fmt.Sprint(w.faults), "[]")
	}
}

// While A waits for C's answer, another node opens the partition by its own view, and begins a copy at A. B has
// answered before that, and D is not in A's view.
func TestHolderThatTurnsUpDuringASurveyStaysTheOnlyOne(t *testing.T) {
	for _, opener := range []string{"B", "D"} {
		h := newUnheld(t)
		h.add("D")
		h.hold = func(m packet) bool { return answersOf("C")(m) || m.Kind == updateReceived }
		h.run(100 * time.Millisecond)
		h.view(opener, opener, "")
		h.waitFor(opener+" opens the partition", func() bool { return h.holds(opener) })
		h.view(opener, "A", opener, "B", "C")
		h.waitFor("A has a copy", func() bool { return h.nodes["A"].p.role == roleCopy })
		h.deliverHeld()
		h.views("A", opener, "B", "C", "D")
		h.run(time.Second)
		h.expectRoles("after the last answer", "A", 2, opener)
		expect(t, "openings with "+opener, h.sum.Opened, 1)
		expect(t, "a member is taken for lost with "+opener, h.nodes["A"].peers.HasBroken(), false)
	}
}
