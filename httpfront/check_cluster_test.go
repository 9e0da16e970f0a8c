package httpfront

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"testing"
	"time"

	"weir/httpfront/internal/server"
	"weir/internal/timing"
	"weir/policy"
)

// keyOwnedBy returns a key whose bucket the member owns. Each number has its own.
func keyOwnedBy(n *node, owner string, number int) string {
	n.T.Helper()
	return n.Find(func(name string) bool {
		check, err := n.Keys.Check(&policy.Limit{Key: name, Limit: 1, Window: "1s"})
		if err != nil {
			n.T.Fatal(err)
		}
		at, _ := n.Cluster.View().Owner(check.Partition)
		if n.Cluster.View().Members()[at].Name != owner {
			return false
		}
		number--
		return number < 0
	})
}

// keyAt returns a key whose bucket has that owner and that replica.
func keyAt(n *node, owner, replica string) string {
	return n.Find(func(name string) bool {
		check, err := n.Keys.Check(&policy.Limit{Key: name, Limit: 1, Window: "1s"})
		view := n.Cluster.View()
		first, _ := view.Owner(check.Partition)
		second, _ := view.Replica(check.Partition)
		return err == nil && view.Members()[first].Name == owner && view.Members()[second].Name == replica
	})
}

// One of two buckets has lost its owner. The policy decides about the call, which takes from
// the other bucket only if it is allowed.
func TestChecksWithOneOwnerLost(t *testing.T) {
	untouched, taken := oneChecked(true, 5, 5, "0", "0"), oneChecked(true, 5, 4, "0", "1")
	twice, uncomputed := oneChecked(true, 5, 3, "0", "2"), oneChecked(false, 5, 0, "1", "1")
	unknown := oneChecked(true, 5, 0, "0", "0")
	degraded := func(allowed bool, checks ...string) string {
		return strings.NewReplacer(`"degraded":false`, `"degraded":true`, `"reason":"bucket"`, `"reason":"unreachable"`).Replace(checked(allowed, checks...))
	}
	for _, c := range []struct {
		onUnreachable         string
		first, second, looked string
		left, reset           string
	}{
		{"deny", degraded(false, untouched, uncomputed), degraded(false, untouched, uncomputed), degraded(true, oneChecked(true, 5, 5, "0", "0")), untouched, unknown},
		{"allow", degraded(true, taken, taken), degraded(true, twice, taken), degraded(true, untouched), twice, unknown},
		{"local", degraded(true, taken, taken), degraded(true, twice, twice), degraded(true, twice), twice, untouched},
	} {
		virtually(t, func(t *testing.T, w *world) {
			n := w.Widowed(callerAndEmail(c.onUnreachable))
			near, far := keyOwnedBy(n, "n1", 0), keyOwnedBy(n, "n2", 0)
			one := func(key, cost string) string {
				return fmt.Sprintf(`{"key":%q,"limit":5,"window":"5s","cost":%s}`, key, cost)
			}
			callsOf(n,
				called{"check", `{"checks":[` + one(near, "1") + `,` + one(far, "1") + `]}`, c.first},
				called{"check", `{"checks":[` + one(near, "1") + `,` + one(far, "1") + `]}`, c.second},
				called{"check", `{"checks":[` + one(near, "0") + `]}`, checked(true, c.left)},
				called{"check", `{"checks":[` + one(far, "0") + `]}`, c.looked},
				called{"refund", `{"checks":[` + one(far, "1") + `]}`, degraded(true, unknown)},
				called{"reset", `{"checks":[` + one(near, "1") + `,` + one(far, "1") + `]}`, degraded(true, untouched, c.reset)},
			)
		})
	}
}

// A bucket without an owner refuses only what it would cost. If the call is refused, it takes
// nothing from the other bucket.
func TestChecksOfFreeAndImpossibleCosts(t *testing.T) {
	for _, c := range []struct {
		onUnreachable, cost string
		want                string
		left                int64
	}{
		{"deny", "0", `"allowed":true`, 4}, {"allow", "0", `"allowed":true`, 4},
		{"deny", "6", `"allowed":false,"reason":"bucket"`, 5}, {"allow", "6", `"allowed":false,"reason":"bucket"`, 5},
	} {
		virtually(t, func(t *testing.T, w *world) {
			n := w.Widowed(callerAndEmail(c.onUnreachable))
			near, far := keyOwnedBy(n, "n1", 0), keyOwnedBy(n, "n2", 0)
			answer := n.Send("POST", n.API+"/v1/check", fmt.Sprintf(`{"checks":[{"key":%q,"limit":5,"window":"5s"},{"key":%q,"limit":5,"window":"5s","cost":%s}]}`, near, far, c.cost)).Body
			if want := `{` + c.want + `,"degraded":true,`; !strings.HasPrefix(answer, want) {
				t.Errorf("%s, cost %s: got %s", c.onUnreachable, c.cost, answer)
			}
			callsOf(n, called{"check", fmt.Sprintf(`{"checks":[{"key":%q,"limit":5,"window":"5s","cost":0}]}`, near),
				checked(true, oneChecked(true, 5, c.left, "0", fmt.Sprint(5-c.left)))})
		})
	}
}

