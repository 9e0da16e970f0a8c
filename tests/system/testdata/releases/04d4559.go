// A program written for the client of release 04d4559. Its argument is the URL of a node with 04d4559.yaml,
// whose clock stands still.
package main

import (
	"context"
	"fmt"
	"log"
	"net/http"
	"net/http/httptest"
	"os"
	"time"

	weir "weir/clients/go"
)

var (
	ctx    = context.Background()
	limits *weir.Client
)

func main() {
	log.SetFlags(log.Lshortfile)
	limits = must(weir.New(weir.Config{Nodes: os.Args[1:], WhenAway: weir.Failing, Timeout: time.Minute, MaxConnectionAge: time.Hour}))
	defer limits.Close()
	count()
	wait()
	notify()
}

func count() {
	fixed := weir.Check{Key: "k", Limit: 9, Fixed: time.Hour, Cost: new(4)}
	rolling := weir.Check{Key: "k", Limit: 9, Rolling: time.Hour, Cost: new(5)}
	state := must(limits.Check(ctx, weir.All, fixed, rolling)).Checks
	expect("4 1h0m0s 5", state[0].Used, state[0].ResetAfter, state[1].Used)
	expect("false", must(limits.Check(ctx, weir.All, fixed, rolling)).Allowed)
	fixed.EndsIn = 3 * time.Hour
	charged := must(limits.Charge(ctx, fixed)).Checks[0]
	expect("8 3h0m0s", charged.Used, charged.ResetAfter)
}

func wait() {
	provider := weir.Check{Key: "provider", Limit: 10, Window: 10 * time.Hour, Burst: 1, Wait: 90 * time.Minute}
	expect("true", must(limits.Wait(ctx, provider)).Allowed)
	expect("1h0m0s", must(limits.Check(ctx, weir.All, provider)).Delay.Duration)
	provider.Key = "paused"
	expect("<nil>", limits.Pause(ctx, 2*time.Hour, provider))
	expect("false", must(limits.Wait(ctx, provider)).Allowed)

	sms := weir.Request{Buckets: []string{"sms"}, Params: map[string]string{"org": "acme"}}
	expect("true", must(limits.WaitRequest(ctx, sms)).Allowed)
	sms.CanWait = true
	expect("10h0m0s", must(limits.Decide(ctx, sms)).Delay.Duration)
}

func notify() {
	var effects []string
	mux := http.NewServeMux()
	mux.HandleFunc("POST /chat", func(http.ResponseWriter, *http.Request) {})
	api := limits.Limit(mux, weir.Options{
		Prepare: func(_ *http.Request, request *weir.Request) bool {
			request.Params["org"], request.Cost = "acme", new(300)
			return true
		},
		OnNotice: func(_ *http.Request, d weir.Decision) { effects = append(effects, fmt.Sprint(d.Effects)) },
	})
	for range 3 {
		api.ServeHTTP(httptest.NewRecorder(), httptest.NewRequest("POST", "/chat", nil))
	}
	expect("[[notify:monthly:50]]", effects)
}

func expect(want string, values ...any) {
	if got := fmt.Sprintln(values...); got != want+"\n" {
		_ = log.Output(2, "want "+want+", got "+got)
		os.Exit(1)
	}
}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}
