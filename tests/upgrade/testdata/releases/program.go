// A program written for the client of an earlier release. Its argument is the URL of a node with program.yaml,
// whose clock stands still.
package main

import (
	"context"
	"fmt"
	"log"
	"os"
	"time"

	weir "weir/clients/go"
)

func main() {
	log.SetFlags(log.Lshortfile)
	ctx := context.Background()
	limits := must(weir.New(weir.Config{Nodes: os.Args[1:], WhenAway: weir.Failing, Timeout: time.Minute}))
	defer limits.Close()

	login := weir.Check{Key: "ann", Limit: 1, Window: time.Minute, BlockFor: "15m, 1h"}
	expect("true", must(limits.Check(ctx, weir.All, login)).Allowed)
	refused := must(limits.Check(ctx, weir.All, login))
	expect("false 15m0s", refused.Allowed, refused.Checks[0].RetryAfter)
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