// Buckets of one group need one hop. Others need a peek and a take.
func TestGroupOfChecksCostsOneHop(t *testing.T) {
	virtually(t, func(t *testing.T, w *world) {
		calls := func(local, forwarded int) string {
			return fmt.Sprintf("weir_calls_total{path=\"backup\"} 0\nweir_calls_total{path=\"forwarded\"} %d\nweir_calls_total{path=\"local\"} %d\n", forwarded, local)
		}
		check := func(key, more string) string {
			return fmt.Sprintf(`{"key":%q,"limit":5,"window":"5s"%s}`, key, more)
		}
		n, _ := w.WithoutReplica(noRules)
		near, far := keyOwnedBy(n, "n1", 0), keyOwnedBy(n, "n2", 0)
		group := n.Find(func(name string) bool {
			c, err := n.Keys.Check(&policy.Limit{Key: "k", Group: name, Limit: 1, Window: "1s"})
			at, _ := n.Cluster.View().Owner(c.Partition)
			return err == nil && n.Cluster.View().Members()[at].Name == "n2"
		})
		for _, c := range []struct{ body, want string }{
			{check(near, ""), calls(1, 0)},
			{check(far, ""), calls(1, 1)},
			{check("a", `,"group":"`+group+`"`) + "," + check("b", `,"group":"`+group+`"`) + "," + check("c", `,"group":"`+group+`"`), calls(1, 2)},
			{check(near, "") + "," + check(far, ""), calls(3, 4)},
			{check(near, `,"cost":0`) + "," + check(far, `,"cost":0`), calls(4, 5)},
		} {
			r := n.Send("POST", n.API+"/v1/check", `{"checks":[`+c.body+`]}`)
			if !strings.HasPrefix(r.Body, `{"allowed":true,"degraded":false,`) {
				t.Errorf("%s: %s", c.body, r.Body)
			}
			same(t, c.body, n.Scrape("weir_calls_total"), c.want)
		}
	})
}

// A refund on one node admits callers on the others at once, though these cache refusals.
func TestRefundEndsCachedRefusals(t *testing.T) {
	virtually(t, func(t *testing.T, w *world) {
		n1, n2 := w.Pair(oneBucket)
		body := fmt.Sprintf(`{"checks":[{"key":%q,"limit":1,"window":"1h"}]}`, keyOwnedBy(n1, "n2", 0))
		full, left := checked(false, oneChecked(false, 1, 0, "3600", "3600")), checked(true, oneChecked(true, 1, 0, "0", "3600"))
		for range 3 {
			callsOf(n1, called{"check", body, left})
			for range 5 {
				callsOf(n1, called{"check", body, full})
			}
			callsOf(n2, called{"refund", body, checked(true, oneChecked(true, 1, 1, "0", "0"))})
		}
	})
}

// A refund is not repeated if its answer is lost: another caller may have taken the unit
// meanwhile.
func TestRefundIsSentOnce(t *testing.T) {
	virtually(t, func(t *testing.T, w *world) {
		nodes := w.Together(backedUp(oneBucket), "n1", "n2", "n3")
		n1, n3 := nodes[0], nodes[2]
		key := keyAt(n1, "n2", "n3")
		body := func(cost int) string {
			return fmt.Sprintf(`{"checks":[{"key":%q,"limit":1,"window":"8000h","cost":%d}]}`, key, cost)
		}
		taken := checked(true, oneChecked(true, 1, 0, "0", "28800000"))
		callsOf(n1, called{"check", body(1), taken})
		time.Sleep(timing.Beat)
		time.AfterFunc(5*hop/2, func() { w.Net.Cut("n1", "n2") })
		defer w.Net.Heal("n1", "n2")
		var other sync.WaitGroup
		other.Go(func() {
			time.Sleep(50 * time.Millisecond)
			callsOf(n3, called{"check", body(1), taken})
		})
		callsOf(n1, called{"refund", body(5), `{"allowed":true,"degraded":true,"checks":[` + oneChecked(true, 1, 0, "0", "0") + `]}`})
		other.Wait()
		callsOf(n3, called{"check", body(1), checked(false, oneChecked(false, 1, 0, "28800000", "28800000"))})
	})
}

