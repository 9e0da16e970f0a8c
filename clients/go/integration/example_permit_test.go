package integration_test

import (
	"fmt"
	"log"
	"net/http"
	"time"

	weir "weir/clients/go"
)

// startClient returns the client of a new node with a policy.
func startClient(rules string) (limits *weir.Client, stop func()) {
	node, stopNode := startNode(rules)
	limits, err := weir.New(weir.Config{Nodes: []string{node}, WhenAway: weir.Failing, Timeout: time.Minute})
	if err != nil {
		log.Fatal(err)
	}
	return limits, func() {
		limits.Close()
		stopNode()
	}
}

// Count only wrong passwords, although all get the same status.
func ExamplePermit_Refund() {
	limits, stop := startClient(`
version: 1
buckets: {bad_logins: {limit: 1, window: 15m, key: [ip64], refund_on: [handler]}}
routes: {POST /login: [bad_logins]}`)
	defer stop()
	api := limits.Limit(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.FormValue("password") == "right" {
			weir.PermitFrom(r.Context()).Refund("bad_logins") // after a right password
		}
		http.Redirect(w, r, "/", http.StatusFound)
	}), weir.Options{})
	for _, password := range []string{"right", "right", "wrong", "wrong"} {
		fmt.Print(statusOf(api, "POST", "/login?password="+password), " ")
	}
	// Output: 302 302 302 429
}

// Refuse the requests that wait for a slot when the server stops, so that Shutdown need not wait for them.
func ExampleClient_StopWaiting() {
	limits, stop := startClient(`
version: 1
buckets: {exports: {limit: 1, hold: 5m, wait: 1m}}
routes: {POST /exports: [exports]}`)
	defer stop()
	server := new(http.Server)
	server.RegisterOnShutdown(limits.StopWaiting)

	export := weir.Request{Route: "POST /exports", Caller: weir.Caller{Account: "acme"}}
	running, err := limits.Acquire(ctx, export)
	if err != nil {
		log.Fatal(err)
	}
	defer running.Finish(http.StatusOK)
	server.Shutdown(ctx)
	_, err = limits.Acquire(ctx, export)
	fmt.Println(err)
	// Output: weir: refused (concurrency); retry in 1s
}

// A soft limit.
func ExamplePermit_Decision() {
	limits, stop := startClient(`
version: 1
buckets: {premium: {limit: 2, window: 1h, enforce: false}}
routes: {POST /chat: [premium]}`)
	defer stop()
	api := limits.Limit(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		model := "large"
		for _, b := range weir.PermitFrom(r.Context()).Decision().Buckets {
			if b.Bucket == "premium" && !b.Allowed {
				model = "small"
			}
		}
		fmt.Print(model, " ")
	}), weir.Options{})
	for range 3 {
		statusOf(api, "POST", "/chat")
	}
	// Output: large large small
}

// Jobs follow each other under one slot.
func ExampleClient_Acquire() {
	limits, stop := startClient(`
version: 1
buckets:
  running: {limit: 1, hold: 1h}
  exports: {limit: 200, window: 200h, refund_on: [5xx]}
routes: {POST /exports: [running, exports]}`)
	defer stop()
	export := func() int { return http.StatusOK }
	runJob := func(account string) error {
		permit, err := limits.Acquire(ctx, weir.Request{Route: "POST /exports", Caller: weir.Caller{Account: account}})
		if err != nil {
			return err // a refusal is a *weir.Refused, with its Decision
		}
		status := 0 // if export panics, nothing is refunded
		defer func() { permit.Finish(status) }()
		status = export()
		return nil
	}
	for job := 1; job <= 201; job++ {
		if err := runJob("ann"); err != nil {
			fmt.Println(job, err)
		}
	}
	// Output: 201 weir: refused (bucket); retry in 1h0m0s
}
