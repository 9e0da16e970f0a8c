package httpfront

import (
	"encoding/json"
	"fmt"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"weir/httpfront/internal/server"
)

// modelled is one check of a random call.
type modelled struct {
	Key    string `json:"key"`
	Group  string `json:"group"`
	Window string `json:"window"`
	Limit  int64  `json:"limit"`
	Cost   int64  `json:"cost"`
}

func (m modelled) bucket() string { return fmt.Sprintf("%q %q %s", m.Key, m.Group, m.Window) }

// model has the spent units of each bucket. That is enough while the clock stands still.
type model map[string]int64

// apply applies a call of mode all, and returns what each check answers.
func (m model) apply(action string, checks []modelled) (allowed []bool, left []int64) {
	costs := map[string]int64{}
	for _, c := range checks {
		costs[c.bucket()] += c.Cost
	}
	for _, c := range checks {
		fits := costs[c.bucket()] == 0 || m[c.bucket()]+costs[c.bucket()] <= c.Limit
		allowed = append(allowed, fits || action != "take" && action != "peek")
	}
	for _, c := range checks {
		switch b := c.bucket(); {
		case action == "take" && !slices.Contains(allowed, false), action == "charge":
			m[b] = min(m[b]+c.Cost, 11*c.Limit)
		case action == "refund":
			m[b] = max(m[b]-c.Cost, 0)
		case action == "reset":
			m[b] = 0
		}
	}
	for _, c := range checks {
		left = append(left, max(c.Limit-m[c.bucket()], 0))
	}
	return allowed, left
}

// call applies a call of either mode.
func (m model) call(action, mode string, checks []modelled) (allowed []bool, left []int64) {
	if mode == "all" {
		return m.apply(action, checks)
	}
	for one := range slices.Chunk(checks, 1) {
		ok, rest := m.apply(action, one)
		allowed, left = append(allowed, ok...), append(left, rest...)
	}
	return allowed, left
}

// Random actions in both modes have the answers of the model.
func TestChecksAgreeWithModel(t *testing.T) {
	n := start(t, setup{Rules: noRules})
	run := 0
	rapid.Check(t, func(t *rapid.T) {
		run++ // each run has its own buckets
		m := model{}
		one := rapid.Custom(func(t *rapid.T) modelled {
			c := modelled{
				Key:   fmt.Sprint(run, rapid.SampledFrom([]string{"a", "b", "c", "d"}).Draw(t, "key")),
				Group: rapid.SampledFrom([]string{"", "", "g"}).Draw(t, "group"), Window: "1h", Limit: 20,
				Cost: rapid.Int64Range(0, 9).Draw(t, "cost"),
			}
			if c.Group == "" && rapid.Bool().Draw(t, "longer") {
				c.Window, c.Limit = "2h", 10
			}
			return c
		})
		for range rapid.IntRange(1, 20).Draw(t, "calls") {
			checks := rapid.SliceOfN(one, 1, 6).Draw(t, "checks")
			action := rapid.SampledFrom([]string{"take", "take", "charge", "peek", "refund", "reset"}).Draw(t, "action")
			mode := rapid.SampledFrom([]string{"all", "all", "each"}).Draw(t, "mode")
			body, err := json.Marshal(map[string]any{"action": action, "checks": checks, "mode": mode})
			if err != nil {
				t.Fatal(err)
			}
			allowed, left := m.call(action, mode, checks)
			var answer struct {
				Allowed, Degraded bool
				Checks            []struct {
					Allowed   bool
					Remaining int64
				}
			}
			a := n.Front.(*Front).check(&server.Request{Context: t.Context(), Body: body})
			if err := json.Unmarshal(a.Body, &answer); err != nil || len(answer.Checks) != len(checks) {
				t.Fatalf("%s: %s", body, a.Body)
			}
			all := true
			for i, got := range answer.Checks {
				all = all && allowed[i]
				if got.Allowed != allowed[i] || got.Remaining != left[i] {
					t.Fatalf("%s: %s\nwant %v, %v left", body, a.Body, allowed, left)
				}
			}
			if answer.Allowed != all || answer.Degraded {
				t.Fatalf("%s: %s\nwant %t", body, a.Body, all)
			}
		}
	})
}
