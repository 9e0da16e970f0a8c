package admin_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"weir/internal/faults"
	"weir/internal/overview"
	"weir/ring"
	"weir/tests/kit/fabric"
	"weir/tests/kit/fronttest"
)

// described is the answer of GET /v1/cluster.
type described struct {
	Name     string            `json:"name"`
	Label    string            `json:"label"`
	Epoch    string            `json:"epoch"`
	Lag      float64           `json:"replication_lag"`
	Moves    transferRow       `json:"transfers"`
	Faults   []faultRow        `json:"faults"`
	Members  []memberRow       `json:"members"`
	Rollback map[string]string `json:"rollback"`
}

type faultRow struct {
	Member string `json:"member"`
	Kind   string `json:"kind"`
	Text   string `json:"text"`
	Since  string `json:"since"`
}

type transferRow struct {
	Moving int   `json:"moving"`
	Given  int64 `json:"given"`
	Taken  int64 `json:"taken"`
	Keys   int64 `json:"keys"`
}

type memberRow struct {
	Name        string `json:"name"`
	State       string `json:"state"`
	HTTP        string `json:"http"`
	Admin       string `json:"admin"`
	RPC         string `json:"rpc"`
	Version     string `json:"version"`
	Owned       int    `json:"owned"`
	Backed      int    `json:"backed"`
	Circuit     string `json:"circuit"`
	LiveBuckets *int64 `json:"live_buckets"`
	Policy      string `json:"policy"`
}

func describe(n *node) described {
	n.T.Helper()
	r := n.Send("GET", n.Admin+"/v1/cluster", "")
	same(n.T, "/v1/cluster", r.Status, 200)
	same(n.T, "/v1/cluster", r.Header.Get("Content-Type"), "application/json")
	return fronttest.Parse[described](n.T, r.Body)
}

func TestClusterOfOne(t *testing.T) {
	n := start(t, setup{Rules: oneBucket})
	const text = `{
  "name": "n1",
  "label": "test",
  "epoch": "%016x",
  "replication_lag": 0,
  "transfers": {
    "moving": 0,
    "given": 0,
    "taken": 0,
    "keys": 0
  },
  "faults": [],
  "members": [
    {
      "name": "n1",
      "state": "active",
      "http": "n1:8080",
      "admin": "n1:8081",
      "rpc": "n1:7947",
      "version": "v-n1",
      "owned": 1021,
      "backed": 0,
      "circuit": "closed",
      "live_buckets": %d,
      "policy": "policy-n1"
    }
  ],
  "rollback": {
    "release": "5dd9810",
    "text": "Can go back to release 0.23, with the flags and policy fields that it knows"
  }
}
`
	epoch := ring.NewView([]ring.Member{member("n1", ring.Active)}).Digest()
	same(t, "before", n.Send("GET", n.Admin+"/v1/cluster", "").Body, fmt.Sprintf(text, epoch, 0))
	n.Decide(question)
	same(t, "after a decision", n.Send("GET", n.Admin+"/v1/cluster", "").Body, fmt.Sprintf(text, epoch, 1))
}

// The number of buckets is null for members that are dead or do not answer.
func TestClusterOfMany(t *testing.T) {
	virtually(t, func(t *testing.T, w *world) {
		members := []ring.Member{
			member("n5", ring.Failed), member("n4", ring.Leaving), member("n3", ring.Joining), member("n2", ring.Active), member("n1", ring.Active),
		}
		s := backedUp(oneBucket)
		s.Members = members
		n := w.Start(s)
		for _, name := range []string{"n2", "n4"} {
			s.Name = name
			w.Start(s)
		}
		w.Settle(n)
		n.Decide(plainOf(n.Account("n1"), ""))
		far := n.Account("n2")
		n.Decide("[" + plainOf(far, "") + "," + plainOf(far, `,"credential":"bot"`) + "]")

		got := describe(n)
		same(t, "name", got.Name, "n1")
		same(t, "label", got.Label, "test")
		same(t, "epoch", got.Epoch, fmt.Sprintf("%016x", ring.NewView(members).Digest()))
		if len(got.Members) != 5 {
			t.Fatalf("%d members", len(got.Members))
		}
		owned, backed := 0, 0
		for i, want := range []struct {
			state   string
			live    string
			circuit string
		}{{"active", "1", "closed"}, {"active", "2", "closed"}, {"joining", "null", "open"}, {"leaving", "0", "closed"}, {"failed", "null", "closed"}} {
			m, name := got.Members[i], fmt.Sprintf("n%d", i+1)
			live, err := json.Marshal(m.LiveBuckets)
			if err != nil {
				t.Fatal(err)
			}
			same(t, name, string(live), want.live)
			owned, backed = owned+m.Owned, backed+m.Backed
			if active := want.state == "active"; (m.Owned > 0) != active || (m.Backed > 0) != active {
				t.Errorf("%s, %s, owns %d and backs %d", name, m.State, m.Owned, m.Backed)
			}
			m.Owned, m.Backed, m.LiveBuckets = 0, 0, nil
			same(t, name, m, memberRow{
				Name: name, State: want.state, HTTP: name + ":8080", Admin: name + ":8081", RPC: name + ":7947",
				Version: "v-" + name, Policy: "policy-" + name, Circuit: want.circuit,
			})
		}
		same(t, "owned", owned, 1021)
		same(t, "backed", backed, 1021)
		same(t, "of two, one backs what the other owns", got.Members[0].Owned, got.Members[1].Backed)
		var worst []string
		for _, f := range got.Faults {
			worst = append(worst, f.Member+" "+f.Kind)
		}
		same(t, "faults, the worst first", strings.Join(worst, ", "), "n5 failed, n3 slow, n2 other_policy") // n3 cannot be called
	})
}

