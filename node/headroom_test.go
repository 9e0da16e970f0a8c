package node

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"weir/cluster/txn"
	"weir/internal/faults"
	"weir/leaky"
	"weir/ring"
	"weir/shard"
	"weir/tests/kit/effort"
	"weir/tests/kit/testclock"
)

// viewOf returns a view of members such as "a", "a@zone" and "a@failed". "A" is "a" after a restart.
func viewOf(text string) *ring.View {
	var members []ring.Member
	for word := range strings.FieldsSeq(text) {
		name, suffix, _ := strings.Cut(word, "@")
		m := ring.Member{Name: strings.ToLower(name), Boot: uint64(name[0]), State: ring.Active}
		if state, ok := map[string]ring.State{"failed": ring.Failed, "leaving": ring.Leaving, "joining": ring.Joining}[suffix]; ok {
			m.State = state
		} else {
			m.Zone = suffix
		}
		members = append(members, m)
	}
	return ring.NewView(members)
}

func TestGrowthFollowsTheLayout(t *testing.T) {
	for _, c := range []struct {
		members, primary string
		replicas         int
		want             string // partitions of each member: now, and without one other
	}{
		{"a", "", 1, "1021>1021"},
		{"a b", "", 1, "1021>1021 1021>1021"},
		{"a b", "", 0, "564>1021 457>1021"},
		{"a b c", "", 1, "722>1021 657>1021 663>1021"},
		{"a b c", "", 0, "374>564 299>499 348>522"},
		{"a b c d e", "", 1, "374>499 392>477 392>500 451>584 433>566"},
		{"a@x b@x c@y d@y", "", 1, "564>1021 457>1021 495>1021 526>1021"},
		{"a b c", "a", 1, "1021>1021 499>1021 522>1021"},
		{"a b c", "a", 0, "1021>1021 0>0 0>0"},
	} {
		view := viewOf(c.members).WithPrimary(c.primary)
		var got []string
		for _, m := range view.Members() {
			share := float64(view.Owned(m.Name) + c.replicas*view.ReplicasAt(m.Name))
			got = append(got, fmt.Sprintf("%.0f>%.0f", share, share*growthWithoutOne(view, m.Name, c.replicas)))
		}
		same(t, fmt.Sprint(c), strings.Join(got, " "), c.want)
	}
}

func TestMemberIsMissingUntilItReturnsOrCountsAsRemoved(t *testing.T) {
	var a absenceTracker
	clock := testclock.New()
	for i, step := range []struct {
		after   time.Duration
		members string
		missing bool
	}{
		{0, "a b", false},
		{0, "a b c@joining", false},
		{0, "a b c", false},
		{0, "a b c@leaving", true},
		{0, "a b", true},
		{0, "a b C@joining", true},
		{0, "a b C", true}, // it was missing for a part of the time since the previous step
		{0, "a b C", false},
		{0, "a B C", true}, // a whole restart between two steps
		{0, "a B C", false},
		{time.Hour, "a B C@failed", true},
		{0, "a B C", false},
		{10*time.Minute - 1, "a B", true},
		{1, "a B", true},
		{0, "a B", false},
	} {
		clock.Advance(step.after)
		same(t, fmt.Sprint("step ", i), fmt.Sprint(a.review(viewOf(step.members), clock.Now())), fmt.Sprint(step.missing))
	}
}

func dailyRule(t *testing.T, kind leaky.Kind) leaky.Rule {
	t.Helper()
	rule, err := leaky.NewRule(kind, 2, 24*time.Hour)
	if err != nil {
		t.Fatal(err)
	}
	return rule
}

// This fills real rooms, so it also fails if their bounds change.
func TestWarningComesAtNineTenthsOfEachBound(t *testing.T) {
	now := testclock.New().Nanoseconds()
	for _, c := range []struct {
		name          string
		countersFirst uint64 // invented counters before the others
		invented      uint64 // 1 if the others are invented, too
		want          string
	}{
		{"accounts", 0, 0, "near at 1260, bound at 1400"},
		{"invented counters", 1600, 1, "near at 720, bound at 800"},
		{"other invented keys", 0, 1, "near at 630, bound at 700"},
		{"accounts beside invented counters", 200, 0, "near at 1170, bound at 1300"},
	} {
		room := shard.NewRoom(1600)
		table := shard.NewTable(room)
		var near int64
		for i := uint64(1); !room.Crowded(); i++ {
			check := leaky.Check{Fingerprint: i*0x9e3779b97f4a7c16 | c.invented, Rule: dailyRule(t, leaky.Bucket), Cost: 1}
			if i <= c.countersFirst {
				check.Fingerprint |= 1
				check.Rule = dailyRule(t, leaky.Period)
			}
			if table.Apply(leaky.Take, &check, now, func(uint64) {}).NoCapacity {
				break
			}
			if near == 0 && nearsBound(room, 1) {
				near = room.Held()
			}
		}
		same(t, c.name, fmt.Sprintf("near at %d, bound at %d", near, room.Held()), c.want)
	}
}

// Each partition has one count. Three nodes fit them, and two do not.
func TestClusterIsNotJudgedAsIfItLostASecondNode(t *testing.T) {
	effort.Long(t)
	t.Parallel()
	ctx := t.Context()
	clock := testclock.New()
	config := Config{Cluster: t.Name(), Replicas: 1, MaxBuckets: 1200, Now: clock.Now, PolicyFile: fileWith(t, "version: 1\n")}
	var nodes []*Node
	start := func(name string) {
		config.Name = name
		n, err := openAlone(t, config)
		if err != nil {
			t.Fatal(err)
		}
		config.Join = append(config.Join, n.Self().Gossip)
		nodes = append(nodes, n)
	}
	start("a")
	a := nodes[0]
	a.checkTimer.stop()
	expect := func(what string, members int, want bool) {
		t.Helper()
		last := nodes[members-1].self.Name
		err := a.cluster.Await(ctx, func(v *ring.View) bool {
			if len(v.Members()) != members || v.Owned(last) == 0 {
				return false
			}
			wasSettled := a.cluster.Settled(v)
			a.checkCapacity() // also while partitions move
			has := a.cluster.Faults().Has(faults.NoHeadroom)
			if has && !want {
				t.Fatalf("%s: a false alarm", what)
			}
			return wasSettled && has == want
		})
		same(t, what, fmt.Sprint(err), "<nil>")
	}
	for p := range uint32(ring.Partitions) {
		check := leaky.Check{Partition: p, Fingerprint: 2, Rule: dailyRule(t, leaky.Bucket), Cost: 1}
		take := txn.Round{Action: leaky.Take, OnUnreachable: txn.Allow}
		a.cluster.NewStore().Decide(ctx, [][]leaky.Check{{check}}, take)
	}
	expect("a single node", 1, false)
	same(t, "settled by a view with more members", fmt.Sprint(a.cluster.Settled(viewOf("a b c"))), "false")
	start("b")
	expect("two nodes, which keep all counts anyway", 2, false)
	start("c")
	start("d")
	expect("four nodes", 4, false)
	same(t, "the stop", fmt.Sprint(nodes[3].Close(ctx)), "<nil>")
	expect("one of four restarts", 3, false)
	clock.Advance(returnsWithin)
	expect("it was removed", 3, true)
}
