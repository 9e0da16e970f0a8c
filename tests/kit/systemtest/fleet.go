package systemtest

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"sync"
	"syscall"
	"testing"
	"time"

	"weir/tests/kit/nodetest"
)

// Fleet is a cluster of processes behind a simulated load balancer.
type Fleet struct {
	T     *testing.T
	Net   addresses
	Args  []string
	Where func(node int) []string // command that executes the node; nil: none
	HTTP  *http.Client
	Web   string // http or https
	Token string // of the callers; may be empty

	Binary string // of the nodes that start next; empty: the current one

	Balancer sync.RWMutex              // held for reading during each call
	Shown    map[int]*nodetest.Process // nodes that get calls

	Mu       sync.Mutex
	Admitted map[int]int // units by item
}

// addresses assigns addresses to nodes.
type addresses interface {
	At(node, port int) string
	Flags(node int, more ...string) []string
}

// The window is so long that nothing drains during a test.
const (
	FleetLimit = 20
	FleetRules = "version: 1\nbuckets: {\"item::id\": {limit: 20, window: 10h, exempt_from_global: true}}\nroutes: {\"GET /items/:id\": [\"item::id\"]}\n"
)

// NewFleet starts n nodes with these flags. Calls between them may take five seconds, so that a
// busy machine causes no degraded decisions.
func NewFleet(t *testing.T, n int, args ...string) *Fleet {
	t.Helper()
	rules := filepath.Join(t.TempDir(), "rules.yaml")
	if err := os.WriteFile(rules, []byte(FleetRules), 0o600); err != nil {
		t.Fatal(err)
	}
	f := &Fleet{
		T: t, Net: nodetest.NewLoopback(t), Where: func(int) []string { return nil }, Shown: map[int]*nodetest.Process{}, Admitted: map[int]int{},
		Args: append([]string{"--policy", rules, "--forward-timeout", "5s"}, args...),
		HTTP: &http.Client{Timeout: time.Minute, Transport: &http.Transport{MaxIdleConnsPerHost: 16, IdleConnTimeout: nodetest.IdleTimeout}}, Web: "http",
	}
	t.Cleanup(func() { f.HTTP.CloseIdleConnections() })
	for i := range n {
		f.Start(i + 1)
	}
	return f
}

// ProtectedFleet is NewFleet with credentials. Its callers use the admin token.
func ProtectedFleet(p *nodetest.Credentials, n int, tls bool, args ...string) *Fleet {
	p.T.Helper()
	f := NewFleet(p.T, 0, append(p.Flags(tls), args...)...)
	f.Token = nodetest.AdminToken
	if tls {
		f.Web, f.HTTP = "https", p.Client(p.CA)
	}
	for i := range n {
		f.Start(i + 1)
	}
	return f
}

// Launch starts the process of a node. Its seeds are the first three nodes.
func (f *Fleet) Launch(node int, more ...string) *nodetest.Process {
	f.T.Helper()
	timeout := "200ms"
	if len(f.Shown) > 0 {
		timeout = "60s" // the seeds are running
	}
	flags := []string{"--join", f.Net.At(1, 7946) + "," + f.Net.At(2, 7946) + "," + f.Net.At(3, 7946), "--join-timeout", timeout}
	flags = append(flags, "--expect", "1") // the nodes start one after another
	binary := cmp.Or(f.Binary, nodetest.Program(f.T))
	own := withLastPolicy(slices.Concat(f.Args, more))
	return nodetest.RunLine(f.T, nil, slices.Concat(f.Where(node), []string{binary}, f.Net.Flags(node, flags...), own)...)
}

// withLastPolicy lets a test replace the fleet's --policy with a later one. A node refuses that flag if it is given twice.
func withLastPolicy(args []string) []string {
	first := slices.Index(args, "--policy")
	if first < 0 || !slices.Contains(args[first+1:], "--policy") {
		return args
	}
	return withLastPolicy(slices.Delete(args, first, first+2))
}

// Start starts a node, waits until it is ready, and adds it to the balancer.
func (f *Fleet) Start(node int, more ...string) {
	f.T.Helper()
	d := f.Launch(node, more...)
	d.AwaitReady()
	f.Show(node, d)
}

func (f *Fleet) Show(node int, d *nodetest.Process) {
	f.Balancer.Lock()
	defer f.Balancer.Unlock()
	f.Shown[node] = d
}

// Hide removes a node from the balancer, and returns it when its calls have ended.
func (f *Fleet) Hide(node int) *nodetest.Process {
	f.Balancer.Lock()
	defer f.Balancer.Unlock()
	d := f.Shown[node]
	delete(f.Shown, node)
	f.HTTP.CloseIdleConnections()
	return d
}

func (f *Fleet) Signal(d *nodetest.Process, signal os.Signal) {
	f.T.Helper()
	if err := d.Cmd.Process.Signal(signal); err != nil {
		f.T.Fatal(err)
	}
}

// Kill kills a node under load.
func (f *Fleet) Kill(node int) {
	f.T.Helper()
	f.Signal(f.Shown[node], syscall.SIGKILL)
	f.Shown[node].Wait()
	f.Hide(node)
}

// Leave removes a node from the balancer and stops it with SIGTERM.
func (f *Fleet) Leave(node int) {
	f.T.Helper()
	d := f.Hide(node)
	f.Signal(d, syscall.SIGTERM)
	if status := d.Wait(); status != 0 {
		f.T.Errorf("node %d exits with %d", node, status)
	}
}