// The holder applies a charge, but its answer is lost.
func TestChargeIsSentOnce(t *testing.T) {
	virtually(t, func(t *testing.T, w *world) {
		nodes := w.Together(backedUp(oneBucket), "n1", "n2", "n3")
		n1, n3 := nodes[0], nodes[2]
		body := fmt.Sprintf(`{"checks":[{"key":%q,"limit":10,"window":"10h","cost":3}]}`, keyAt(n1, "n2", "n3"))
		callsOf(n1, called{"charge", body, checked(true, oneChecked(true, 10, 7, "0", "10800"))})
		time.Sleep(timing.Beat)
		time.AfterFunc(3*hop/2, func() { w.Net.Cut("n1", "n2") })
		defer w.Net.Heal("n1", "n2")
		callsOf(n1, called{"charge", body, `{"allowed":true,"degraded":true,"checks":[` + oneChecked(true, 10, 0, "0", "0") + `]}`})
		callsOf(n3, called{"peek", body, checked(true, oneChecked(true, 10, 4, "0", "21600"))})
	})
}

// crowd is a number of callers that take from several buckets, all or nothing.
type crowd struct {
	keys []string
	died time.Time // when their node was killed

	mu    sync.Mutex
	spent map[string]int64 // by admitted calls, for each bucket
	late  map[string]int64 // the part that the replica may not have known when the node died
	torn  map[string]int64 // by calls that were running at that moment
}

const crowdLimit = 3000 // of each bucket; used up when the node dies

// ask makes calls to the node until the time is over.
func (c *crowd) ask(n *node, random *rand.Rand, until time.Time) {
	for time.Now().Before(until) {
		time.Sleep(time.Duration(random.IntN(5000)) * time.Microsecond)
		cost := map[string]int64{}
		var checks []string
		for _, i := range random.Perm(len(c.keys))[:2+random.IntN(3)] {
			key := c.keys[i]
			cost[key] = 1 + random.Int64N(20)
			checks = append(checks, fmt.Sprintf(`{"key":%q,"limit":%d,"window":"8000h","cost":%d}`, key, crowdLimit, cost[key]))
		}
		began := time.Now()
		a := n.Front.(*Front).check(&server.Request{Context: n.T.Context(), Body: []byte(`{"checks":[` + strings.Join(checks, ",") + `]}`)})
		var answer struct{ Allowed bool }
		if err := json.Unmarshal(a.Body, &answer); err != nil || a.Status != 200 {
			n.T.Errorf("HTTP %d: %s", a.Status, a.Body)
		}
		c.mu.Lock()
		for key, units := range cost {
			if answer.Allowed {
				c.spent[key] += units
				if now := time.Now(); began.Before(c.died) && c.died.Sub(now) < timing.Beat+4*hop {
					c.late[key] += units
				}
			}
			if began.Before(c.died) && time.Now().After(c.died) {
				c.torn[key] += units
			}
		}
		c.mu.Unlock()
	}
}

// A node dies while callers take from its buckets and from those of other nodes, all or
// nothing. The buckets of others have exactly the cost of the admitted calls. Those of the
// dead node may lack the takes since its last batch to the replica.
func TestNodeDiesDuringChecks(t *testing.T) {
	virtually(t, func(t *testing.T, w *world) {
		nodes := w.Together(backedUp(oneBucket), "n1", "n2", "n3")
		c := &crowd{died: time.Now().Add(300 * time.Millisecond), spent: map[string]int64{}, late: map[string]int64{}, torn: map[string]int64{}}
		owners := map[string]string{}
		for _, owner := range []string{"n1", "n2", "n3"} {
			for i := range 3 {
				key := keyOwnedBy(nodes[0], owner, i)
				c.keys, owners[key] = append(c.keys, key), owner
			}
		}
		time.AfterFunc(time.Until(c.died), func() { w.Net.Crash("n2") })
		var callers sync.WaitGroup
		for i := range 16 {
			callers.Go(func() {
				c.ask(nodes[i%2*2], rand.New(rand.NewPCG(7, uint64(i))), c.died.Add(200*time.Millisecond))
			})
		}
		callers.Wait()
		for _, key := range c.keys {
			r := nodes[0].Send("POST", nodes[0].API+"/v1/check", fmt.Sprintf(`{"checks":[{"key":%q,"limit":%d,"window":"8000h","cost":0}]}`, key, crowdLimit))
			var answer struct{ Checks []struct{ Remaining int64 } }
			if err := json.Unmarshal([]byte(r.Body), &answer); err != nil || len(answer.Checks) != 1 {
				t.Fatal(r.Body)
			}
			spent := crowdLimit - answer.Checks[0].Remaining
			t.Logf("%s of %s: %d spent, %d by admitted calls; %d late, %d torn", key, owners[key], spent, c.spent[key], c.late[key], c.torn[key])
			switch {
			case owners[key] != "n2" && spent != c.spent[key]:
				t.Errorf("%s of %s: %d are spent, want %d", key, owners[key], spent, c.spent[key])
			case spent < c.spent[key]-c.late[key] || spent > c.spent[key]+c.torn[key]:
				t.Errorf("%s of %s: %d are spent, want %d, but for %d less or %d more", key, owners[key], spent, c.spent[key], c.late[key], c.torn[key])
			}
		}
		t.Log(nodes[0].Scrape("weir_undone"), nodes[2].Scrape("weir_undone"))
	})
}
