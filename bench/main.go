// Command bench measures weir over HTTP, and compares it with alternatives.
//
//	bench/run load --target http://127.0.0.1:8080 ...           a load test of running nodes
//	bench/run                                                   the whole comparison
package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"strings"
	"syscall"

	"github.com/alecthomas/kong"

	"weir/bench/client"
	"weir/bench/internal/credentials"
)

// commandLine holds the commands and their flags.
type commandLine struct {
	Load    loadFlags    `cmd:"" help:"Load-test running nodes, and report how they answer."`
	Compare compareFlags `cmd:"" help:"Start weir and its peers on this machine and compare them in turn."`
	Check   compareFlags `cmd:"" hidden:"" help:"Check the arguments of compare, before bench/run installs its tools."`
	Client  struct {
		Name        string `arg:"" help:"weir, weir-single, redis, redis-single, redis-cluster or redis-cluster-tagged."`
		Address     string `arg:"" help:"Of the server, host:port; several nodes of weir with commas."`
		Credentials string `help:"Directory with the certificate and the tokens of the servers."`
	} `cmd:"" hidden:"" help:"Ask through a client, as compare says on standard input."`
	Trial struct {
		JSON string `arg:""`
	} `cmd:"" hidden:"" help:"Play a row of the part flood, in a new network namespace."`
	FailoverTrial struct {
		JSON string `arg:""`
	} `cmd:"" hidden:"" help:"Play a row of the part failover, in a new network namespace."`
	ProxyTrial struct {
		JSON string `arg:""`
	} `cmd:"" hidden:"" help:"Play a row of the part proxies, in a new network namespace."`
	FloodRedis struct {
		JSON string `arg:""`
	} `cmd:"" hidden:"" help:"Send the flood of a trial to its Redis."`
}

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	err := run(ctx, os.Args[1:], os.Stdout, os.Stderr)
	stop()
	if err != nil {
		fmt.Fprintln(os.Stderr, "bench:", err)
		os.Exit(1)
	}
}

// errHelped reports that the arguments asked for help, which has been printed.
var errHelped = errors.New("helped")

func run(ctx context.Context, args []string, stdout, stderr io.Writer) error {
	var line commandLine
	parser, err := kong.New(&line, kong.Name("bench"), kong.Writers(stdout, stderr), kong.Vars{"parts": strings.Join(namesOf(allParts()), ", ")},
		kong.Description("Measures weir by HTTP, and compares it with others."),
		kong.Exit(func(int) { panic(errHelped) }))
	if err != nil {
		return err
	}
	parsed, err := parse(parser, args)
	switch {
	case errors.Is(err, errHelped):
		return nil
	case err != nil:
		return err
	case parsed.Command() == "load":
		return line.Load.run(ctx, stdout, stderr)
	case parsed.Command() == "check":
		return line.Check.check()
	case parsed.Command() == "trial <json>":
		return trialCommand(ctx, line.Trial.JSON, stdout)
	case parsed.Command() == "failover-trial <json>":
		return failoverTrialCommand(ctx, line.FailoverTrial.JSON, stdout)
	case parsed.Command() == "proxy-trial <json>":
		return proxyTrialCommand(ctx, line.ProxyTrial.JSON, stdout)
	case parsed.Command() == "flood-redis <json>":
		return floodRedisCommand(ctx, line.FloodRedis.JSON, stdout)
	case parsed.Command() == "client <name> <address>":
		return serveClient(ctx, line.Client.Name, line.Client.Address, line.Client.Credentials, stdout)
	}
	return line.Compare.run(ctx, stdout, stderr)
}

// serveClient executes the runs on standard input.
func serveClient(ctx context.Context, name, address, directory string, stdout io.Writer) error {
	access, err := credentials.Read(directory)
	if err != nil {
		return err
	}
	callers, err := client.NewCallers(name, address, access)
	if err != nil {
		return err
	}
	return callers.Serve(ctx, os.Stdin, stdout)
}

func parse(parser *kong.Kong, args []string) (ctx *kong.Context, err error) {
	defer func() {
		switch cause := recover(); cause {
		case nil:
		case errHelped:
			err = errHelped
		default:
			panic(cause)
		}
	}()
	return parser.Parse(args)
}
