package upgrade

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"weir/tests/kit/nodetest"
)

// quotaRules needs the day on which months start. Nothing drains or expires during a test.
const quotaRules = `version: 1
buckets:
  monthly: {limit: 1_000_000_000, period: month, starts: %[1]d, counts: cost, key: [params.org]}
  zoned:   {limit: 1_000_000_000, period: month, starts: %[1]d, zone: Europe/Berlin, counts: cost, key: [params.org]}
  billed:  {limit: 1_000_000_000, period: month, counts: cost, key: [params.org]}
  owing:   {limit: 5, period: month, starts: %[1]d, counts: cost, key: [params.org]}
  window:  {limit: 1000, window: 366d, counts: cost, key: [params.org]}
  running: {limit: 100, hold: 10h, key: [params.org]}

  reported: {limit: 1_000_000_000, period: month, starts: %[1]d, counts: cost, key: [params.org], report: true}
  fixed:    {limit: 1_000_000_000, fixed: 10h, counts: cost, key: [params.org]}
  rolling:  {limit: 1_000_000_000, rolling: 10h, counts: cost, key: [params.org]}
`

// Each kind of counter has this many keys. A key's number says when it is used.
const ledgerKeys = 160

func isBusy(key int) bool { return key%4 == 0 } // while nodes come and go

func isUsedIn(round, key int) bool {
	switch key % 4 {
	case 2:
		return (key/4+round)%3 == 0
	case 3:
		return key/4%10 == round // only once, and perhaps first on a node of either version
	}
	return true
}

// counters are the buckets of one kind, with the counts that they must have.
type counters struct {
	name, path string
	fields     string // of a request, with verbs for key and cost
	action     string // that spends
	period     bool

	used  [ledgerKeys]int64
	doubt [ledgerKeys]int64    // units of degraded answers under load, which may count twice or not at all
	holds [ledgerKeys][]string // of slots
}

// ledger is a cluster of three nodes with snapshots, and a record of all that it has admitted.
type ledger struct {
	*fleet
	dir      string
	primary  int            // the number of that node, or 0
	versions map[int]string // by node
	kinds    []*counters
	round    int
	event    string // the last one, for error messages

	hasCorrected bool // callers have refunded or released
}

// newLedger starts a node of each version, and spends units.
func newLedger(t *testing.T, versions ...version) *ledger {
	return newLedgerWithPrimary(t, 0, versions...)
}

func newLedgerWithPrimary(t *testing.T, primary int, versions ...version) *ledger {
	day := distantDay()
	l := &ledger{
		fleet: newFleet(t, 0, "--policy", tempFile(t, "limits.yaml", fmt.Sprintf(quotaRules, day))),
		dir:   t.TempDir(), primary: primary, versions: map[int]string{},
	}
	if primary != 0 {
		l.Args = append(l.Args, "--primary", l.Net.At(primary, 7946))
	}
	add := func(bucket, more, action string, period bool) {
		fields := `"buckets":["` + bucket + `"],"params":{"org":"%d"},"cost":%d` + more
		l.kinds = append(l.kinds, &counters{name: bucket, path: "decide", fields: fields, action: action, period: period})
	}
	add("monthly", "", "take", true)
	add("zoned", "", "take", true)
	add("billed", fmt.Sprintf(`,"billing_day":%d`, day), "take", true)
	add("owing", "", "charge", true)
	add("window", "", "take", false)
	add("running", "", "take", false)
	add("reported", "", "take", true)
	add("fixed", "", "take", true)
	add("rolling", "", "take", true)
	l.kinds = append(l.kinds, &counters{
		name: "check", path: "check", action: "take", period: true,
		fields: `"checks":[{"key":"%d","cost":%d,"limit":1000000000,"period":"month","starts":` + strconv.Itoa(day) + `}]`,
	})
	l.startCluster(versions...)
	return l
}

