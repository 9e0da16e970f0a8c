// Package capacity load-tests a running cluster with requests from its policy.
//
// traffic.go makes the requests, and preflight.go checks the nodes. Package load then sends each rate that steps.go
// chooses, and ledger.go compares the answers with the limits and the cluster's counts.
//
// The test begins with 500 requests a second, and doubles the rate until the cluster misses the goal twice. Three more
// steps close in on the highest rate that meets it. Latency counts from when a call was due. If the generator may have
// caused a miss, and no call failed, the verdict is "Inconclusive".
//
// It leaves out routes with a count that real callers share, such as key: [route], unless they are named. With a
// policy, it checks that no bucket has exceeded its limit, that quotas have counted the allowed units, and that all
// slots are free again. It names each bucket that it could not compare, with the reason.
package capacity

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"runtime"
	"slices"
	"time"

	"weir/bench/internal/load"
	weir "weir/clients/go"
	"weir/policy"
)

// maxNumber is the highest number of an organisation or its caller. Each is one group of an IPv6 address.
const maxNumber = 0xffff

// Options are the flags that need a policy.
type Options struct {
	Routes        []string      `name:"route" sep:"none" placeholder:"ROUTE" help:"A route as in the policy; repeat the flag for more. Default: all that spend no count of real callers."`
	Orgs          int           `default:"10" help:"Organisations; each has its own value for all params."`
	CallersPerOrg int           `default:"5" help:"Callers in each organisation."`
	LimitedOrgs   int           `default:"1" help:"Organisations that keep the policy's limits. The others bring high ones, so that their requests are allowed."`
	Cost          int           `default:"1" help:"Units for buckets that count a cost, unless the route sets it."`
	GoClient      bool          `help:"Send through the Go client instead of plain HTTP."`
	P99           time.Duration `name:"p99" default:"10ms" help:"The latency that 99% of the calls must keep."`
	MaxRate       float64       `default:"128000" help:"Calls a second at which the steps end."`
}

// Config configures a test.
type Config struct {
	Options
	Policy  *policy.Policy
	Targets []load.Target
	Token   string      // for the Go client
	Callers string      // session, bot or address
	Load    load.Config // of each step, without Dial and Keys; the test searches if it has no Rate
	Log     io.Writer   // gets the announcement and the progress
}

// Report is the result of a test.
type Report struct {
	Routes       []string     `json:"routes"`
	LeftOut      []string     `json:"left_out"`
	Batch        int          `json:"batch"`
	P99          float64      `json:"p99_us"` // the goal
	Steps        []Step       `json:"steps"`
	HighestRate  float64      `json:"highest_rate"` // that a step has kept, or 0
	Verification Verification `json:"verification"`
	Verified     bool         `json:"verified"` // something was compared, and nothing differs

	isSearch bool
	warmup   time.Duration // before each step
}

func (c *Config) check() error {
	switch {
	case min(c.Orgs, c.CallersPerOrg) < 1, max(c.Orgs, c.CallersPerOrg) > maxNumber:
		return fmt.Errorf("--orgs and --callers-per-org must be 1 to %d", maxNumber)
	case c.LimitedOrgs < 0:
		return errors.New("--limited-orgs must be 0 or more")
	case c.Cost < 1, c.Cost > 1e9:
		return errors.New("--cost must be 1 to 1000000000")
	case c.P99 <= 0:
		return errors.New("--p99 must be above 0")
	case !(c.MaxRate >= 1):
		return errors.New("--max-rate must be 1 or more")
	case !(max(c.MaxRate, c.Load.Rate) <= 1e7):
		return errors.New("--rate and --max-rate must be at most 10000000")
	case c.Load.Spread == load.New:
		return errors.New("--spread new would fill the cluster; raise --orgs instead")
	}
	return c.Load.Check()
}

