package gateways

import (
	"fmt"
	"log/slog"
	"net/http"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	weir "weir/clients/go"
	"weir/tests/kit/effort"
	"weir/tests/kit/nodetest"
	"weir/tests/kit/systemtest"
)

// No slot expires during a test, so a slot that is lost stays occupied.
const threeSlots = `version: 1
buckets: {jobs: {limit: 3, hold: 24h, wait: 2m, key: []}}
routes: {"*": [jobs]}
`

// A workshop runs the jobs of all applications, and notes how many have run at once.
type workshop struct {
	door sync.RWMutex // No job ends while door is locked for writing.

	mu                  sync.Mutex
	running, most, done int
}

func (w *workshop) ServeHTTP(http.ResponseWriter, *http.Request) {
	w.count(1)
	time.Sleep(100 * time.Millisecond)
	w.door.RLock()
	defer w.door.RUnlock()
	w.count(-1)
}

func (w *workshop) count(change int) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.running += change
	w.most = max(w.most, w.running)
	w.done += max(-change, 0)
}

func (w *workshop) state() (running, most, done int) {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.running, w.most, w.done
}

// awaitJobs waits until so many further jobs have ended.
func (w *workshop) awaitJobs(t *testing.T, jobs int) {
	t.Helper()
	_, _, before := w.state()
	eventually(t, "further jobs end", func() bool {
		_, _, done := w.state()
		return done >= before+jobs
	})
}

// startJobServers starts weir proxy, and an application with each client. It returns their addresses.
func startJobServers(t *testing.T, w *workshop, nodes []string, timeout time.Duration) (servers []string) {
	client, err := weir.New(weir.Config{Nodes: nodes, WhenAway: weir.Closed, Timeout: timeout, Log: slog.New(slog.DiscardHandler)})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(client.Close)
	servers = append(servers, serveHandler(t, client.Limit(w, weir.Options{})))

	workshop, net := serveHandler(t, w), nodetest.NewLoopback(t)
	script := systemtest.BuildJavaScript(t, "../..") + "/jobs.mjs"
	putFile(t, script, nodetest.ReadFile(t, "testdata/applications/jobs.mjs"))
	for i, program := range [][]string{{"node", script}, {findPython(t), "testdata/applications/jobs.py"}} {
		address := net.At(i+1, 3000)
		nodetest.RunLine(t, nil, append(append(program, address, workshop, fmt.Sprint(timeout.Milliseconds())), nodes...)...)
		awaitServer(t, "http://"+address+"/ready")
		servers = append(servers, "http://"+address)
	}
	nodetest.Run(t, nil, "proxy", "--nodes", strings.Join(nodes, ","), "--when-away", "closed",
		"--listen", net.At(3, 8000), "--to", workshop, "--trusted-hops", "0").AwaitReady()
	return append(servers, "http://"+net.At(3, 8000))
}

// visitJobs lets two visitors of each server ask for one job after another. The function that it returns waits for their last jobs.
func visitJobs(t *testing.T, servers []string) (stop func()) {
	var visitors sync.WaitGroup
	stopped := make(chan struct{})
	for _, server := range append(servers, servers...) {
		visitors.Go(func() {
			for {
				getAs(t, server+"/job", "", "")
				select {
				case <-stopped:
					return
				case <-time.After(10 * time.Millisecond):
				}
			}
		})
	}
	return sync.OnceFunc(func() {
		close(stopped)
		visitors.Wait()
	})
}

// Each failure begins while three jobs run and the replica knows their slots, because a crash may lose a take of the last 50 ms.
// The jobs then end at once, so their releases and the next takes meet the failure.
// With WEIR_TEST_TIMEOUT_FACTOR=1, nodes and clients have their default timeouts.
func TestNoFailureOfANodeCostsASlotOrAddsOne(t *testing.T) {
	effort.Repetition(t)
	t.Parallel()
	factor := time.Duration(systemtest.SizeOf(t, "WEIR_TEST_TIMEOUT_FACTOR", 10))
	for layout, flags := range map[string][]string{"the ring": nil, "a primary": {"--primary", "node2"}} {
		t.Run(layout, func(t *testing.T) {
			f, disks := newFleet(t, 0), t.TempDir()
			f.Args = append(flags, "--policy", tempFile(t, "policy.yaml", threeSlots))
			f.Args = append(f.Args, "--forward-timeout", (factor * 100 * time.Millisecond).String())
			start := func(node int) {
				name := fmt.Sprint("node", node)
				f.Start(node, "--name", name, "--in-memory=false", "--snapshot", filepath.Join(disks, name))
			}
			var nodes []string
			for node := 1; node <= 3; node++ {
				start(node)
				nodes = append(nodes, "http://"+f.Net.At(node, 8080))
			}
			f.AwaitAgreement(3, 1, 2, 3)
			w := new(workshop)
			stop := visitJobs(t, startJobServers(t, w, nodes, factor*weir.DefaultTimeout))
			defer stop()

			for _, signal := range []syscall.Signal{syscall.SIGTERM, syscall.SIGKILL, syscall.SIGSTOP} {
				for node := 1; node <= 3; node++ {
					func() {
						w.door.Lock()
						defer w.door.Unlock()
						eventually(t, "three jobs run", func() bool { running, _, _ := w.state(); return running >= 3 })
						f.AwaitCopies()
						f.Signal(f.Shown[node], signal)
					}()
					w.awaitJobs(t, 30)
					if signal == syscall.SIGSTOP {
						f.Signal(f.Shown[node], syscall.SIGCONT)
					} else {
						f.Hide(node).Wait()
						start(node)
					}
					f.AwaitAgreement(3, 1, 2, 3)
					w.awaitJobs(t, 10)
					_, most, _ := w.state()
					same(t, fmt.Sprintf("the most jobs at once after node %d was %v", node, signal), fmt.Sprint(most), "3")
				}
			}

			stop()
			ended := time.Now()
			eventually(t, "all slots are free", func() bool {
				peek := strings.NewReader(`{"buckets": ["jobs"], "action": "peek"}`)
				_, answer := nodetest.ReadAnswer(f.Send(http.MethodPost, f.Net.At(1, 8080)+"/v1/decide", peek))
				return strings.Contains(answer, `"remaining":3`)
			})
			_, _, done := w.state()
			t.Logf("all slots were free %v after the last of %d jobs", time.Since(ended), done)
		})
	}
}
