package proxies

import (
	"net/http"
	"testing"
	"time"
)

func TestFindingsNameTheExceptions(t *testing.T) {
	served := func(n int, slowest time.Duration) Answers {
		return Answers{Sent: 20, Statuses: map[int]int{http.StatusOK: n}, Slowest: slowest}
	}
	flood := Load{Clients: 6000, Caller: byKey}
	got := Findings([]*Result{
		{Row: Row{Proxy: "a", Name: "key", Nodes: 3, Load: flood}, Passed: 100, Bystander: served(8, 2*time.Second)},
		{Row: Row{Proxy: "b", Name: "key", Nodes: 3, Load: flood}, Passed: 8507, Bystander: served(20, time.Second)},
		{Row: Row{Nodes: 3, Load: Load{Clients: 200, Caller: honest}}, Passed: 200},
		{Row: Row{Nodes: 1, Event: hang}, Bystander: served(1, 6*time.Second)},
	})
	const want = "- **An abuser floods the proxy.** In 1 of 2 rows, exactly its limit of 100 requests passed; 8,507 passed in `b/key`. " +
		"In 1 of 2 rows, all requests of an ordinary visitor were served; 12 of 20 failed in `a/key`. The longest wait was 2.0 s.\n" +
		"- **A burst within the limits.** In 1 of 1 rows, all of it passed.\n" +
		"- **The only node is killed or hangs.** The proxies were set to fail closed, and failed 19 of 20 requests. " +
		"The longest wait was 6.0 s.\n"
	if got != want {
		t.Errorf("got\n%swant\n%s", got, want)
	}
}
