package system

import (
	"regexp"
	"syscall"
	"testing"

	"weir/tests/kit/nodetest"
)

// A node hangs and continues. The log of the others names it, and its own log says why.
func TestLogsNameNodeThatHung(t *testing.T) {
	t.Parallel()
	l := nodetest.NewLoopback(t)
	seeds := l.At(1, 7946) + "," + l.At(2, 7946) + "," + l.At(3, 7946)
	var nodes []*nodetest.Process
	for i, name := range []string{"weir-1", "weir-2", "weir-3"} {
		n := nodetest.Run(t, nil, l.Flags(i+1, "--name", name, "--join", seeds, "--expect", "1")...)
		n.AwaitReady()
		nodes = append(nodes, n)
	}
	says := func(n *nodetest.Process, line string) {
		t.Helper()
		pattern := regexp.MustCompile(`(?m) ` + line + `$`)
		nodetest.Eventually(t, line, func() bool { return pattern.MatchString(n.Stderr.String()) })
	}
	signal := func(s syscall.Signal) {
		t.Helper()
		if err := nodes[1].Cmd.Process.Signal(s); err != nil {
			t.Fatal(err)
		}
	}
	signal(syscall.SIGSTOP)
	for _, n := range []*nodetest.Process{nodes[0], nodes[2]} {
		says(n, `level=WARN msg="a node does not answer, so its replicas decide; restart it or replace it" node=weir-2 silent_for=[0-9.]+m?s`)
	}
	signal(syscall.SIGCONT)
	says(nodes[1], `level=WARN msg="this node stood still, and asks the others before it decides again; look at the load of its machine" paused_for=[0-9.]+m?s`)
	for _, n := range []*nodetest.Process{nodes[0], nodes[2]} {
		says(n, `level=INFO msg="a node answers again" node=weir-2 after=[0-9.]+m?s`)
	}
}
