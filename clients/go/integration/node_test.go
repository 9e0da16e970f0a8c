package integration_test

import (
	"log"
	"time"

	"weir/node"
	"weir/node/daemon"
	"weir/policy/file"
	"weir/tests/kit/testclock"
)

// startNode starts a node with a policy and a stopped clock, and returns its address.
func startNode(rules string) (address string, stop func()) {
	return startNodeWithClock(rules, testclock.New().Now)
}

func startNodeWithClock(rules string, now func() time.Time) (address string, stop func()) {
	must := func(err error) {
		if err != nil {
			log.Fatal(err)
		}
	}
	parsed, _, err := file.Parse("example.yaml", []byte(rules))
	must(err)
	n, err := daemon.Open(ctx, daemon.Config{Config: node.Config{Policy: parsed, Now: now}})
	must(err)
	return "http://" + n.Self().HTTP, func() { must(n.Kill()) }
}
