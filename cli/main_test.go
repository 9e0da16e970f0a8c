package cli

import (
	"bytes"
	"fmt"
	"io"
	"os"
	"strings"
	"testing"
	"time"

	"weir/node"
	"weir/node/daemon"
	"weir/tests/kit/heap"
	"weir/tests/kit/nodetest"
	"weir/tests/kit/testclock"
)

// TestMain runs the tests, or weir itself: tests that need a separate process start this binary.
func TestMain(m *testing.M) {
	self, err := os.Executable()
	if err != nil {
		panic(err)
	}
	decisionTimeout = time.Minute // for a busy machine
	if os.Getenv(nodetest.ProgramVariable) == self {
		os.Exit(Main(""))
	}
	os.Setenv(nodetest.ProgramVariable, self)
	time.Local = time.UTC           // the commands print local times
	os.Setenv("WEIR_TIMEOUT", "1m") // for a busy machine
	nodetest.Main(m)
}

func same(t *testing.T, what, got, want string) {
	t.Helper()
	if got != want {
		t.Errorf("%s:\n got %s\nwant %s", what, got, want)
	}
}

// command runs weir in this process, and returns its exit status and output.
func command(args ...string) (status int, stdout, stderr string) {
	defer heap.CollectSeldom() // weir serve replaces the memory limit of the process, even if it cannot start.
	var out, err bytes.Buffer
	done := make(chan int, 1)
	go func() { done <- run(args, &out, &err) }()
	select {
	case status = <-done:
		return status, out.String(), err.String()
	case <-time.After(time.Minute):
		panic(fmt.Sprintf("weir %q does not end", args))
	}
}

// open starts the node that weir would run with these arguments, and kills it when the test ends. It
// also returns the log.
func open(t *testing.T, change func(*daemon.Config), args ...string) (*node.Node, *nodetest.Output) {
	t.Helper()
	_, line, err := parseFlags(append([]string{"serve"}, args...), io.Discard)
	if err != nil {
		t.Fatal(err)
	}
	log := new(nodetest.Output)
	config, err := line.Serve.config(log)
	if err != nil {
		t.Fatal(err)
	}
	change(&config)
	n, err := daemon.Open(t.Context(), config)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := n.Kill(); err != nil {
			t.Error(err)
		}
	})
	return n, log
}

// expect runs weir and checks its exit status and output.
func expect(t *testing.T, status int, stdout, stderr string, args ...string) {
	t.Helper()
	gotStatus, gotOut, gotErr := command(args...)
	what := strings.Join(args, " ")
	same(t, what+": exit status", fmt.Sprint(gotStatus), fmt.Sprint(status))
	same(t, what+": output", gotOut, stdout)
	same(t, what+": errors", gotErr, stderr)
}

func startOne(t *testing.T, rules string) withCustomers {
	return withCustomers{T: t, Cluster: nodetest.Start(t, 1, nodetest.ParsePolicy(t, rules), testclock.New())}
}

// start starts a node, and returns a function that adds its admin address to the arguments of a
// command.
func start(t *testing.T, change ...func(*daemon.Config)) (*nodetest.Cluster, func(...string) []string) {
	t.Helper()
	c := nodetest.Start(t, 1, nodetest.DefaultPolicy(t), testclock.New(), change...)
	return c, func(args ...string) []string { return append(args, "--admin", c.Nodes[0].Self().Admin) }
}
