package replay

import (
	"cmp"
	"encoding/json/v2"
	"errors"
	"fmt"
	"io"
	"math/big"
	"os"
	"regexp"
	"slices"
	"strings"
	"time"

	"weir/cli/internal/ask"
	"weir/cli/internal/console"
	"weir/policy"
)

// Command is weir replay.
type Command struct {
	Log []string `arg:"" optional:"" help:"Access logs, plain or gzip. Standard input for - or none."`

	Policy     string  `help:"Policy file to try; required." placeholder:"FILE"`
	Compare    string  `help:"Older policy file: show who is newly refused, and who no longer is." placeholder:"FILE" env:"-"`
	Overrides  string  `help:"Overrides to apply, as weir override list --csv prints them." placeholder:"FILE" env:"-"`
	MaxRefused *string `help:"Exit with status 1 if more requests are refused, such as 0.1%." placeholder:"PERCENT" env:"-"`

	Reorder        time.Duration `help:"How far lines may be out of order." default:"1m" env:"-"`
	MaxKeys        int           `help:"Stop at more keys in all buckets together. Each takes about 100 bytes." default:"10000000" placeholder:"N" env:"-"`
	DurationUnit   string        `help:"Unit of logged durations that name none: s, ms, us or ns." placeholder:"UNIT" env:"-"`
	LoggedTime     string        `help:"What the time of a line is, if the format leaves that open: arrival or end." placeholder:"WHAT" env:"-"`
	ForwardedFor   bool          `help:"Take the client from the logged X-Forwarded-For, not from the peer's address." env:"-"`
	HeaderPosition string        `help:"Which of two addresses at the start of a line is X-Forwarded-For: first or last." placeholder:"WHICH" env:"-"`
	MissingHops    *int          `help:"Entries that proxies append to the logged X-Forwarded-For before a node gets it: 0 in an application's log, 1 in that of the last proxy." placeholder:"N" env:"-"`
	IgnoreAccounts bool          `help:"Know callers only by address, even if the log names a user." env:"-"`
	RefusedNames   string        `help:"What counts for a user whom the server has never let in: account or address." placeholder:"WHAT" env:"-"`

	Path        []string `help:"Replay only these paths and those below, such as /api." group:"Filters, in which * stands for any text:" placeholder:"PATH" env:"-"`
	ExcludePath []string `help:"Leave out these paths, such as '*.css,*.png'." group:"Filters, in which * stands for any text:" placeholder:"PATH" env:"-"`
	Host        []string `help:"Replay only these hosts." group:"Filters, in which * stands for any text:" placeholder:"HOST" env:"-"`
	ExcludeHost []string `help:"Leave out these hosts." group:"Filters, in which * stands for any text:" placeholder:"HOST" env:"-"`

	TimeField     string   `help:"Time." group:"Fields of JSON or #Fields, instead of the detected ones:" placeholder:"FIELD" env:"-"`
	MethodField   string   `help:"Method, or the request line." group:"Fields of JSON or #Fields, instead of the detected ones:" placeholder:"FIELD" env:"-"`
	PathField     string   `help:"Path or URL, or the request line." group:"Fields of JSON or #Fields, instead of the detected ones:" placeholder:"FIELD" env:"-"`
	AddressField  string   `help:"Client address." group:"Fields of JSON or #Fields, instead of the detected ones:" placeholder:"FIELD" env:"-"`
	AccountField  string   `help:"Account." group:"Fields of JSON or #Fields, instead of the detected ones:" placeholder:"FIELD" env:"-"`
	HostField     string   `help:"Host." group:"Fields of JSON or #Fields, instead of the detected ones:" placeholder:"FIELD" env:"-"`
	StatusField   string   `help:"Status of the response." group:"Fields of JSON or #Fields, instead of the detected ones:" placeholder:"FIELD" env:"-"`
	DurationField string   `help:"Duration, if the time is that of the end. UNIT is s (the default), ms, us or ns." group:"Fields of JSON or #Fields, instead of the detected ones:" placeholder:"[UNIT=]FIELD" env:"-"`
	ParamField    []string `help:"Value of params.NAME." group:"Fields of JSON or #Fields, instead of the detected ones:" placeholder:"NAME=FIELD" env:"-"`
	CostField     []string `help:"Cost, or costs.NAME." group:"Fields of JSON or #Fields, instead of the detected ones:" placeholder:"[NAME=]FIELD" env:"-"`

	JSON bool `help:"Print the report as JSON." group:"Output:" env:"-"`
}

