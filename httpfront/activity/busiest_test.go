package activity

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"weir/policy"
)

// stepper returns a Tracker, and a function that ends so many steps.
func stepper(config Config) (*Tracker, func(steps int)) {
	now := time.Unix(1e9, 0)
	config.Now = func() time.Time { return now }
	config.Refused = func() map[string]uint64 { return nil }
	r := New(config)
	return r, func(steps int) {
		now = now.Add(time.Duration(steps) * Step)
		r.Update()
	}
}

func busiestOf(r *Tracker, others ...string) *Top {
	top := r.Top()
	r.AddBusiest(top, others)
	return top
}

func TestBusiestOutlastAMillionInventedCallers(t *testing.T) {
	r, advance := stepper(Config{})
	busy, invented := &policy.Caller{Account: "ann", IP: "2001:db8:1:2::3"}, &policy.Caller{Account: "x"}
	for i := range uint64(1_000_000) {
		r.ObserveCaller(1, busy, false)
		r.ObserveCaller(2+i, invented, true)
	}
	advance(1)
	top, s := busiestOf(r), r.own.at(r.current-1)
	same(t, "caller", top.Busiest.Callers[0], Sender{Hash: hashText(1), Requests: 1_002_112})
	same(t, "network", top.Busiest.Networks[0], Sender{IP: "2001:db8:1::/48", Requests: 1_002_112})
	same(t, "hidden account", r.Account(1), "")
	same(t, "callers and accounts kept", fmt.Sprint(len(s.Busy), len(s.Accounts)), "32 31")
}

func TestPeersLearnAndForgetNamesAndDroppedTakes(t *testing.T) {
	a, advanceA := stepper(Config{Name: "a", Dropped: func() uint64 { return 20 }})
	b, advanceB := stepper(Config{Name: "b"})
	exchange := func(steps int) {
		advanceA(steps)
		advanceB(steps)
		reply, err := a.Reply(b.Request(), State{})
		same(t, "reply", err, nil)
		same(t, "merge", b.Merge("a", reply), nil)
	}
	exchange(1)
	for range sampleEvery {
		a.ObserveCaller(1, &policy.Caller{Account: "ann\xff"}, true)
	}
	exchange(1)
	same(t, "missing", fmt.Sprint(busiestOf(b, "a", "silent").Busiest.Missing), "[silent]")
	same(t, "dropped", fmt.Sprint(b.Activity(State{}, nil).Dropped), "map[a:20]")
	exchange(Steps - 1)
	same(t, "account", b.Account(1), "ann\ufffd")
	exchange(1)
	same(t, "account in memory", strings.Contains(fmt.Sprint(a.own, b.peers["a"].history), "ann"), false)
	same(t, "dropped long ago", len(b.Activity(State{}, nil).Dropped), 0)
}

func TestBusiestLeaveOutWhomChanceHasPicked(t *testing.T) {
	r, advance := stepper(Config{})
	for caller, samples := range map[uint64]int{1: 3, 2: 4} {
		for range samples {
			r.addSample(caller, &policy.Caller{IP: fmt.Sprintf("10.0.%d.1", caller)}, false)
		}
	}
	advance(1)
	b := busiestOf(r).Busiest
	same(t, "callers", fmt.Sprint(b.Callers), "[{0000000000000002 10.0.2.1 256 0}]")
	same(t, "networks", fmt.Sprint(b.Networks), "[{ 10.0.2.0/24 256 256}]")
	same(t, "requests", b.Requests, uint64(448))
}

// Each account of a crowd sends 26 requests, in turns or in random order. Then one more account sends 2,048.
func TestOnlyABusyCallerStandsOutFromACrowd(t *testing.T) {
	from := &policy.Caller{Account: "a"}
	for _, crowd := range []uint64{20, 55, 89, 200, 377, 610, 1000, 5000} {
		for _, isShuffled := range []bool{false, true} {
			var order []uint64
			for i := range 26 * crowd {
				order = append(order, 2+i%crowd)
			}
			if isShuffled {
				rand.New(rand.NewPCG(1, crowd)).Shuffle(len(order), func(i, j int) { order[i], order[j] = order[j], order[i] })
			}
			r, advance := stepper(Config{})
			for _, caller := range order {
				r.ObserveCaller(caller, from, false)
			}
			advance(1)
			what := fmt.Sprintf("a crowd of %d, shuffled: %v", crowd, isShuffled)
			same(t, what, fmt.Sprint(busiestOf(r).Busiest.Callers), "[]")
			for range 2048 {
				r.ObserveCaller(1, from, false)
			}
			advance(1)
			var listed []string
			for _, c := range busiestOf(r).Busiest.Callers {
				listed = append(listed, c.Hash)
			}
			same(t, what+", and a busy caller", fmt.Sprint(listed), "[0000000000000001]")
		}
	}
}