// replace stops a node with SIGTERM and starts another version. Meanwhile its snapshot becomes outdated.
func (l *ledger) replace(node int, v version) {
	l.T.Helper()
	l.note("node %d of %s leaves", node, l.versions[node])
	l.underLoad(func() { l.Leave(node); l.settle() })
	l.expectSettled()
	l.spend()
	l.underLoad(func() { l.restart(node, v); l.settle() })
	l.expectSettled()
	l.spend()
}

// killSettled kills a node when the replicas have all its counts.
func (l *ledger) killSettled(node int) {
	l.T.Helper()
	l.settle()
	l.note("node %d of %s is killed", node, l.versions[node])
	l.Kill(node)
}

// restart starts a node on its files, which it must be able to read.
func (l *ledger) restart(node int, v version) {
	l.T.Helper()
	l.note("node %d starts as %s", node, v.name)
	dir := filepath.Join(l.dir, strconv.Itoa(node))
	if err := os.MkdirAll(dir, 0o700); err != nil {
		l.T.Fatal(err)
	}
	l.Binary, l.versions[node] = v.binary, v.name
	l.Start(node, "--snapshot", filepath.Join(dir, "snapshot"))
	// The other nodes would conceal an unusable snapshot. Its fault lasts, unlike that of a slow disk, which has the same kind.
	eventually(l.T, fmt.Sprintf("node %d of %s can use its snapshot", node, v.name), func() bool {
		return l.metrics(node)[`weir_fault{kind="snapshot"}`] == 0
	})
}

// stopCluster stops all nodes with SIGTERM. The early ones leave in turn while the others go on counting,
// so their snapshots are outdated. The rest stop together.
func (l *ledger) stopCluster(early ...int) {
	l.T.Helper()
	for _, node := range early {
		l.note("node %d of %s leaves", node, l.versions[node])
		l.Leave(node)
		l.settle()
		l.spend()
	}
	l.note("nodes %v stop", l.nodes())
	for _, d := range l.Shown {
		l.Signal(d, syscall.SIGTERM)
	}
	for _, node := range l.nodes() {
		if status := l.Hide(node).Wait(); status != 0 {
			l.T.Fatalf("node %d of %s exits with %d", node, l.versions[node], status)
		}
	}
}

// startCluster starts a node of each version, checks all counts, and spends units.
func (l *ledger) startCluster(versions ...version) {
	l.T.Helper()
	for i, v := range versions {
		l.restart(i+1, v)
	}
	l.expectSettled()
	l.spend()
}

// finish checks that the holds of all slots still work, and that periods still accept refunds.
func (l *ledger) finish() {
	l.T.Helper()
	l.expectSettled()
	l.giveBack()
	l.expectSettled()
	for _, c := range l.kinds {
		if doubt := slices.Max(c.doubt[:]); doubt > 0 {
			l.T.Logf("because of degraded answers, busy counts of %s were allowed to differ by up to %d", c.name, doubt)
		}
	}
}

func (l *ledger) note(format string, args ...any) {
	l.T.Helper()
	l.Mu.Lock()
	defer l.Mu.Unlock()
	l.event = fmt.Sprintf(format, args...)
	l.T.Log(l.event)
}

func (l *ledger) nodes() []int { return slices.Sorted(maps.Keys(l.Shown)) }

var seriesLine = regexp.MustCompile(`(?m)^(weir_\S+) (\S+)$`)

func (l *ledger) metrics(node int) map[string]float64 {
	l.T.Helper()
	status, text := l.Get(l.Net.At(node, 8081) + "/metrics")
	if status != http.StatusOK {
		l.T.Fatalf("metrics of node %d: HTTP %d %.200s", node, status, text)
	}
	values := map[string]float64{}
	for _, m := range seriesLine.FindAllStringSubmatch(text, -1) {
		values[m[1]], _ = strconv.ParseFloat(m[2], 64)
	}
	return values
}