func TestClusterWithoutReplicas(t *testing.T) {
	virtually(t, func(t *testing.T, w *world) {
		n, _ := w.WithoutReplica(oneBucket)
		for _, m := range describe(n).Members {
			same(t, m.Name+" owns something", m.Owned > 0, true)
			same(t, m.Name+" backs", m.Backed, 0)
		}
	})
}

func TestClusterWithoutActiveMember(t *testing.T) {
	n := start(t, setup{Rules: oneBucket, Members: []ring.Member{member("n1", ring.Joining)}})
	m := describe(n).Members[0]
	same(t, "state", m.State, "joining")
	same(t, "owned", m.Owned, 0)
	same(t, "backed", m.Backed, 0)
}

// The epoch always has 16 digits.
func TestEpochWithLeadingZeros(t *testing.T) {
	m := member("n1", ring.Active)
	for ring.NewView([]ring.Member{m}).Digest()>>60 != 0 {
		m.Boot++
	}
	got := describe(start(t, setup{Rules: oneBucket, Members: []ring.Member{m}})).Epoch
	if len(got) != 16 || got[0] != '0' {
		t.Errorf("epoch %s", got)
	}
}

func TestCutOffNodeDoesNotBlameItsPeers(t *testing.T) {
	virtually(t, func(t *testing.T, w *world) {
		nodes := w.Together(setup{Rules: oneBucket}, "n1", "n2", "n3")
		w.Net.Block(fabric.Anyone, "n1:7947")
		w.Net.Block("n1", "n2:7947")
		w.Net.Block("n1", "n3:7947")
		time.Sleep(6 * time.Second)
		nodes[0].Cluster.Faults().Report(faults.Alone, "can call none", time.Now()) // as package node does
		got := slices.DeleteFunc(describe(nodes[0]).Faults, func(f faultRow) bool { return f.Kind == "other_policy" })
		if len(got) != 1 || got[0].Member != "n1" {
			t.Errorf("the faults are %v, want only its own", got)
		}
	})
}

// Nothing is known about such a member, which is a reason to look at it.
func TestMemberThatReportsNothingHasAFault(t *testing.T) {
	virtually(t, func(t *testing.T, w *world) {
		two := setup{Rules: oneBucket, Members: []ring.Member{member("n1", ring.Active), member("n2", ring.Active)}}
		n1 := w.Start(two)
		two.Name = "n2"
		n2 := w.NewFront(two)
		n2.Cluster.HandleQueries("status", func(context.Context, string) (string, error) { return "", errors.New("busy") })
		n2.Join()
		w.Settle(n1)
		got := describe(n1).Faults
		want := faultRow{Member: "n2", Kind: "slow", Text: "did not say in time what is wrong with it. Ask again; if that does not help, look at its load and its network. If only large packets get lost, correct the MTU"}
		if !slices.Contains(got, want) {
			t.Errorf("%+v, want %+v", got, want)
		}
	})
}

