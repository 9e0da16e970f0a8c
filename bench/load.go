package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/alecthomas/kong"

	"weir/bench/internal/capacity"
	"weir/bench/internal/load"
)

// loadFlags are the flags of a single run.
type loadFlags struct {
	Target    []string      `required:"" help:"The nodes' --http addresses: http://host:port or https://host:port. Calls go to the primary, if it is among them." placeholder:"URL"`
	Policy    string        `help:"The nodes' policy: its file, or built-in. The test makes requests from its routes, and verifies the answers." placeholder:"FILE"`
	CA        string        `help:"File with the CA of the nodes' certificates. Default: those of the system." placeholder:"FILE"`
	TokenFile string        `help:"File with a token of the role decide, or the nodes' file of tokens." placeholder:"FILE"`
	Rate      float64       `help:"Calls a second. Default: rising steps, or without --policy as many as are answered." placeholder:"N"`
	Duration  time.Duration `default:"10s" help:"Measure each rate this long."`
	JSON      bool          `help:"Print JSON, as it always does without --policy."`

	Own policyFlags `embed:"" group:"With --policy:"`

	Connections int           `group:"The calls:" default:"64" help:"Connections; each sends one call at a time."`
	Warmup      time.Duration `group:"The calls:" default:"1s" help:"Ask this long before measuring."`
	Batch       int           `group:"The calls:" default:"1" help:"Decisions in one call, 1 to 1000."`
	Spread      string        `group:"The calls:" default:"uniform" help:"How calls are spread over keys: uniform, zipf, hot, new."`
	Callers     string        `group:"The calls:" default:"session" help:"Whose requests they are: session, bot or address."`
	Header      []string      `group:"The calls:" help:"A header for all calls: name: value." sep:"none" placeholder:"HEADER"`

	Fixed fixedFlags `embed:"" group:"Without --policy:"`
}

// Validate refuses flags that would have no effect. The parser calls it.
func (f *loadFlags) Validate(parsed *kong.Context) error {
	for _, step := range parsed.Path {
		switch flag := step.Flag; {
		case flag == nil, flag.Group == nil:
		case f.Policy == "" && flag.Group.Key == "With --policy:":
			return fmt.Errorf("--%s needs --policy", flag.Name)
		case f.Policy != "" && flag.Group.Key == "Without --policy:":
			return fmt.Errorf("--%s does not work with --policy", flag.Name)
		case f.Own.GoClient && flag.Name == "header":
			return errors.New("--header does not work with --go-client; use --token-file")
		}
	}
	return nil
}

func (f *loadFlags) run(ctx context.Context, stdout, stderr io.Writer) error {
	targets, token, err := f.access()
	if err != nil {
		return err
	}
	spread, err := load.ParseSpread(f.Spread)
	if err != nil {
		return fmt.Errorf("--spread: %w", err)
	}
	if _, known := fixedCallers[f.Callers]; !known {
		return fmt.Errorf("--callers: %q is none of session, bot, address", f.Callers)
	}
	config := load.Config{
		Connections: f.Connections, Rate: f.Rate, Warmup: f.Warmup, Duration: f.Duration, Batch: f.Batch,
		Spread: spread, Keys: f.Fixed.Keys, First: f.Fixed.First, Fill: f.Fixed.Fill, Seed: 1, Progress: stderr,
	}
	if err := config.Check(); err != nil {
		return err
	}
	if f.Policy == "" {
		return f.runFixed(ctx, targets, config, stdout, stderr)
	}
	p, err := readPolicy(f.Policy)
	if err != nil {
		return fmt.Errorf("--policy: %w", err)
	}
	return f.Own.run(ctx, capacity.Config{Policy: p, Targets: targets, Token: token, Callers: f.Callers, Load: config, Log: stderr}, f.JSON, stdout)
}

// Help is the text of --help above the flags.
func (*loadFlags) Help() string {
	return `For example:

	bench/run load --target http://127.0.0.1:8080 --policy built-in --rate 500

To test from another host, copy bin/weir-bench there, and start weir-bench load. For another system, build it like this:

	GOOS=linux GOARCH=amd64 CGO_ENABLED=0 go -C bench build -o ../bin/weir-bench .

Run one test at a time. Each uses the same accounts and params, and addresses in 2001:db8::/32, so two would share their counts.

With --policy, the test releases each slot with a further call, which is in neither the rate nor the latency. It sends no allowances, charges or calls of Envoy. Most organisations bring high limits, because refusals are cheaper.

The exit status is 1 if an answer was wrong, if no step kept the goal, or if the token, CA, address or policy is wrong. With --rate, failed and degraded calls cause that status, but a high p99 does not.`
}