// settle waits until the primary or else each node has partitions, each partition has a complete replica, and no further copy
// is left. A copy from a snapshot stays until it is merged, so no merge can change a count afterwards.
func (l *ledger) settle() {
	l.T.Helper()
	nodes := l.nodes()
	l.AwaitAgreement(len(nodes), nodes...)
	eventually(l.T, "the owners have partitions, and each bucket has one backup and no other copy", func() bool {
		var decided, stored float64
		for _, node := range nodes {
			m := l.metrics(node)
			owns := m[`weir_partitions{role="owner"}`] > 0
			shouldOwn := node == l.primary || !slices.Contains(nodes, l.primary)
			if owns != shouldOwn {
				return false
			}
			if m[`weir_handoff_partitions{state="moving"}`] > 0 ||
				len(nodes) > 1 && (m[`weir_partitions{role="unreplicated"}`] > 0 || m["weir_replication_lag_seconds"] > 0) {
				return false
			}
			decided, stored = decided+m["weir_live_buckets"], stored+m["weir_buckets_held"]
		}
		if l.hasCorrected { // a sweep leaves up to an eighth of emptied words in a table, and a new copy has none
			stored -= decided / 7
		}
		return stored <= 2*decided
	})
}

// expectSettled asks every node for every count, once nothing moves.
func (l *ledger) expectSettled() {
	l.T.Helper()
	l.settle()
	for _, node := range l.nodes() {
		for _, c := range l.kinds {
			l.must(l.apply(node, c, "peek", func(int) bool { return true }, false))
		}
	}
}

// spend spends units of every kind, through all nodes.
func (l *ledger) spend() {
	l.T.Helper()
	nodes := l.nodes()
	for i, c := range l.kinds {
		l.must(l.apply(nodes[(l.round+i)%len(nodes)], c, c.action, func(key int) bool { return isUsedIn(l.round, key) }, false))
	}
	l.round++
}

// giveBack refunds a unit of each counter, and releases the oldest slot of each key.
func (l *ledger) giveBack() {
	l.T.Helper()
	l.note("callers refund and release")
	l.hasCorrected = true
	nodes := l.nodes()
	for i, c := range l.kinds {
		action := "refund"
		if c.name == "running" {
			action = "release"
		}
		l.must(l.apply(nodes[i%len(nodes)], c, action, func(key int) bool { return c.used[key] > c.doubt[key] }, false))
	}
}

// resetPenalties begins penalties at one node, and ends them at another by resets that do not mention block_for.
func (l *ledger) resetPenalties(begins, resets int) {
	l.T.Helper()
	expect := func(node int, action, blockFor string, allowed bool) {
		l.T.Helper()
		var requests []string
		for key := range 20 {
			check := fmt.Sprintf(`{"key":"login %d %d","limit":1,"window":"1d"%s}`, l.round, key, blockFor)
			requests = append(requests, fmt.Sprintf(`{"action":%q,"checks":[%s]}`, action, check))
		}
		_, answers, err := l.post(node, "check", requests)
		l.must(err)
		for key, a := range answers {
			if a.Allowed != allowed {
				l.T.Fatalf("after %q, %s of login %d at node %d: %+v", l.event, action, key, node, a)
			}
		}
	}
	const twoDays = `,"block_for":"2d"`
	expect(begins, "take", twoDays, true)
	expect(begins, "take", twoDays, false)
	expect(resets, "reset", "", true)
	expect(resets, "take", twoDays, true)
}

// underLoad runs a planned change. Meanwhile no call may fail, and each answer must have the exact count.
func (l *ledger) underLoad(change func()) {
	l.T.Helper()
	done := make(chan struct{})
	var caller sync.WaitGroup
	defer caller.Wait()
	defer close(done)
	caller.Go(func() {
		pace := time.NewTicker(20 * time.Millisecond)
		defer pace.Stop()
		for call := 0; ; call++ {
			select {
			case <-done:
				return
			case <-pace.C:
			}
			c := l.kinds[call%len(l.kinds)]
			action, chosen := c.action, isBusy
			if !c.period || call%2 == 0 { // other kinds would reach their limits
				action, chosen = "peek", func(key int) bool { return key%5 == call%5 }
			}
			if err := l.apply(someNode, c, action, chosen, true); err != nil {
				l.T.Error(err)
				return
			}
		}
	})
	change()
}

