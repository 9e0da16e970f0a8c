package upgrade

import (
	"fmt"
	"os"
	"strings"
	"syscall"
	"testing"

	"weir/tests/kit/effort"
	"weir/tests/kit/nodetest"
	"weir/tests/kit/systemtest"
)

func TestEstimatesOutlastARestartAndTheLatestRelease(t *testing.T) {
	effort.Long(t)
	t.Parallel()
	_, _, release := systemtest.BuildLatestRelease(t)
	dir, net := t.TempDir(), nodetest.NewLoopback(t)
	putFile(t, dir+"/policy.yaml", "version: 1\nbuckets: {login: {limit: 5, window: 20h, key: [params.id]}}\n")
	flags := net.Flags(1, "--snapshot", dir+"/state", "--policy", dir+"/policy.yaml", "--max-buckets", "100")
	passes := func(id string, requests int) (n int) {
		for range requests {
			n += strings.Count(postFields(t, net.At(1, 8080), "decide", `"buckets":["login"],"params":{"id":"`+id+`"}`), `{"allowed":true,"h`)
		}
		return n
	}
	run := func(program string, f func(node *nodetest.Process)) {
		node := nodetest.RunLine(t, nil, append([]string{program}, flags...)...)
		node.AwaitReady()
		f(node)
		same(t, "signal", node.Cmd.Process.Signal(syscall.SIGTERM), nil)
		same(t, "exit status", node.Wait(), 0)
	}
	current := nodetest.Program(t)

	run(current, func(*nodetest.Process) {
		same(t, "a key with a count", passes("known", 2), 2)
		for i := range 100 {
			passes(fmt.Sprint(i), 1)
		}
		same(t, "a key without room", passes("victim", 3), 3)
	})
	run(release, func(*nodetest.Process) { same(t, "the latest release has the counts", passes("known", 9), 3) })
	run(current, func(*nodetest.Process) { same(t, "after two restarts", passes("victim", 9), 2) })

	saved := []byte(nodetest.ReadFile(t, dir+"/state.estimates"))
	saved[len(saved)/2]++
	same(t, "damage", os.WriteFile(dir+"/state.estimates", saved, 0o600), nil)
	run(current, func(node *nodetest.Process) {
		same(t, "the counts beside a damaged file", passes("known", 9), 0)
		nodetest.Eventually(t, "the log names it", func() bool { return strings.Contains(node.Stderr.String(), "cannot load the estimates") })
	})
	_, err := os.Stat(dir + "/state.estimates")
	same(t, "the damaged file is gone", os.IsNotExist(err), true)
}