// A node that stopped in good order is no failed member. If it does not return, only the seed shows
// that it is missing.
func TestSeedWithoutMemberIsAFaultAfterAWhile(t *testing.T) {
	virtually(t, func(t *testing.T, w *world) {
		n := w.Start(setup{Rules: oneBucket, Members: []ring.Member{member("n1", ring.Active), member("n3", ring.Failed)}})
		began := time.Now()
		n.View.Missing = []*ring.JoinError{
			{Address: "n2:7946", Err: errors.New("connection refused"), Since: began},
			{Address: "n3:7946", Err: errors.New("no answer"), Since: began},
		}
		dead := faultRow{Member: "n3", Kind: "failed", Text: "does not answer, so its replicas decide. Restart it or replace it"}
		time.Sleep(20*time.Second - time.Nanosecond)
		same(t, "faults before", fmt.Sprint(describe(n).Faults), fmt.Sprint([]faultRow{dead}))
		time.Sleep(time.Nanosecond)
		absent := faultRow{
			Member: "n2:7946", Kind: "absent", Since: began.UTC().Format(time.RFC3339Nano),
			Text: "is a seed of n1, but no member is there: connection refused. Start the node and read its log, or remove the seed from --join",
		}
		same(t, "faults after", fmt.Sprint(describe(n).Faults), fmt.Sprint([]faultRow{dead, absent}))
	})
}

func TestClusterSaysWhyItLacksTheWantedPrimary(t *testing.T) {
	const inRing = "[{no_primary The nodes divide the partitions in a ring, because "
	for _, c := range []struct{ n1, n2, primary, notes string }{
		{"n1", "n1", "n1", "[]"},
		{"n9", "n9", "", inRing + "the primary n9 is not an active member}]"},
		{"", "n1", "", inRing + "n1 has not named itself as the primary. Check its --primary, and that this node reaches its --rpc port}]"},
		{"n1", "n2", "n1", "[{other_primary The primary is n1, but the --primary of n2 names n2. Give all nodes the same}]"},
	} {
		virtually(t, func(t *testing.T, w *world) {
			_, n := w.WithPrimary(oneBucket, map[string]string{"n1": c.n1, "n2": c.n2})
			var got overview.Cluster
			same(t, "decoding", json.Unmarshal([]byte(n.Send("GET", n.Admin+"/v1/cluster", "").Body), &got), nil)
			same(t, "primary", got.Primary, c.primary)
			same(t, "notes", fmt.Sprint(got.Notes), c.notes)
		})
	}
}

func TestEveryStatusNamesTheNodeThatCannotBeReached(t *testing.T) {
	virtually(t, func(t *testing.T, w *world) {
		two := setup{Rules: oneBucket, Members: []ring.Member{member("n1", ring.Active), member("n2", ring.Active)}}
		n1 := w.Start(two)
		two.Name = "n2"
		n2 := w.Start(two)
		w.Settle(n1)
		w.Net.Block(fabric.Anyone, two.Members[1].RPC)
		time.Sleep(7 * time.Second)
		want := func(callers string) string {
			text := "calls out, but " + callers + " cannot reach it, so limits may be too high. Open n2:7946 and n2:7947 to all nodes. " +
				"If its address has changed, restart it with the right --advertise"
			return fmt.Sprint([]faultRow{{Member: "n2", Kind: "slow", Text: text}})
		}
		isOfSetup := func(f faultRow) bool { return f.Kind == "other_policy" }
		same(t, "at n1", fmt.Sprint(slices.DeleteFunc(describe(n1).Faults, isOfSetup)), want("n1"))
		same(t, "at n2", fmt.Sprint(slices.DeleteFunc(describe(n2).Faults, isOfSetup)), want("the other nodes"))
	})
}

func TestForgetNamesMistakes(t *testing.T) {
	n := start(t, setup{Rules: oneBucket, Members: []ring.Member{member("n1", ring.Active), member("n2", ring.Failed)}})
	bad := func(detail string) string {
		return `{"type":"about:blank","title":"Bad Request","status":400,"detail":"` + detail + `","field":"member"}`
	}
	for _, c := range []struct {
		body, want string
		status     int
	}{
		{`{"member":"gone"}`, `{"member":"gone","unreached":0}` + "\n", 200}, // the membership knows it
		{`{"member":"n1"}`, bad(`\"n1\" is active, not failed; stop the node, and it leaves by itself`), 400},
		{`{"member":"n7"}`, bad(`there is no failed member \"n7\"`), 400},
		{`{}`, bad(`missing; give the name of a failed member`), 400},
	} {
		r := n.SendAs("POST", n.Admin+"/v1/forget", c.body, "Content-Type", "application/json")
		same(t, c.body, r.Status, c.status)
		same(t, c.body, r.Body, c.want)
	}
}
