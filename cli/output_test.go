package cli

import (
	"bufio"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"weir/tests/kit/effort"
	"weir/tests/kit/nodetest"
)

// noticeNode is a process that logs a notice for the first request of each customer.
type noticeNode struct {
	t    *testing.T
	cmd  *exec.Cmd
	host nodetest.Loopback
}

// startNoticeNode starts the process with these files as its output, and waits until it is ready.
func startNoticeNode(t *testing.T, stdout, stderr *os.File) *noticeNode {
	t.Helper()
	const policy = "version: 1\nbuckets: {monthly: {limit: 2, period: month, key: [params.org], report: true, notify: [50%]}}\n"
	path := filepath.Join(t.TempDir(), "policy.yaml")
	if err := os.WriteFile(path, []byte(policy), 0o600); err != nil {
		t.Fatal(err)
	}
	n := &noticeNode{t: t, host: nodetest.NewLoopback(t)}
	n.cmd = exec.Command(nodetest.Program(t), n.host.Flags(1, "--policy", path, "--in-memory")...)
	n.cmd.Stdout = stdout
	n.cmd.Stderr = stderr
	if err := n.cmd.Start(); err != nil {
		t.Fatal(err)
	}
	watchdog := time.AfterFunc(time.Minute, func() { n.cmd.Process.Kill() })
	t.Cleanup(func() {
		watchdog.Stop()
		n.cmd.Process.Kill()
		n.cmd.Wait()
	})
	nodetest.Eventually(t, "the node is ready", func() bool {
		status, _, _ := command("ready", "--http", n.host.At(1, 8080))
		return status == exitOK
	})
	return n
}

// causeNotices sends the first request of so many customers, in lists of 100.
func (n *noticeNode) causeNotices(count int) {
	n.t.Helper()
	client := &http.Client{}
	defer client.CloseIdleConnections()
	for first := 0; first < count; first += 100 {
		var list []string
		for org := first; org < first+100; org++ {
			list = append(list, fmt.Sprintf(`{"buckets":["monthly"],"params":{"org":"%d"}}`, org))
		}
		resp, err := client.Post("http://"+n.host.At(1, 8080)+"/v1/decide", "application/json", strings.NewReader("["+strings.Join(list, ",")+"]"))
		if err != nil {
			n.t.Fatal(err)
		}
		answer, _ := io.ReadAll(resp.Body)
		resp.Body.Close()
		if strings.Count(string(answer), "notify:monthly:50") != len(list) {
			n.t.Fatalf("%s: %.300s", resp.Status, answer)
		}
	}
}

// stop sends SIGTERM, and expects a clean exit.
func (n *noticeNode) stop() {
	n.t.Helper()
	n.cmd.Process.Signal(syscall.SIGTERM)
	if err := n.cmd.Wait(); err != nil {
		n.t.Errorf("after SIGTERM: %v", err)
	}
}

func newPipe(t *testing.T) (r, w *os.File) {
	t.Helper()
	r, w, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		r.Close()
		w.Close()
	})
	return r, w
}

func TestNodeDecidesAndStopsWhileNobodyReadsItsOutput(t *testing.T) {
	effort.Long(t)
	t.Parallel()
	_, w := newPipe(t)
	n := startNoticeNode(t, w, w)
	n.causeNotices(1000) // a pipe holds about 400
	n.stop()
}

func TestNodeOutlivesTheReaderOfItsLog(t *testing.T) {
	t.Parallel()
	r, w := newPipe(t)
	n := startNoticeNode(t, w, w)
	for lines := bufio.NewScanner(r); lines.Scan(); {
		if strings.Contains(lines.Text(), " ready ") {
			break
		}
	}
	r.Close()
	n.causeNotices(100)
	nodetest.Eventually(t, "the metric counts the notices", func() bool {
		_, metrics := nodetest.Get(t, "http://"+n.host.At(1, 8081)+"/metrics")
		_, value, _ := strings.Cut(metrics, "\nweir_log_lines_dropped_total ")
		var dropped int
		fmt.Sscan(value, &dropped)
		return dropped >= 100
	})
	n.stop()
}

func TestFileGetsAllNoticesBeforeTheStop(t *testing.T) {
	effort.Long(t)
	t.Parallel()
	file, err := os.Create(filepath.Join(t.TempDir(), "log"))
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	n := startNoticeNode(t, file, file)
	n.causeNotices(10_000)
	n.stop()
	before, _, stopped := strings.Cut(nodetest.ReadFile(t, file.Name()), "msg=stopping")
	same(t, "notices, and the stop", fmt.Sprint(strings.Count(before, "a count has reached a threshold"), stopped), "10000 true")
}
