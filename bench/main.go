// Command bench load-tests running nodes of weir:
//
//	bench/run load --target http://127.0.0.1:8080 ...
//
// Users copy it to other hosts, so it imports no client of another limiter. The comparison with those is in ./compare.
package main

import (
	"context"
	"errors"
	"io"

	"github.com/alecthomas/kong"

	"weir/bench/internal/command"
)

// commandLine holds the commands and their flags.
type commandLine struct {
	Load    loadFlags `cmd:"" help:"Load-test running nodes, and report how they answer."`
	Compare struct {
		Arguments []string `arg:"" optional:""`
	} `cmd:"" hidden:"" passthrough:""`
}

func main() { command.Main(run) }

func run(ctx context.Context, args []string, stdout, stderr io.Writer) error {
	var line commandLine
	parsed, err := command.Parse(&line, args, kong.Writers(stdout, stderr),
		kong.Description("Load-tests weir. To compare weir with other limiters, use bench/run in its source."))
	switch {
	case errors.Is(err, command.ErrHelped):
		return nil
	case err != nil:
		return err
	case parsed.Command() == "load":
		return line.Load.run(ctx, stdout, stderr)
	}
	return errors.New("this binary has only the load test; to compare, give the same flags to bench/run in weir's source")
}
