package weir_test

import (
	"bufio"
	"flag"
	"log"
	"os"
	"os/exec"
	"regexp"
	"testing"
	"time"
)

var binary = flag.String("weir", "", "the binary that runs the nodes")

// nodetest stands in for the internal package, so that a test beside the examples compiles. That test does not run.
var nodetest struct {
	ReadFile func(*testing.T, string) string
}

// startNodeWithClock replaces the function of that name, which the examples call with the real clock.
func startNodeWithClock(rules string, _ func() time.Time) (address string, stop func()) {
	return startNode(rules)
}

// startNode replaces the function of that name which the examples call.
func startNode(rules string) (address string, stop func()) {
	must := func(err error) {
		if err != nil {
			log.Fatal(err)
		}
	}
	must(os.WriteFile("policy.yaml", []byte(rules), 0o600))
	const free = "127.0.0.1:0"
	node := exec.Command(*binary, "--policy", "policy.yaml", "--in-memory", "--http", free, "--admin", free, "--gossip", free, "--rpc", free)
	stdout, err := node.StdoutPipe()
	must(err)
	must(node.Start())
	ready, err := bufio.NewReader(stdout).ReadString('\n')
	must(err)
	return "http://" + regexp.MustCompile(`http=(\S+)`).FindStringSubmatch(ready)[1], func() {
		must(node.Process.Kill())
		_ = node.Wait()
	}
}