// Send sends a request with the token.
func (f *Fleet) Send(method, address string, body io.Reader) (*http.Response, error) {
	req, err := http.NewRequest(method, f.Web+"://"+address, body)
	if err != nil {
		return nil, err
	}
	req.Header.Set("Content-Type", "application/json")
	if f.Token != "" {
		req.Header.Set("Authorization", "Bearer "+f.Token)
	}
	return f.HTTP.Do(req)
}

// Get returns status and body, or 0 and the error.
func (f *Fleet) Get(address string) (int, string) {
	return nodetest.ReadAnswer(f.Send(http.MethodGet, address, nil))
}

// SomeNode makes the balancer choose a node.
const SomeNode = 0

// Choose returns a node of the balancer, whose lock the caller must hold.
func (f *Fleet) Choose() int {
	return slices.Collect(maps.Keys(f.Shown))[rand.IntN(len(f.Shown))]
}

// Ask requests decisions about items from a node.
func (f *Fleet) Ask(node int, peek bool, items ...int) ([]nodetest.Decision, error) {
	f.Balancer.RLock()
	defer f.Balancer.RUnlock()
	if node == SomeNode {
		node = f.Choose()
	}
	action := "take"
	if peek {
		action = "peek"
	}
	var body bytes.Buffer
	for i, item := range items {
		fmt.Fprintf(&body, "%c{\"route\":\"GET /items/:id\",\"params\":{\"id\":\"%d\"},\"caller\":{\"account\":\"%d\"},\"action\":%q}",
			"[,"[min(i, 1)], item, item, action)
	}
	body.WriteByte(']')
	status, text := nodetest.ReadAnswer(f.Send(http.MethodPost, f.Net.At(node, 8080)+"/v1/decide", &body))
	var out []nodetest.Decision
	if err := json.Unmarshal([]byte(text), &out); err != nil || len(out) != len(items) || status != http.StatusOK {
		return nil, fmt.Errorf("node %d: HTTP %d %.200s", node, status, text)
	}
	f.Mu.Lock()
	defer f.Mu.Unlock()
	for i := range out {
		if len(out[i].Buckets) != 1 {
			return nil, fmt.Errorf("item %d: %.200s", items[i], text)
		}
		if out[i].Allowed && !peek {
			f.Admitted[items[i]]++
		}
	}
	return out, nil
}

// Each requests decisions about all items in [from, to), a hundred in each call.
func (f *Fleet) Each(from, to int, peek bool, see func(item int, a nodetest.Decision)) {
	f.T.Helper()
	for ; from < to; from += 100 {
		var items []int
		for i := from; i < min(to, from+100); i++ {
			items = append(items, i)
		}
		out, err := f.Ask(SomeNode, peek, items...)
		if err != nil {
			f.T.Fatal(err)
		}
		for i, a := range out {
			see(items[i], a)
		}
	}
}

// AwaitCopies waits until the replicas have all changes.
func (f *Fleet) AwaitCopies() {
	f.T.Helper()
	Eventually(f.T, "the backups know everything", func() bool {
		for node := range f.Shown {
			if c, ok := f.Cluster(node); !ok || c.Lag > 0 || c.Transfers.Moving > 0 {
				return false
			}
		}
		return true
	})
}

// Spend takes units of every item in [from, to), and waits until the replicas have them.
func (f *Fleet) Spend(from, to, units int) {
	f.T.Helper()
	for range units {
		f.Each(from, to, false, func(item int, a nodetest.Decision) {
			if !a.Allowed || a.Degraded {
				f.T.Fatalf("item %d: %+v", item, a)
			}
		})
	}
	f.AwaitCopies()
}

// Expect checks how many units every item in [from, to) has left.
func (f *Fleet) Expect(what string, from, to int, remaining int64) {
	f.T.Helper()
	wrong, first := 0, ""
	f.Each(from, to, true, func(item int, a nodetest.Decision) {
		if a.Buckets[0].Remaining != remaining {
			if wrong++; wrong == 1 {
				first = fmt.Sprintf("item %d: %+v", item, a)
			}
		}
	})
	if wrong > 0 {
		f.T.Errorf("%s: %d of %d buckets do not have %d left, such as %s", what, wrong, to-from, remaining, first)
	}
}

// clusterOf is the part of GET /v1/cluster that tests need.
type clusterOf struct {
	Epoch     string
	Lag       float64 `json:"replication_lag"`
	Transfers struct{ Moving int }
	Members   []struct{ Name, State string }
}

func (f *Fleet) Cluster(node int) (c clusterOf, ok bool) {
	status, body := f.Get(f.Net.At(node, 8081) + "/v1/cluster")
	return c, status == http.StatusOK && json.Unmarshal([]byte(body), &c) == nil
}

// Agree reports whether the nodes see the same active members, that many, and no partition moves.
func (f *Fleet) Agree(active int, nodes ...int) bool {
	epochs := map[string]bool{}
	for _, node := range nodes {
		c, ok := f.Cluster(node)
		n := 0
		for _, m := range c.Members {
			if m.State == "active" {
				n++
			}
		}
		if !ok || n != active || c.Transfers.Moving > 0 {
			return false
		}
		epochs[c.Epoch] = true
	}
	return len(epochs) == 1
}

func (f *Fleet) AwaitAgreement(active int, nodes ...int) {
	f.T.Helper()
	Eventually(f.T, fmt.Sprintf("nodes %v see %d active members", nodes, active), func() bool { return f.Agree(active, nodes...) })
}

// Beside starts a program, and kills it when the test ends.
func Beside(t *testing.T, cmd *exec.Cmd) {
	t.Helper()
	said := new(nodetest.Output)
	cmd.Stdout, cmd.Stderr = said, said
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		cmd.Process.Kill()
		cmd.Wait()
		if t.Failed() {
			t.Logf("%s: %s", cmd.Args[0], said)
		}
	})
}