// Help implements kong.HelpProvider.
func (*Command) Help() string {
	return `It shows whom the policy would have refused, and needs no node. It detects the logs of nginx, Apache, Caddy, Traefik, HAProxy,
Envoy, Istio, AWS load balancers, CloudFront, IIS, Cloudflare and Google Cloud, also as Docker, kubectl and syslog print them.

Examples:

	# Try a policy on two logs
	weir replay --policy limits.yaml access.log access.log.2.gz

	# Compare it with the old one, and fail if it refuses more than 0.1%
	weir replay --policy limits.yaml --compare old.yaml --max-refused 0.1% \
	    access.log

	# Replay the requests below /api from standard input
	kubectl logs deploy/proxy | weir replay --policy limits.yaml --path /api

Notes:

Exit status: 0, or 1 above --max-refused, or 2 after an error. With --max-refused it is also 2 if no bucket counted a unit, if most lines could not be decided, if the unit of durations or the meaning of times is in doubt, or if requests whose address or account is in doubt could change the verdict. Buckets that were not examined do not change it.

These fields give the address and the account:

	common or combined format  the first field, and the user
	Traefik                    ClientHost, ClientUsername
	Caddy                      request.client_ip, user_id
	HAProxy (option httplog)   the client
	AWS load balancers         the client
	Envoy and Istio            X-Forwarded-For, or Istio's peer address
	CloudFront, IIS            c-ip, cs-username
	Cloudflare's Logpush       ClientIP
	Google Cloud               httpRequest.remoteIp

Servers other than Caddy log any name that a visitor tries. So without --account-field, a 401 has no account. Nor has a 403, 429 or 503 under a name that was never let in, unless you pass --refused-names account. A log must have a request in its first million lines and 64 MiB.

Convert a log that is neither JSON nor has #Fields to lines like this one:

	{"ts":"2026-03-02T09:00:01Z","request":{"client_ip":"192.0.2.1",
	 "method":"GET","uri":"/orders/7"}}

nginx, Caddy and CloudFront log the end of a request, so weir subtracts its duration. Set --reorder above that of the slowest request. A request without a caller or a valid path counts as undecided. Refusals in shadow mode are listed only for their bucket.

Times are RFC 3339, common log format, or Unix seconds to nanoseconds. Without an offset, as in HAProxy's log, they count as UTC. Up to 64 MiB of lines may be out of order; lines that come too late for their place are left out and counted. So sort a larger log that has the newest line first, as with gcloud logging read --order=asc.

For the file of a namespace, such as shop.yaml, shared buckets and ipv6_prefix come from the default.yaml beside it. An override of shop/user applies to its bucket user, and plans and limits of other files are left out. The latest of the other plans applies to all buckets, although a cluster can keep one for the shared buckets and another for the rest.

An override applies from the start of the log to its end, also with the policy of --compare. --overrides reads its file as an import does, except that an end may be in the past, and the column for is refused. A part that does not fit the policy causes a warning. With plans, each key takes twice the memory. Suggested limits ignore the other fields of overrides.`
}

// Execute prints the report, and returns the exit status.
func (c *Command) Execute(stdout, stderr io.Writer) (status int, err error) {
	tolerated, err := c.tolerated()
	if err != nil {
		return console.ExitUsage, err
	}
	report, err := c.replay(stderr)
	if err != nil {
		return console.ExitUsage, err
	}
	if c.JSON {
		err = json.MarshalWrite(stdout, report)
		fmt.Fprintln(stdout)
	} else {
		_, err = fmt.Fprint(stdout, report)
	}
	if err = cmp.Or(err, report.headerAmbiguity(), report.timeAmbiguity()); err != nil {
		return console.ExitUsage, err
	}
	if tolerated == nil {
		return console.ExitOK, nil
	}
	return c.verdict(report, tolerated)
}

