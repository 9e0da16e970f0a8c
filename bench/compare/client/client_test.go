package client

import (
	"bytes"
	"encoding/json"
	"os"
	"testing"
	"time"

	"weir/bench/compare/internal/credentials"
	"weir/bench/internal/load"
	"weir/node"
	"weir/node/daemon"
	"weir/policy/file"
)

func TestRunsMeetBothLimits(t *testing.T) {
	for _, name := range []string{"weir", WeirSingle} {
		t.Run(name, func(t *testing.T) { meetBothLimits(t, name) })
	}
}

// The node's clock stands still, so nothing drains.
func meetBothLimits(t *testing.T, client string) {
	text, err := os.ReadFile("../../../examples/limits.yaml")
	if err != nil {
		t.Fatal(err)
	}
	rules, _, err := file.Parse("limits.yaml", text)
	if err != nil {
		t.Fatal(err)
	}
	now := time.Now()
	n, err := daemon.Open(t.Context(), daemon.Config{Config: node.Config{Policy: rules, Now: func() time.Time { return now }}})
	if err != nil {
		t.Fatal(err)
	}
	defer n.Kill()
	callers, err := NewCallers(client, n.Self().HTTP, credentials.Set{})
	if err != nil {
		t.Fatal(err)
	}
	for name, c := range map[string]struct {
		run      Run
		admitted int64
	}{
		"one account":      {Run{First: 1000, Accounts: 1, FirstOrg: 1000, Orgs: 1, Requests: 300}, 100},
		"three accounts":   {Run{First: 2000, Accounts: 3, FirstOrg: 2000, Orgs: 3, Requests: 330}, 300},
		"one organisation": {Run{First: 3000, Accounts: 100, FirstOrg: 3000, Orgs: 1, Requests: 5100}, 5000},
	} {
		c.run.Route, c.run.AtOnce = Search, 64
		var in, out bytes.Buffer
		if err := json.NewEncoder(&in).Encode(c.run); err != nil {
			t.Fatal(err)
		}
		if err := callers.Serve(t.Context(), &in, &out); err != nil {
			t.Fatal(err)
		}
		var r load.Result
		if err := json.Unmarshal(out.Bytes(), &r); err != nil {
			t.Fatal(err)
		}
		if r.Admitted != c.admitted || r.Admitted+r.Refused != int64(c.run.Requests) {
			t.Errorf("%s: %+v", name, r)
		}
	}
}

func TestAccountsAreDealtToOrganisations(t *testing.T) {
	run := Run{First: 5007, FirstOrg: 300, Orgs: 100}
	for account, want := range map[uint64]string{5007: "000000000300", 5106: "000000000399", 5107: "000000000300"} {
		if got := run.OrgOf(account); got != want {
			t.Errorf("account %d is in %s, not %s", account, got, want)
		}
	}
}
