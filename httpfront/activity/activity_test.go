package activity

import (
	"encoding/json"
	"fmt"
	"maps"
	"reflect"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

// node is a Tracker with a clock that the test moves.
type node struct {
	*Tracker
	t       *testing.T
	now     time.Time
	refused map[string]uint64
}

// beginning is in the middle of a step.
var beginning = time.Unix(1_767_225_602, 0)

func newNode(t *testing.T, name string) *node {
	n := &node{t: t, now: beginning, refused: map[string]uint64{}}
	n.Tracker = New(Config{
		Name: name, Now: func() time.Time { return n.now }, Refused: func() map[string]uint64 { return maps.Clone(n.refused) },
	})
	return n
}

// decide records decisions, the first of which are degraded.
func (n *node) decide(allowed, refused, degraded int) {
	for i := range allowed + refused {
		n.ObserveTake(0, i < allowed, i < degraded)
	}
}

// pass moves the clock by whole steps, with an update in each.
func (n *node) pass(steps int) {
	for range steps {
		n.now = n.now.Add(Step)
		n.Update()
	}
}

// fetch fetches the history of the other node.
func (n *node) fetch(other *node) {
	n.t.Helper()
	text, err := other.Reply(n.Request(), State{Lag: 0.5, Moving: 7})
	if err != nil {
		n.t.Fatal(err)
	}
	if err := n.Merge(other.config.Name, text); err != nil {
		n.t.Fatal(err)
	}
}

func same(t *testing.T, what string, got, want any) {
	t.Helper()
	if !reflect.DeepEqual(got, want) {
		t.Errorf("%s:\n got %v\nwant %v", what, got, want)
	}
}

// lately returns the last n counts. All before them must be 0.
func lately(t *testing.T, counts []uint64, n int) []uint64 {
	t.Helper()
	same(t, "steps", len(counts), Steps)
	for i, count := range counts[:Steps-n] {
		if count != 0 {
			t.Errorf("%d in step %d", count, i)
		}
	}
	return counts[Steps-n:]
}

// The history has each decision in its step, and does not include the current step.
func TestHistoryOfOneNode(t *testing.T) {
	n := newNode(t, "a")
	n.decide(3, 2, 1)
	n.Update()
	n.decide(1, 0, 0)
	lately(t, n.Activity(State{}, nil).Allowed, 0)
	n.pass(1)
	n.decide(0, 5, 0)
	n.pass(2)
	n.decide(100, 0, 0)
	n.Update()
	a := n.Activity(State{Moving: 9}, nil)
	same(t, "allowed", lately(t, a.Allowed, 3), []uint64{4, 0, 0})
	same(t, "refused", lately(t, a.Refused, 3), []uint64{2, 5, 0})
	same(t, "degraded", lately(t, a.Degraded, 3), []uint64{1, 0, 0})
	same(t, "step", a.Step, int64(5))
	same(t, "end", a.End, int64(1_767_225_615))
	same(t, "members", a.Members, []Member{{"a", 11, State{Moving: 9}}})

	n.pass(Steps - 3)
	same(t, "the oldest", n.Activity(State{}, nil).Allowed[0], uint64(4))
	n.pass(1)
	same(t, "too old", n.Activity(State{}, nil).Refused[0], uint64(5))
}

// Steps of other nodes count exactly once, also after these nodes have died.
func TestHistoryOfSeveralNodes(t *testing.T) {
	a, b := newNode(t, "a"), newNode(t, "b")
	both := func(steps int) { a.pass(steps); b.pass(steps) }
	a.decide(1, 0, 0)
	b.decide(10, 5, 2)
	both(1)
	a.fetch(b)
	a.fetch(b)
	b.decide(20, 0, 0)
	both(1)
	a.fetch(b)
	got := a.Activity(State{}, []string{"b"})
	same(t, "allowed", lately(t, got.Allowed, 2), []uint64{11, 20})
	same(t, "refused", lately(t, got.Refused, 2), []uint64{5, 0})
	same(t, "degraded", lately(t, got.Degraded, 2), []uint64{2, 0})
	same(t, "members", got.Members, []Member{{"a", 1, State{}}, {"b", 35, State{Lag: 0.5, Moving: 7}}})

	a.pass(3)
	got = a.Activity(State{}, nil)
	same(t, "allowed, with a node that is gone", lately(t, got.Allowed, 5), []uint64{11, 20, 0, 0, 0})
	same(t, "members", len(got.Members), 1)
	a.pass(Steps)
	same(t, "peers with an old history", len(a.peers), 0)

	// It restarts with an empty history. Its earlier steps stay.
	a, b = newNode(t, "a"), newNode(t, "b")
	b.decide(10, 0, 0)
	both(1)
	a.fetch(b)
	b = newNode(t, "b")
	b.now = a.now
	b.Update()
	b.decide(7, 0, 0)
	both(1)
	a.fetch(b)
	same(t, "allowed, of two runs", lately(t, a.Activity(State{}, nil).Allowed, 2), []uint64{10, 7})
}

// The steps of a node whose clock is ahead appear at their time, and reading the history
// before does not remove them.
func TestKeepsStepsOfClockThatIsAhead(t *testing.T) {
	for _, steps := range []int{1, 2, 11} {
		n, early := newNode(t, "a"), newNode(t, "b")
		early.now = early.now.Add(time.Duration(steps) * Step)
		early.Update()
		var total uint64
		for range steps + 3 {
			early.decide(10, 0, 0)
			early.pass(1)
			n.pass(1)
			n.fetch(early)
			n.Top()
			n.Activity(State{}, []string{"b"})
		}
		n.pass(steps)
		for _, count := range n.Activity(State{}, []string{"b"}).Allowed {
			total += count
		}
		same(t, fmt.Sprintf("%d steps ahead", steps), total, uint64(10*(steps+3)))
	}
}

func TestLongHistoryTakesSeveralReplies(t *testing.T) {
	a, b := newNode(t, "a"), newNode(t, "b")
	long := strings.Repeat("n", 250)
	for range Steps {
		b.decide(0, 1, 0)
		for i := range 100 {
			b.refused[fmt.Sprint(long, i)] += uint64(i + 1)
		}
		b.pass(1)
		a.pass(1)
	}
	times := 0
	for ; a.peers["b"] == nil || a.peers["b"].until < a.current-1; times++ {
		if times == 10 {
			t.Fatal("the history is never complete")
		}
		a.fetch(b)
	}
	if times < 2 {
		t.Error("one reply has everything")
	}
	same(t, "refused", a.Activity(State{}, nil).Refused, b.Activity(State{}, nil).Refused)
	top := a.Top()
	same(t, "buckets", len(top.Buckets), 20)
	same(t, "the most refused", top.Buckets[0], Bucket{long + "99", 100 * Steps})
	same(t, "the next", top.Buckets[1], Bucket{long + "98", 99 * Steps})
}

func TestMergeRefusesInvalidReplies(t *testing.T) {
	n := newNode(t, "a")
	for _, text := range []string{"", "x", "[]", `{"steps":[{"step":"x"}]}`, `{"steps":[{"step":1,"allowed":-1}]}`} {
		if err := n.Merge("b", text); err == nil {
			t.Errorf("%q was accepted", text)
		}
	}
	same(t, "peers", len(n.peers), 0)
	// Steps far from the present are ignored.
	now := stepOf(n.now)
	for _, step := range []int64{-1 << 63, -1, 0, now - Steps - 1, now + 12, 1<<63 - 1} {
		text, err := json.Marshal(map[string]any{"until": now, "steps": []any{map[string]any{"step": step, "allowed": 5}}})
		if err != nil {
			t.Fatal(err)
		}
		if err := n.Merge("b", string(text)); err != nil {
			t.Error(err)
		}
	}
	lately(t, n.Activity(State{}, nil).Allowed, 0)
}

// A counter may be reset, for example by a new policy.
func TestCountsAfterResetOfCounter(t *testing.T) {
	n := newNode(t, "a")
	n.refused["x"] = 5
	n.Update()
	n.refused["x"] = 2
	n.Update()
	n.pass(1)
	same(t, "top", n.Top(), &Top{Seconds: 600, Since: beginning.Truncate(Step).UTC(), Callers: []Caller{}, Buckets: []Bucket{{"x", 7}}})
}

func TestConcurrentUpdatesCountOnce(t *testing.T) {
	var refused atomic.Uint64
	r := New(Config{Name: "a", Now: func() time.Time { return beginning }, Refused: func() map[string]uint64 {
		return map[string]uint64{"x": refused.Load()}
	}})
	var updating sync.WaitGroup
	for range 4 {
		updating.Go(func() {
			for range 5000 {
				r.Calls.Add(0)
				refused.Add(1)
				r.Update()
			}
		})
	}
	updating.Wait()
	same(t, "calls", r.own.at(r.current).Calls, []uint64{20_000})
	same(t, "refusals", r.own.at(r.current).Buckets, counts{"x": 20_000})
}

func TestQuantiles(t *testing.T) {
	for _, tt := range []struct {
		calls []uint64
		q     float64
		want  float64 // seconds; -1: none
	}{
		{nil, 0.5, -1},
		{[]uint64{0, 0, 0, 0}, 0.5, -1},
		{[]uint64{4}, 0.5, 0.0000125},
		{[]uint64{1, 1}, 0.5, 0.000025},
		{[]uint64{0, 10}, 0.5, 0.0000375},
		{[]uint64{98, 0, 0, 2}, 0.99, 0.000175},
		{[]uint64{13: 1}, 0.5, 0.25}, // longer than the last bound
		{[]uint64{0: 1, 13: 1}, 0.99, 0.25},
	} {
		got := quantile(tt.q, tt.calls)
		if got == nil {
			got = new(float64)
			*got = -1
		}
		if d := *got - tt.want; d < -1e-12 || d > 1e-12 {
			t.Errorf("%v of %v: %v, want %v", tt.q, tt.calls, *got, tt.want)
		}
	}
	n := newNode(t, "a")
	for range 10 {
		n.Calls.Add(2 * time.Millisecond)
	}
	n.pass(1)
	n.pass(11)
	a := n.Activity(State{}, nil)
	same(t, "p50 of the step", *a.P50[Steps-12], 0.00175)
	same(t, "p50 of the minute", *a.Minute.P50, 0.00175)
	n.pass(1)
	if a := n.Activity(State{}, nil); a.Minute.P50 != nil || a.Minute.P99 != nil {
		t.Error("a minute without calls has times")
	}
}

// As long as a set is not full, it counts its callers exactly, also with concurrent calls.
func TestCountsRefusalsOfCallers(t *testing.T) {
	n := newNode(t, "a")
	const each = 10_000
	var asking sync.WaitGroup
	for range 4 {
		asking.Go(func() {
			for i := range each {
				for caller := uint64(1); caller <= counterWays; caller++ {
					if i%int(caller) == 0 {
						n.ObserveTake(caller*counterSets, false, false) // all of one set
					}
				}
			}
		})
	}
	for range 100 {
		n.Update()
	}
	asking.Wait()
	n.ObserveTake(0, false, false) // no caller
	n.pass(1)
	var want []Caller
	for caller := uint64(1); caller <= counterWays; caller++ {
		want = append(want, Caller{Hash: fmt.Sprintf("%016x", caller*counterSets), Refused: 4 * ((each + caller - 1) / caller)})
	}
	same(t, "callers", n.Top().Callers, want)
}

// Many callers with one refusal do not displace callers with many, and no count is too high.
func TestFindsTopCallersInCrowd(t *testing.T) {
	n := newNode(t, "a")
	const rounds = 2000
	stranger := uint64(1 << 32)
	for range rounds {
		for busy := uint64(1); busy <= 3; busy++ {
			n.ObserveTake(busy, false, false)
		}
		for range 100 {
			stranger += 0x9e3779b97f4a7c15 // any order, none twice
			n.ObserveTake(stranger, false, false)
		}
	}
	n.pass(1)
	top := n.Top().Callers
	same(t, "listed", len(top), 20)
	for i, c := range top {
		switch {
		case i < 3 && (c.Refused > rounds || c.Refused < rounds*9/10):
			t.Errorf("%s: %d refusals, of %d", c.Hash, c.Refused, rounds)
		case i >= 3 && c.Refused != 1:
			t.Errorf("%s: %d refusals, of 1", c.Hash, c.Refused)
		}
	}
}

func FuzzMerge(f *testing.F) {
	f.Add(`{"state":{"replication_lag":0.1,"moving":3},"until":353445120,"steps":[{"step":353445120,"allowed":1,"calls":[1,2],"buckets":{"x":3}}]}`)
	f.Add(`{"steps":[{"step":-5}]}`)
	f.Fuzz(func(t *testing.T, text string) {
		n := newNode(t, "a")
		if n.Merge("b", text) != nil {
			return
		}
		n.pass(2)
		if a := n.Activity(State{}, []string{"b"}); len(a.Allowed) != Steps {
			t.Errorf("%+v", a)
		}
		n.Top()
	})
}