// verdict returns the exit status for --max-refused. If ambiguous requests could overturn the result, it returns an error
// instead.
func (c *Command) verdict(r *Report, tolerated *big.Rat) (status int, err error) {
	unsure := func(format string, args ...any) (int, error) {
		return console.ExitUsage, fmt.Errorf("--max-refused: "+format, args...)
	}
	exceeds := func(refused, of int64) bool { return of > 0 && big.NewRat(100*refused, of).Cmp(tolerated) > 0 }
	a := &r.ambiguities
	lines, untested := r.Skipped+r.Late+r.Requests, r.Skipped+r.Late+r.Undecided
	switch {
	case a.unit:
		return unsure("%s", ambiguousUnitWarning)
	case exceeds(r.Refused-a.accounts, r.Decided()):
		return console.ExitFailed, fmt.Errorf("%d of %d requests are refused, more than --max-refused %s",
			r.Refused, r.Decided(), *c.MaxRefused)
	case a.timeIsOpen:
		return unsure("%v", errAmbiguousTime)
	case a.fewHops > 0 && exceeds(r.Refused+a.fewHops, r.Decided()+a.fewHops):
		return unsure("%d of %d requests have too few addresses for client_ip.trusted_hops, so a node would reject them; %s",
			a.fewHops, r.Requests, hopsRemedy)
	case r.Counted == 0:
		return unsure("no request counted in a bucket; see the warnings")
	case exceeds(r.Refused+a.accounts, r.Decided()):
		return unsure("%d of %d requests have a name that may be no account; %s", a.accounts, r.Requests, namesRemedy)
	case 2*untested > lines:
		return unsure("%d of %d lines were skipped, late or undecided; see the warnings", untested, lines)
	}
	return console.ExitOK, nil
}

var percentage = regexp.MustCompile(`^(0|\d*\.?\d+ ?%)$`)

// tolerated returns the percentage of --max-refused, or nil without that flag. It requires a percent sign, because a bare 1 could
// mean one request, 1% or all.
func (c *Command) tolerated() (*big.Rat, error) {
	if c.MaxRefused == nil {
		return nil, nil
	}
	if text := strings.TrimSpace(*c.MaxRefused); percentage.MatchString(text) {
		if p, ok := new(big.Rat).SetString(strings.TrimRight(text, " %")); ok && p.Cmp(big.NewRat(100, 1)) <= 0 {
			return p, nil
		}
	}
	return nil, fmt.Errorf("--max-refused: %q is not between 0%% and 100%%; write for example 0.1%%", *c.MaxRefused)
}

func (c *Command) replay(stderr io.Writer) (*Report, error) {
	opts, err := c.options(stderr)
	if err != nil {
		return nil, err
	}
	if len(c.Log) == 0 {
		if console.IsTerminal(os.Stdin) {
			return nil, errors.New("name an access log, or pipe one in; see weir help replay")
		}
		c.Log = []string{"-"}
	}
	var logs []Log
	var opened []os.FileInfo
	for _, name := range c.Log {
		file := os.Stdin
		if name == "-" {
			name = "standard input"
		} else {
			if file, err = os.Open(name); err != nil {
				return nil, err
			}
			defer file.Close()
		}
		info, err := file.Stat()
		if err != nil {
			return nil, err
		}
		if slices.ContainsFunc(opened, func(other os.FileInfo) bool { return os.SameFile(info, other) }) {
			return nil, fmt.Errorf("%s is given twice, which would double its requests", name)
		}
		logs, opened = append(logs, Log{Name: name, Reader: file}), append(opened, info)
	}
	if console.IsTerminal(stderr) {
		opts.Progress = func(requests int64, at time.Time) {
			fmt.Fprintf(stderr, "\r%.2f million requests, at %s UTC", float64(requests)/1e6, at.Format(time.DateTime))
		}
		defer fmt.Fprintf(stderr, "\r%60s\r", "")
	}
	report, err := Run(logs, opts)
	if err == nil && c.ForwardedFor && report.ambiguities.withHeader == 0 && !report.ambiguities.twoAddresses {
		return nil, errors.New("--forwarded-for: no line has X-Forwarded-For where weir looks for it; " +
			"log it in quotes after the user agent, or leave out the flag, and name the header's field with --address-field")
	}
	return report, err
}

