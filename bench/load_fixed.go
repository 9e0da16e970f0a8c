package main

import (
	"cmp"
	"context"
	_ "embed"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"weir/bench/internal/capacity"
	"weir/bench/internal/load"
	"weir/bench/internal/routes"
	"weir/internal/textfile"
	"weir/policy/file"
)

//go:embed policy.yaml
var policyText string

// fixedFlags are the flags of a test that repeats one request: a route of bench/policy.yaml, or a template.
type fixedFlags struct {
	Keys  uint64 `default:"100000" help:"Keys to spread calls over."`
	First uint64 `help:"Number of the first key. The model takes a run's keys for unused: give each run others." placeholder:"N"`
	Limit string `default:"open" help:"What a key may be admitted: open, 100, 1, or 1-alone without a global bucket before, as bench/policy.yaml has it."`
	Fill  bool   `help:"Ask each key once before all else."`

	Template string        `help:"File with the body to send instead, with {key} for the caller; with it any limiter can be asked." placeholder:"FILE"`
	Method   string        `default:"POST" help:"Of a template."`
	Refusing string        `help:"Of a template: text that a refusal holds, if its status is not 429." placeholder:"TEXT"`
	Admits   int64         `help:"Of a template: what a key may be admitted, to verify that." placeholder:"N"`
	Window   time.Duration `default:"1m" help:"Of a template: the window in which as many drain."`
}

const fixedAccount = `"account":"` + capacity.Prefix + load.Placeholder + `","ip":"2001:db8::1"`

// fixedCallers has the fields of each kind of caller. None of them can be a customer.
var fixedCallers = map[string]string{
	"session": fixedAccount + `,"credential":"session"`,
	"bot":     fixedAccount + `,"credential":"bot","bot":true`,
	"address": `"ip":"2001:db8:` + load.SubnetPlaceholder + `::1"`,
}

// fixedRequest is the request of such a test.
type fixedRequest struct {
	format load.Format
	model  load.Model // zero if the limit is unknown
	remedy string     // for an unknown limit
}

// runFixed runs a test without a policy, and prints its result.
func (f *loadFlags) runFixed(ctx context.Context, targets []load.Target, config load.Config, stdout, stderr io.Writer) error {
	request, err := f.fixedRequest(targets[0])
	if err != nil {
		return err
	}
	ctx, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	config.Model = request.model
	nodes := load.NewNodes(targets)
	config.Dial = func(worker int) (load.Caller, error) {
		target := targets[worker%len(targets)]
		caller, err := nodes.Caller(worker, func(to load.Target) (load.Caller, error) { return request.format.Caller(to, f.Batch) })
		if worker >= len(targets) {
			return caller, err
		}
		return &scout{Caller: caller, target: target, stop: stop}, err
	}
	result, err := load.Run(ctx, config)
	if err != nil {
		return cmp.Or(context.Cause(ctx), err)
	}
	isFaultless := result.Verified
	isCompared := config.Model.Limit > 0
	result.Verified = isFaultless && isCompared
	enc := json.NewEncoder(stdout)
	enc.SetIndent("", " ")
	if err := enc.Encode(result); err != nil {
		return err
	}
	if !isCompared {
		fmt.Fprintln(stderr, "The answers were not compared with a limit.", request.remedy)
	}
	if !isFaultless {
		return errors.New("the run is not verified: see errors, faults and unsent")
	}
	return nil
}

// fixedRequest returns the request to send. The limit of a route is known only if the target runs bench/policy.yaml.
func (f *loadFlags) fixedRequest(target load.Target) (*fixedRequest, error) {
	if f.Fixed.Template != "" {
		return f.Fixed.readTemplate(f.Target[len(f.Target)-1])
	}
	r, err := routes.WithLimit(f.Fixed.Limit)
	if err != nil {
		return nil, err
	}
	if f.Callers == "address" && f.Fixed.First+f.Fixed.Keys > load.Subnets {
		return nil, fmt.Errorf("with --callers address, --first plus --keys must be at most %d", load.Subnets)
	}
	who := fixedCallers[f.Callers]
	format := load.Decide(fmt.Sprintf(`{"route":%q,"params":{"guild_id":"%s1"},"caller":{%s}}`, r.Name, capacity.Prefix, who))
	own, _, err := file.Parse("bench/policy.yaml", []byte(policyText))
	if err != nil {
		return nil, err
	}
	if capacity.Runs(target, own) {
		return &fixedRequest{format: format, model: r.Model}, nil
	}
	format.Inspect = nil // another policy may have no bucket for the route, or refuse with another status
	remedy := "To verify them, give the nodes' policy file, or built-in if they have none:\n  " + f.command() + " --policy built-in"
	return &fixedRequest{format: format, remedy: remedy}, nil
}

// command returns a command line that reaches the same nodes at the same rate.
func (f *loadFlags) command() string {
	line := "bench/run load --target " + strings.Join(f.Target, ",")
	if f.CA != "" {
		line += fmt.Sprintf(" --ca %q", f.CA)
	}
	if f.TokenFile != "" {
		line += fmt.Sprintf(" --token-file %q", f.TokenFile)
	}
	if f.Rate > 0 {
		line += fmt.Sprint(" --rate ", f.Rate)
	}
	return line
}

func (f *fixedFlags) readTemplate(url string) (*fixedRequest, error) {
	text, err := textfile.Read(f.Template)
	if err != nil {
		return nil, fmt.Errorf("--template: %w", err)
	}
	format, err := load.Template(f.Method, url, "", strings.TrimSpace(string(text)), f.Refusing)
	if err != nil {
		return nil, fmt.Errorf("--target: %w", err)
	}
	return &fixedRequest{format, load.Model{Limit: f.Admits, Window: f.Window}, "To verify them, give --admits and --window."}, nil
}

// scout is the first caller of a target. It stops the run if its first call fails.
type scout struct {
	load.Caller
	target    load.Target
	stop      context.CancelCauseFunc
	hasCalled bool
}

// Call implements load.Caller.
func (s *scout) Call(keys []uint64, verdicts []load.Verdict, inspect bool) error {
	err := s.Caller.Call(keys, verdicts, inspect)
	if err != nil && !s.hasCalled {
		s.stop(s.target.Explain(err))
	}
	s.hasCalled = true
	return err
}
