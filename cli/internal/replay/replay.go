// Package replay runs access logs through a policy, at their logged times and without a node.
//
// Sources parse lines into entries, merge orders them by time, and a decider passes them to the planner,
// the executor and the table that nodes use. Memory grows with callers and keys, not with lines.
package replay

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"sync/atomic"
	"time"

	"weir/internal/english"
	"weir/internal/records/override"
	"weir/leaky"
	"weir/policy"
)

// Options configure [Run].
type Options struct {
	Policy    *policy.Policy
	Compare   *policy.Policy  // Compare is an older policy, or nil.
	Overrides *override.Index // Overrides apply to both policies. They may be nil.
	Format    Format
	Filter    Filter
	Reorder   time.Duration                      // Reorder is how far lines may be out of order.
	MaxKeys   int                                // MaxKeys bounds the keys of all buckets together, and the callers. 0 means no bound.
	Progress  func(requests int64, at time.Time) // Progress is called now and then, unless it is nil.

	// PolicyPath and ComparePath are the files of the policies. Only a policy with shared buckets needs its path.
	PolicyPath, ComparePath string
}

const progressEvery = 250_000 // progressEvery is the number of requests between two calls of Options.Progress.

// Run replays the logs together. It fails if one of them has no readable line.
func Run(logs []Log, opts Options) (*Report, error) {
	r, err := newRun(opts)
	if err != nil {
		return nil, err
	}
	for _, log := range logs {
		s, err := newSource(Log{log.Name, stoppableReader{log, &r.stopped}}, r.parser)
		if err != nil {
			return nil, err
		}
		r.sources = append(r.sources, s)
	}
	defer r.restoreCollector()
	if err := r.stages(); r.stopped.Load() {
		return nil, r.tooManyKeys()
	} else if err != nil {
		return nil, err
	}
	report := r.finish()
	if report.Requests == 0 {
		return nil, fmt.Errorf("the filters for path and host leave out all %s", english.Plural(report.Filtered, "request"))
	}
	return report, nil
}

// run holds the counts of a replay.
type run struct {
	Options
	flags        []string // flags has the flags of all buckets.
	parser       *parser
	sources      []*source
	current, old *decider // old is nil without Options.Compare.

	report Report
	// buckets is indexed by Bucket.Index. An element is nil until a request concerns its bucket.
	buckets                             []*bucketCounts
	callers                             hashMap[struct{}]
	keys                                int // keys is the size of all ladders together.
	refused, newlyRefused, newlyAllowed tally
	proxies                             proxySigns
	unrouted, undecided                 frequentNames
	matched                             map[string]bool // matched has the names of the routes that a request has matched.
	// firstUndecided has the file and line of the first undecided request, by cause.
	firstUndecided      map[string]string
	refusedAtEnd        bool  // refusedAtEnd is true if a refused entry may have the time of its end.
	overridden, blocked int64 // These count the requests with an override, and with a block.
	scratch             []byte

	stopped   atomic.Bool // stopped is set at MaxKeys.
	gcPercent *int        // gcPercent is the collector's percentage to restore at the end, or nil if it is unchanged.
}

// bucketCounts holds what a replay has counted for one bucket.
type bucketCounts struct {
	*ladder
	requests                   int64
	refused                    tally
	noKey, noCost, noCondition int64 // These count the requests for which the log lacks the key, the cost or the condition.
	free                       int64 // free counts the requests whose route costs 0.
	refunded, noStatus         int64 // With refund_on, these count the allowed requests that were refunded, or have no status.
	refundedAtOnce             int64 // refundedAtOnce counts the refunded requests without a duration.
	hasRealCost                bool  // hasRealCost is true if a request has asked for units, and their number was not assumed.

	plans map[string]*ladder // plans has a ladder for each planReport.Plan. It is nil without overrides.
}

// isExamined reports whether the log has put the bucket's limit to a test. c may be nil.
func (c *bucketCounts) isExamined() bool {
	if c == nil {
		return false
	}
	return c.hasRealCost || c.refused.requests > 0
}

func newRun(opts Options) (r *run, err error) {
	r = &run{
		flags:   flagsOf(opts.Policy.UsableBuckets()),
		matched: make(map[string]bool),
		Options: opts, parser: newParser(opts.Format),
		buckets:  make([]*bucketCounts, len(opts.Policy.Buckets)+1),
		unrouted: frequentNames{}, undecided: frequentNames{}, firstUndecided: make(map[string]string),
	}
	if r.parser.filter, err = opts.Filter.compile(); err != nil {
		return nil, err
	}
	if r.current, err = newDecider(opts.Policy, opts.PolicyPath, opts.Overrides); err == nil && opts.Compare != nil {
		r.old, err = newDecider(opts.Compare, opts.ComparePath, opts.Overrides)
	}
	return r, err
}

// add decides and counts an entry. old is the same entry under the older policy, if there is one.
func (r *run) add(e, old *plannedEntry) {
	refused := r.current.decide(e)
	if e.caller != 0 {
		r.callers.at(e.caller)
	}
	r.countRequest(e)
	r.noteRoutes(e)
	if e.err != nil {
		r.countUndecided(e)
	} else if e.isBlocked() {
		r.blocked++
	} else {
		r.countChecks(e, refused)
		r.countRoute(e)
	}
	if refused {
		r.report.Timeline.column(e.at).Refused++
		r.count(&r.refused, e)
		r.refusedAtEnd = r.refusedAtEnd || e.mayBeEnd
	}
	if r.old != nil {
		if before := r.old.decide(old); refused && !before {
			r.count(&r.newlyRefused, e)
		} else if before && !refused && e.err == nil {
			r.count(&r.newlyAllowed, e)
		}
	}
}

