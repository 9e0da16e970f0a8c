package api

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"net/http"
	"sync"
	"sync/atomic"
	"testing"

	"weir/tests/kit/effort"
	"weir/tests/kit/nodetest"
)

// limit is one check in the body of a call.
type limit struct {
	Key    string `json:"key"`
	Limit  int64  `json:"limit"`
	Window string `json:"window"`
	Cost   int64  `json:"cost"`
}

func unitsOf(key string, number int, cost int64) limit {
	return limit{Key: fmt.Sprint(key, number), Limit: 1000, Window: "1d", Cost: cost}
}

const keysOfChecks = 12 // enough for each of the three nodes to own some

// limits posts checks to the next node, and returns what remains of each limit.
func limits(c *nodetest.Cluster, action string, checks ...limit) (allowed bool, left []int64) {
	c.T.Helper()
	body, err := json.Marshal(map[string]any{"action": action, "checks": checks})
	if err != nil {
		c.T.Fatal(err)
	}
	status, answer := c.Post("/v1/check", "application/json", string(body))
	var a struct {
		Allowed bool
		Checks  []struct{ Remaining int64 }
	}
	if err := json.Unmarshal([]byte(answer), &a); err != nil || status != http.StatusOK || len(a.Checks) != len(checks) {
		c.T.Fatalf("%s: HTTP %d: %s", body, status, answer)
	}
	for _, check := range a.Checks {
		left = append(left, check.Remaining)
	}
	return a.Allowed, left
}

// Each call checks two to five buckets with different owners.
func TestRefusedCheckSpendsNothingOnAnyNode(t *testing.T) {
	effort.Long(t)
	t.Parallel()
	c := three(t)
	random := rand.New(rand.NewPCG(1, 0))
	left := map[int]int64{}
	for key := range keysOfChecks {
		left[key] = 1000
	}
	refused := 0
	for call := range 150 {
		var checks, peeks []limit
		keys, want := random.Perm(keysOfChecks)[:2+random.IntN(4)], true
		for _, key := range keys {
			if left[key] < 10 {
				left[key] += 500
				limits(c, "refund", unitsOf("k", key, 500))
			}
			cost := 1 + random.Int64N(left[key]+left[key]/8) // one in nine exceeds what is left
			want = want && cost <= left[key]
			checks, peeks = append(checks, unitsOf("k", key, cost)), append(peeks, unitsOf("k", key, 0))
		}
		if allowed, _ := limits(c, "take", checks...); allowed != want {
			t.Fatalf("call %d: allowed %t, want %t: %+v of %v", call, allowed, want, checks, left)
		}
		_, rest := limits(c, "take", peeks...)
		for i, key := range keys {
			if want {
				left[key] -= checks[i].Cost
			}
			if rest[i] != left[key] {
				t.Fatalf("call %d, allowed %t: key %d has %d left, want %d", call, want, key, rest[i], left[key])
			}
		}
		if !want {
			refused++
		}
	}
	if refused < 30 {
		t.Errorf("only %d calls are refused", refused)
	}
}

// Many callers take from the same buckets at once, and most of them refund it.
func TestConcurrentChecksSpendWhatIsKept(t *testing.T) {
	effort.Long(t)
	t.Parallel()
	c := three(t)
	var kept [keysOfChecks]atomic.Int64
	var admitted atomic.Int64
	var callers sync.WaitGroup
	for caller := range 32 {
		callers.Go(func() {
			random := rand.New(rand.NewPCG(1, uint64(caller)))
			for range 10 {
				keys := random.Perm(keysOfChecks)[:2+random.IntN(4)]
				var checks []limit
				for _, key := range keys {
					checks = append(checks, unitsOf("wanted", key, 1+random.Int64N(200)))
				}
				if allowed, _ := limits(c, "take", checks...); !allowed {
					continue
				}
				if admitted.Add(1)%20 != 0 {
					limits(c, "refund", checks...)
					continue
				}
				for i, key := range keys {
					kept[key].Add(checks[i].Cost)
				}
			}
		})
	}
	callers.Wait()
	for key := range kept {
		if _, left := limits(c, "take", unitsOf("wanted", key, 0)); left[0] != 1000-kept[key].Load() {
			t.Errorf("key %d has %d left, want %d", key, left[0], 1000-kept[key].Load())
		}
	}
}
