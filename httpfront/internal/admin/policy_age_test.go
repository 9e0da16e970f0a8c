package admin

import (
	"testing"
	"time"

	"weir/internal/overview"
)

func TestStartingNodeLearnsWhenThePolicyChanged(t *testing.T) {
	age := func(hash string, since int64, changed bool) policyAge {
		return policyAge{hash, overview.PolicyAge{Since: time.Unix(since, 0), Changed: changed}}
	}
	own := age("new", 9, false)
	for name, c := range map[string]struct {
		others []policyAge
		want   policyAge
	}{
		"alone":               {nil, own},
		"restart":             {[]policyAge{age("new", 2, true), age("new", 3, true)}, age("new", 2, true)},
		"first of a rollout":  {[]policyAge{age("old", 1, false)}, age("new", 9, true)},
		"second of a rollout": {[]policyAge{age("new", 8, true), age("old", 1, false)}, age("new", 8, true)},
		"beside a stray node": {[]policyAge{age("new", 1, false), age("stray", 5, true)}, age("new", 1, false)},
	} {
		if got := own.reconcile(c.others); got != c.want {
			t.Errorf("%s: %v, want %v", name, got, c.want)
		}
	}
}
