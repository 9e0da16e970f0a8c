// Command envoy measures weir behind a real Envoy: its speed beside envoyproxy/ratelimit with Redis,
// and what clients notice when a node fails. It prints tables in Markdown. Start it with bench/envoy/run.
package main

import (
	"context"
	"fmt"
	"net"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/alecthomas/kong"
	"github.com/valyala/fasthttp"

	"weir/bench/internal/report"
)

// options are the flags.
type options struct {
	Only     string        `enum:"speed,failures," default:"" help:"Measure only speed or failures."`
	Nodes    []int         `default:"1,3" enum:"1,3" help:"The sizes of the clusters whose speed is measured."`
	Rounds   int           `help:"How often to repeat each measurement, instead of 40 turns of speed and 5 failures."`
	Duration time.Duration `default:"250ms" help:"The length of a turn."`
	Timeout  time.Duration `default:"20ms" help:"How long Envoy waits for weir while a node fails."`
}

func (o *options) rounds(usual int) int {
	if o.Rounds > 0 {
		return o.Rounds
	}
	return usual
}

func main() {
	var o options
	cli := kong.Parse(&o)
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	for _, network := range []string{weirNetwork, originalNetwork} {
		api, err := net.Listen("tcp", network+"1:3000")
		cli.FatalIfErrorf(err)
		go fasthttp.Serve(api, func(*fasthttp.RequestCtx) {}) // the API behind Envoy
	}
	run := report.Report{Command: "bench/envoy/run", Date: time.Now(), Machine: report.Machine()}
	fmt.Print(run.Origin(), "\n\n")
	if o.Only != "failures" {
		cli.FatalIfErrorf(o.compareSpeed(ctx))
		fmt.Println()
	}
	if o.Only != "speed" {
		cli.FatalIfErrorf(o.countFailures(ctx))
	}
}