func (c *Command) options(stderr io.Writer) (Options, error) {
	var errs []error
	load := func(flag, path string) *policy.Policy {
		if path == "" {
			return nil
		}
		p, warnings, err := loadPolicy(path)
		if err != nil {
			errs = append(errs, fmt.Errorf("%s: %w", flag, err))
		}
		for _, w := range warnings {
			fmt.Fprintln(stderr, "weir: warning:", w)
		}
		return p
	}
	if c.Policy == "" {
		errs = append(errs, errors.New("--policy is missing; weir policy init prints one to start from"))
	}
	if c.Reorder < 0 {
		errs = append(errs, fmt.Errorf("--reorder: %s is negative", c.Reorder))
	}
	if c.MaxKeys < 1 {
		errs = append(errs, fmt.Errorf("--max-keys: %d is less than 1", c.MaxKeys))
	}
	if n := c.MissingHops; n != nil && (*n < 0 || *n > 1000) {
		errs = append(errs, fmt.Errorf("--missing-hops: %d is not between 0 and 1000", *n))
	}
	if !slices.Contains([]string{"", "account", "address"}, c.RefusedNames) {
		errs = append(errs, fmt.Errorf("--refused-names %q: write account or address", c.RefusedNames))
	}
	if !slices.Contains([]string{"", "arrival", "end"}, c.LoggedTime) {
		errs = append(errs, fmt.Errorf("--logged-time %q: write arrival or end", c.LoggedTime))
	}
	if !slices.Contains([]string{"", "first", "last"}, c.HeaderPosition) {
		errs = append(errs, fmt.Errorf("--header-position %q: write first or last", c.HeaderPosition))
	}
	params, paramsErr := fieldsByName("param", c.ParamField)
	costs, costsErr := fieldsByName("cost", c.CostField)
	duration, unit, durationErr := durationField(c.DurationField)
	if c.DurationUnit != "" && units[c.DurationUnit] == 0 {
		errs = append(errs, fmt.Errorf("--duration-unit %q: write s, ms, us or ns", c.DurationUnit))
	}
	opts := Options{
		Policy: load("--policy", c.Policy), Compare: load("--compare", c.Compare), Reorder: c.Reorder, MaxKeys: c.MaxKeys,
		Format: Format{
			Time: c.TimeField, Method: c.MethodField, Path: c.PathField, Address: c.AddressField, Account: c.AccountField,
			Host: c.HostField, Status: c.StatusField, Duration: duration, DurationUnit: cmp.Or(unit, units[c.DurationUnit]),
			Params: params, Costs: costs, ForwardedFor: c.ForwardedFor, MissingHops: c.MissingHops, HeaderPosition: c.HeaderPosition,
			IgnoreAccounts: c.IgnoreAccounts, RefusedNames: c.RefusedNames, LoggedTime: c.LoggedTime,
		},
		Filter: Filter{Paths: c.Path, ExcludePaths: c.ExcludePath, Hosts: c.Host, ExcludeHosts: c.ExcludeHost},
	}
	errs = append(errs, c.validateMissingHops(opts.Policy), c.validateMissingHops(opts.Compare))
	opts.PolicyPath, opts.ComparePath = c.Policy, c.Compare
	if c.Overrides == "-" && (len(c.Log) == 0 || slices.Contains(c.Log, "-")) {
		errs = append(errs, errors.New("--overrides and the log cannot both be standard input"))
	} else if c.Overrides != "" && opts.Policy != nil {
		overrides, warnings, err := ask.ReadOverrides(c.Overrides, opts.Policy, narrower(c.Policy, opts.Policy))
		if opts.Overrides = overrides; err != nil {
			errs = append(errs, fmt.Errorf("--overrides: %w", err))
		}
		for _, w := range warnings {
			fmt.Fprintln(stderr, "weir: warning:", w)
		}
	}
	return opts, errors.Join(append(errs, paramsErr, costsErr, durationErr)...)
}

// validateMissingHops returns an error if the flags read the logged header, but a node would trust none of its entries. p may be
// nil.
func (c *Command) validateMissingHops(p *policy.Policy) error {
	readsHeader := c.ForwardedFor || c.AddressField != ""
	if p == nil || c.MissingHops == nil || !readsHeader {
		return nil
	}
	if hops := max(p.ClientIP.TrustedHops, 1); *c.MissingHops >= hops {
		return fmt.Errorf("--missing-hops: with trusted_hops %d, a node trusts no entry of the logged header; "+
			"leave out --missing-hops and --forwarded-for, and let any --address-field name the peer's address", hops)
	}
	return nil
}

// durationField reads the value of --duration-field. The unit is 0 if it names none.
func durationField(value string) (field string, unit time.Duration, err error) {
	name, field, ok := strings.Cut(value, "=")
	if !ok {
		return value, 0, nil
	}
	unit = units[name]
	if unit == 0 || field == "" {
		return "", 0, fmt.Errorf("--duration-field %q: write FIELD for seconds, or ms=FIELD, us=FIELD or ns=FIELD", value)
	}
	return field, unit, nil
}

// fieldsByName reads the values of --param-field or --cost-field. Only a cost may lack its name.
func fieldsByName(kind string, values []string) (map[string]string, error) {
	fields := make(map[string]string)
	for _, value := range values {
		name, field, named := strings.Cut(value, "=")
		if !named {
			name, field = "", value
		}
		name = strings.TrimPrefix(strings.TrimSpace(name), kind+"s.") // as the policy spells it
		if field = strings.TrimSpace(field); field == "" || name == "" && kind != "cost" || fields[name] != "" {
			return nil, fmt.Errorf("--%s-field %q: write NAME=FIELD, once for each name", kind, value)
		}
		fields[name] = field
	}
	return fields, nil
}
