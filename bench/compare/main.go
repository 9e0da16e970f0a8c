// Command compare starts weir and its alternatives on this machine, and compares them. bench/run builds it, and starts it
// in the root of the checkout.
package main

import (
	"context"
	"errors"
	"io"
	"os"
	"strings"

	"github.com/alecthomas/kong"

	"weir/bench/compare/client"
	"weir/bench/compare/internal/credentials"
	"weir/bench/internal/command"
)

// commandLine holds the commands and their flags.
type commandLine struct {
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

func main() { command.Main(run) }

func run(ctx context.Context, args []string, stdout, stderr io.Writer) error {
	var line commandLine
	parsed, err := command.Parse(&line, args, kong.Writers(stdout, stderr), kong.Vars{"parts": strings.Join(namesOf(allParts()), ", ")},
		kong.Description("Measures weir by HTTP, and compares it with others."))
	switch {
	case errors.Is(err, command.ErrHelped):
		return nil
	case err != nil:
		return err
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