// must ends the test at the first wrong count, which would only repeat in all later steps.
func (l *ledger) must(err error) {
	l.T.Helper()
	if err != nil {
		l.T.Fatal(err)
	}
	if l.T.Failed() {
		l.T.FailNow()
	}
}

// countAnswer is an answer of /v1/decide or /v1/check.
type countAnswer struct {
	Allowed, Degraded bool
	Hold              string
	Buckets, Checks   []struct{ Limit, Remaining, Debt int64 }
}

// apply sends an action for the chosen keys in one call, records it, and compares the counts in the answers
// with the ledger. Degraded answers may be inexact only while partitions move.
func (l *ledger) apply(node int, c *counters, action string, chosen func(key int) bool, moving bool) error {
	cost := func(key int) int64 {
		if action != c.action || c.name == "running" {
			return 1
		}
		return int64(1 + (key+l.round)%7)
	}
	var keys []int
	var requests []string
	for key := range ledgerKeys {
		if !chosen(key) {
			continue
		}
		fields := fmt.Sprintf(c.fields, key, cost(key))
		if action == "release" {
			fields = strings.Replace(fields, `"cost":1`, `"hold":"`+c.holds[key][0]+`"`, 1)
		}
		keys, requests = append(keys, key), append(requests, fmt.Sprintf(`{"action":%q,%s}`, action, fields))
	}
	node, answers, err := l.post(node, c.path, requests)

	l.Mu.Lock()
	defer l.Mu.Unlock()
	what := fmt.Sprintf("after %q, %s of %s at node %d", l.event, action, c.name, node)
	if err != nil {
		return fmt.Errorf("%s: %w", what, err)
	}
	var lost, excess []string
	for i, a := range answers {
		key, change := keys[i], int64(0)
		switch action {
		case c.action:
			change = cost(key)
		case "refund", "release":
			change = -1
		}
		c.used[key] += change
		if action == "release" {
			c.holds[key] = c.holds[key][1:]
		} else if a.Hold != "" {
			c.holds[key] = append(c.holds[key], a.Hold)
		}
		if moving && a.Degraded {
			c.doubt[key] += change
			continue
		}
		results := append(a.Buckets, a.Checks...)
		if len(results) != 1 || !a.Allowed && action != "peek" {
			return fmt.Errorf("%s: key %d: %+v", what, key, a)
		}
		got := results[0].Limit - results[0].Remaining + results[0].Debt
		switch example := fmt.Sprintf("key %d has %d, want %d", key, got, c.used[key]); {
		case got < c.used[key]-c.doubt[key]:
			lost = append(lost, example)
		case got > c.used[key]+c.doubt[key]:
			excess = append(excess, example)
		}
	}
	if len(lost)+len(excess) > 0 {
		return fmt.Errorf("%s: of %d counts, %d are too low %q and %d too high %q",
			what, len(keys), len(lost), lost[:min(3, len(lost))], len(excess), excess[:min(3, len(excess))])
	}
	return nil
}

// post sends a list of requests, and returns the node that it has asked.
func (l *ledger) post(node int, path string, requests []string) (asked int, answers []countAnswer, err error) {
	l.Balancer.RLock()
	defer l.Balancer.RUnlock()
	if node == someNode {
		node = l.Choose()
	}
	body := strings.NewReader("[" + strings.Join(requests, ",") + "]")
	status, text := nodetest.ReadAnswer(l.Send(http.MethodPost, l.Net.At(node, 8080)+"/v1/"+path, body))
	if status != http.StatusOK || json.Unmarshal([]byte(text), &answers) != nil || len(answers) != len(requests) {
		return node, nil, fmt.Errorf("HTTP %d %.200s", status, text)
	}
	return node, answers, nil
}