func (r *run) countRequest(e *plannedEntry) {
	report := &r.report
	if report.To = time.Unix(0, e.at).UTC(); report.Requests == 0 {
		report.From = report.To
	}
	report.Requests++
	report.Timeline.column(e.at).Requests++
	r.proxies.add(e, r.Policy.ClientIP.TrustedHops)
	if e.hasTwoReadings(r.Policy.ClientIP.TrustedHops) || r.Compare != nil && e.hasTwoReadings(r.Compare.ClientIP.TrustedHops) {
		report.ambiguities.addTwoReadings(e.entry)
	}
	if r.Progress != nil && report.Requests%progressEvery == 0 {
		r.Progress(report.Requests, report.To)
	}
}

func (r *run) countUndecided(e *plannedEntry) {
	r.report.Undecided++
	if e.err == errFewHops {
		r.report.ambiguities.fewHops++
	}
	cause := []byte(e.err.Error())
	r.undecided.add(cause)
	if name := printable(string(cause[:min(len(cause), maxName)])); r.firstUndecided[name] == "" && len(r.firstUndecided) < maxNames {
		r.firstUndecided[name] = fmt.Sprintf(" (first at %s:%d)", e.source.name, e.line)
	}
}

// countChecks adds the checks of a decided entry to the counts and the ladders of their buckets.
func (r *run) countChecks(e *plannedEntry, refused bool) {
	plan := &e.plan
	if refused || slices.ContainsFunc(plan.Checks, func(c leaky.Check) bool { return c.Cost > 0 }) {
		r.report.Counted++
	}
	if plan.HasOverride() {
		r.overridden++
	}
	for i, b := range plan.Buckets {
		counts := r.bucket(b)
		counts.requests++
		key := plan.Checks[i].Fingerprint
		if n := slices.IndexFunc(plan.Periods, func(s policy.PeriodStep) bool { return s.At == i }); n >= 0 {
			key = plan.Periods[n].Key
		}
		before := counts.size()
		counts.add(key, plan.Checks[i].Cost, e.at)
		r.keys += counts.size() - before
		r.countPlan(counts, e, key, plan.Checks[i].Cost)
		if o := &r.current.txns[0].Outcomes[i]; o.Computed() && (!o.Allowed || o.ShadowRefused) {
			r.count(&counts.refused, e)
		}
		if b.RefundOn != nil && !refused {
			counts.countStatus(e.entry)
		}
		_, logged := e.costs[b.Cost]
		switch {
		case b.CountsCost() && !logged && !plan.HasRouteCost(b):
			counts.noCost++
		case plan.Checks[i].Cost > 0:
			counts.hasRealCost = true
		case plan.HasRouteCost(b):
			counts.free++
		}
	}
}

// countRoute counts a path without a route, and the buckets of a route that the plan has left out.
func (r *run) countRoute(e *plannedEntry) {
	plan := &e.plan
	route, ok := r.current.policy.Route(plan.Route)
	if !ok || route.Name == policy.AnyRoute {
		r.scratch = appendShape(r.scratch[:0], e.entry)
		r.unrouted.add(r.scratch)
	}
	if !ok || len(plan.Checks) == 0 && r.isExempt(e) {
		return
	}
	lacksKey := false
	for _, b := range route.Buckets {
		if b.Condition != "" {
			r.bucket(b.Bucket).noCondition++
		} else if !slices.Contains(plan.Buckets, b.Bucket) && !e.skips(b.Bucket) {
			r.bucket(b.Bucket).noKey++
			lacksKey = true
		}
	}
	if lacksKey && e.fewHops {
		r.report.ambiguities.fewHops++
	}
}

// skips reports whether the bucket is not meant for this caller.
func (p *plannedEntry) skips(b *policy.Bucket) bool {
	if p.account != "" && slices.Contains(b.Key, policy.KeyAnonymous) {
		return true
	}
	return p.isIn(b.Exempt)
}

func (p *plannedEntry) isIn(networks []netip.Prefix) bool {
	return slices.ContainsFunc(networks, func(n netip.Prefix) bool { return n.Contains(p.addr()) })
}

// isExempt reports whether the policy, rather than the log, is the reason for a plan without checks.
func (r *run) isExempt(e *plannedEntry) bool {
	return limitsAreOff(r.Policy) || e.isIn(r.Policy.ExemptNetworks)
}

func limitsAreOff(p *policy.Policy) bool { return p.TestMode || p.Switches.DisableRateLimits }

func (r *run) bucket(b *policy.Bucket) *bucketCounts {
	if r.buckets[b.Index] == nil {
		r.buckets[b.Index] = &bucketCounts{ladder: newLadder(b)}
	}
	return r.buckets[b.Index]
}

// count adds a request to a tally.
func (r *run) count(t *tally, e *plannedEntry) {
	t.add(e.caller, func() string { return r.callerName(e) })
}

func (r *run) callerName(e *plannedEntry) string {
	switch account, addr := e.account, e.addr(); {
	case account != "":
		return "account " + account
	case addr.Is4():
		return addr.String()
	case addr.Is6():
		return netip.PrefixFrom(addr, cmp.Or(r.Policy.ClientIP.IPv6Prefix, 64)).Masked().String()
	}
	return "unknown"
}
