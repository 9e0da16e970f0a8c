package policy_test

import (
	"fmt"
	"slices"
	"testing"

	"weir/leaky"
	"weir/policy"
)

// A full node would otherwise read a false approximate count in the window of another plan, and report it as the customer's spent
// share.
func TestChecksAtOtherPlansAreBillsByTheirOwnWindow(t *testing.T) {
	p := mustParse(t, `
version: 1
buckets:
  api: {limit: 5, window: 30d, refund_on: [5xx], flags: {A: {limit: 5, window: 7d}, B: {limit: 5, window: 2h}, C: {limit: 5, window: 1d}}}
`)
	expect := func(what string, checks []leaky.Check, want string) {
		var got []string
		for _, c := range checks {
			got = append(got, fmt.Sprint(c.Rule.Window().Hours(), " ", c.Billed))
		}
		slices.Sort(got)
		if fmt.Sprint(got) != want {
			t.Errorf("%s: got %v, want %s", what, got, want)
		}
	}
	request := policy.Request{Buckets: []string{"api"}, Caller: policy.Caller{Account: "alice"}}
	expect("the peeks before a take", plan(t, p, request).PeeksAtOtherPlans, "[720 true 720 true]")
	request.Action = "peek"
	expect("the search of a peek", *plan(t, p, request).Checks[0].OtherWindows, "[168 true 2 false 24 true]")
}
