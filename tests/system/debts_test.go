package system

import (
	"fmt"
	"net/http"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"weir/tests/kit/nodetest"
)

// meter applies an action to 200 buckets at a node. Each must have that many units left afterwards.
func meter(f *fleet, what string, node int, action string, cost, remaining int) {
	f.T.Helper()
	checks := make([]string, 200)
	for i := range checks {
		checks[i] = fmt.Sprintf(`{"key":"%d","limit":100,"window":"100d","cost":%d}`, i, cost)
	}
	body := fmt.Sprintf(`{"action":%q,"checks":[%s]}`, action, strings.Join(checks, ","))
	_, answer := nodetest.ReadAnswer(f.Send(http.MethodPost, f.Net.At(node, 8080)+"/v1/check", strings.NewReader(body)))
	if got := strings.Count(answer, fmt.Sprintf(`"remaining":%d,`, remaining)); got != len(checks) {
		f.T.Fatalf("%s: %d of %d buckets have %d left: %.300s", what, got, len(checks), remaining, answer)
	}
}

func TestDebtsSurviveRestartLeaveAndKill(t *testing.T) {
	t.Parallel()
	f, dir := newFleet(t, 0), t.TempDir()
	startAll := func() {
		for node := 1; node <= 3; node++ {
			f.Start(node, "--snapshot", filepath.Join(dir, fmt.Sprint(node)))
		}
		f.AwaitAgreement(3, 1, 2, 3)
		f.AwaitCopies()
	}
	// A refund shows the exact debt. A charge then restores it.
	owes150 := func(what string) {
		meter(f, what, 1, "peek", 1, 0)
		meter(f, what, 1, "refund", 157, 7)
		meter(f, what, 1, "charge", 157, 0)
		f.AwaitCopies()
	}
	startAll()
	meter(f, "at first", 2, "charge", 250, 0)

	for _, d := range f.Shown {
		f.Signal(d, syscall.SIGTERM)
	}
	for node := 1; node <= 3; node++ {
		f.Hide(node).Wait()
	}
	startAll()
	owes150("after a restart of all nodes")

	f.Leave(3)
	f.AwaitAgreement(2, 1, 2)
	owes150("after a node has left")

	f.Kill(2)
	meter(f, "after a node was killed", 1, "peek", 1, 0)
	meter(f, "after a node was killed", 1, "refund", 157, 7)
}