// Run checks the nodes, and sends the load. After an interrupt it returns the finished steps together with the error.
func Run(ctx context.Context, c Config) (*Report, error) {
	if err := c.check(); err != nil {
		return nil, err
	}
	t, err := newTraffic(&c)
	if err != nil {
		return nil, err
	}
	if err := checkJoined(c.Targets); err != nil {
		return nil, err
	}
	nodes := load.NewNodes(c.Targets)
	for _, target := range nodes.Targets {
		if _, err := peek(target, t.samples); err != nil {
			return nil, err
		}
	}
	c.Load.Keys = uint64(len(t.requests))
	c.Load.Dial = func(n int) (load.Caller, error) {
		return nodes.Caller(n, func(to load.Target) (load.Caller, error) {
			return &worker{sender: httpSender{to.Connect()}, requests: t.requests}, nil
		})
	}
	if c.GoClient {
		client, err := c.newClient()
		if err != nil {
			return nil, err
		}
		defer client.Close()
		c.Load.Dial = func(int) (load.Caller, error) {
			return &worker{sender: clientSender{client}, requests: t.requests}, nil
		}
	}
	fmt.Fprint(c.Log, t.describe(&c))
	r := &Report{Routes: t.routes, LeftOut: t.leftOut, Batch: c.Load.Batch, P99: float64(c.P99.Microseconds()), isSearch: c.Load.Rate == 0}
	r.warmup = c.Load.Warmup
	err = r.measure(ctx, &c, t)
	if len(r.Steps) == 0 {
		return nil, err
	}
	r.Verified = r.Verification.conclude(t)
	return r, cmp.Or(err, r.failure())
}

// Announcement returns what a test would send and leave behind, without asking a node.
func Announcement(c Config) (string, error) {
	if err := c.check(); err != nil {
		return "", err
	}
	t, err := newTraffic(&c)
	if err != nil {
		return "", err
	}
	return t.describe(&c), nil
}

func (c *Config) newClient() (*weir.Client, error) {
	config := weir.Config{Token: c.Token, WhenAway: weir.Failing, Log: slog.New(slog.DiscardHandler)}
	for _, target := range c.Targets {
		config.Nodes = append(config.Nodes, target.URL())
		config.TLS = cmp.Or(config.TLS, target.TLS)
	}
	return weir.New(config)
}

func (r *Report) measure(ctx context.Context, c *Config, t *traffic) error {
	readers := t.readers()
	from := time.Now()
	before, err := peek(c.Targets[0], readers)
	if err != nil {
		return err
	}
	first := min(max(float64(firstRate/c.Load.Batch), 10), c.MaxRate)
	for rate := cmp.Or(c.Load.Rate, first); rate > 0; rate = nextRate(r.Steps, c.MaxRate) {
		if err := r.addStep(ctx, c, rate); err != nil {
			return err
		}
		// A failed or degraded call may count at any later time, so nothing can be compared after one.
		if !slices.ContainsFunc(r.Steps, func(s Step) bool { return !s.isClean() }) {
			peekedAt := time.Now()
			after, err := peek(c.Targets[0], readers)
			if err != nil {
				return err
			}
			r.Verification.compare(t, before, after, from, time.Now())
			before = after
			from = peekedAt
		}
		if !r.isSearch || len(r.Verification.Faults) > 0 {
			break
		}
	}
	return nil
}

func (r *Report) addStep(ctx context.Context, c *Config, rate float64) error {
	fmt.Fprintf(c.Log, "Step %d: %s calls/s\n", len(r.Steps)+1, number(rate))
	config := c.Load
	config.Rate = rate
	config.Progress = c.Log
	result, err := load.Run(ctx, config)
	if err != nil {
		return err
	}
	s := newStep(result, c.P99, runtime.GOMAXPROCS(0))
	r.Steps = append(r.Steps, s)
	if s.Kept {
		r.HighestRate = max(r.HighestRate, rate)
	}
	return nil
}

// failure returns why the test has failed, or nil.
func (r *Report) failure() error {
	switch first := r.Steps[0]; {
	case len(r.Verification.Faults) > 0:
		return errors.New("the answers differ from the limits or the counts")
	case r.HighestRate > 0:
		return nil
	case r.isSearch:
		return errors.New("no rate has kept --p99 without failed or degraded calls")
	case !first.isClean(), first.Unsent > 0:
		return errors.New("some calls were degraded, failed or unsent")
	}
	return nil
}
