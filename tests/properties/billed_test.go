package properties

import (
	"testing"
	"time"

	"pgregory.net/rapid"

	"weir/policy"
	"weir/policy/file"
	"weir/ring"
	"weir/tests/kit/model"
)

// The schedules fill no node. So this property compares the mark by which a full node lets a new key pass uncounted.
func TestBilledQuotasAreThoseOfTheModel(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		d := newDice(rapid.Uint64().Draw(t, "schedule"), rapid.Uint64().Draw(t, "step"))
		for range 20 {
			b := d.bucket("a", d.kind())
			b.Key, b.Exempt = []string{"account"}, nil
			if b.Kind == model.Window {
				b.Span *= pick[time.Duration](d, 1, 10)
			}
			if b.Kind != model.Hold && b.Wait == 0 {
				b.RefundOn = pick(d, nil, []string{"handler"}, []string{"5xx"}, []string{"404", "handler"})
			}
			rules := model.Policy{Buckets: []model.Bucket{b}}
			p, _, err := file.Parse("limits.yaml", []byte(fileOf(rules)))
			if err != nil {
				continue // The schedules check which buckets are invalid.
			}
			flag := pick(d, "NONE", "PRO", "TEAM")
			request := policy.Request{Buckets: []string{"a"}, Caller: policy.Caller{Account: "ann", Flags: []string{flag}}}
			var plan policy.Plan
			if err := p.Plan(&plan, policy.NewKeys([16]byte{}, ring.Partitions), &request, policy.Arrival{Now: time.Now}); err != nil {
				t.Fatal(err)
			}
			for _, check := range plan.Checks { // An unlimited plan may have none.
				if check.Billed != b.IsBilled(flag) {
					t.Fatalf("billed is %t with the plan %s:\n%s", check.Billed, flag, fileOf(rules))
				}
			}
		}
	})
}
