package upgrade

import (
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"weir/tests/kit/nodetest"
)

// mixWithRecords has each version start on the files of the other one, after a stop and after a kill. Each
// must apply the other's overrides, and list the usage that both have counted.
func mixWithRecords(t *testing.T, old, current version) {
	l := newLedger(t, old, current, old)
	l.override(1, "by-old", 7)
	l.override(2, "by-current", 8)
	l.giveBack()

	l.note("node 1 leaves")
	l.Leave(1)
	l.restart(1, current)
	l.settle()
	l.spend()
	l.expectUsage(2) // which also sends the newest names to the other nodes

	l.killSettled(2)
	l.restart(2, old)
	l.expectSettled()
	for _, node := range l.nodes() {
		l.expectLimit(node, "by-old", 7)
		l.expectLimit(node, "by-current", 8)
		l.expectUsage(node)
	}
}

// override gives a customer its own limit of the bucket reported.
func (l *ledger) override(node int, org string, limit int) {
	l.T.Helper()
	body := fmt.Sprintf(`{"params":{"org":%q},"limits":{"reported":%d}}`, org, limit)
	status, text := nodetest.ReadAnswer(l.Send(http.MethodPost, l.Net.At(node, 8081)+"/v1/overrides", strings.NewReader(body)))
	if status != http.StatusOK || !strings.Contains(text, `"storage":"durable"`) {
		l.T.Fatalf("an override at node %d of %s: HTTP %d %s", node, l.versions[node], status, text)
	}
}

func (l *ledger) expectLimit(node int, org string, want int64) {
	l.T.Helper()
	_, answers, err := l.post(node, "decide", []string{fmt.Sprintf(`{"action":"peek","buckets":["reported"],"params":{"org":%q}}`, org)})
	l.must(err)
	if got := answers[0].Buckets[0].Limit; got != want {
		l.T.Errorf("node %d of %s gives %s the limit %d, want %d", node, l.versions[node], org, got, want)
	}
}

// expectUsage compares the list of the bucket reported with the ledger.
func (l *ledger) expectUsage(node int) {
	l.T.Helper()
	var list struct {
		Usage []struct {
			Key  struct{ Org string }
			Used int64
		}
		Incomplete []string
	}
	status, text := l.Get(l.Net.At(node, 8081) + "/v1/usage?bucket=reported")
	if status != http.StatusOK || json.Unmarshal([]byte(text), &list) != nil {
		l.T.Fatalf("usage at node %d: HTTP %d %.200s", node, status, text)
	}
	if len(list.Incomplete) > 0 {
		l.T.Fatalf("node %d of %s calls its list incomplete: %q", node, l.versions[node], list.Incomplete)
	}
	listed := map[string]int64{}
	for _, row := range list.Usage {
		listed[row.Key.Org] = row.Used
	}
	for key, want := range l.counters("reported").used {
		if got := listed[fmt.Sprint(key)]; got != want {
			l.T.Fatalf("node %d of %s lists %d for key %d, want %d", node, l.versions[node], got, key, want)
		}
	}
}

func (l *ledger) counters(name string) *counters {
	for _, c := range l.kinds {
		if c.name == name {
			return c
		}
	}
	panic("no counters called " + name)
}

// overrideWithoutStorage has both versions refuse an override in a cluster in which no node has --snapshot.
func overrideWithoutStorage(t *testing.T, old, current version) {
	f := newFleet(t, 0)
	for i, v := range []version{old, current} {
		f.Binary = v.binary
		f.Start(i+1, "--in-memory=false")
	}
	f.AwaitAgreement(2, 1, 2)
	for node := 1; node <= 2; node++ {
		nodetest.Eventually(t, fmt.Sprintf("node %d refuses the override", node), func() bool {
			body := strings.NewReader(`{"account": "ann", "limits": {"item::id": 30}}`)
			status, _ := nodetest.ReadAnswer(f.Send(http.MethodPost, f.Net.At(node, 8081)+"/v1/overrides", body))
			return status == http.StatusBadRequest
		})
	}
}
