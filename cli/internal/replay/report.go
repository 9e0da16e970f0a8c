package replay

import (
	"fmt"
	"slices"
	"time"

	"weir/internal/english"
	"weir/policy"
)

// Report is the result of a replay. Its strings are safe to print.
type Report struct {
	Requests  int64 `json:"requests"`
	Refused   int64 `json:"refused"`
	Skipped   int64 `json:"skipped"`   // Skipped counts the unreadable lines.
	Late      int64 `json:"late"`      // Late counts the lines that were too far out of order. They are not among Requests.
	Counted   int64 `json:"counted"`   // Counted counts the requests that ask a bucket for units, or that a bucket refuses.
	Undecided int64 `json:"undecided"` // Undecided counts the requests that are invalid or have no caller.
	Callers   int64 `json:"callers"`
	Filtered  int64 `json:"filtered"` // Filtered counts the requests that [Options].Filter leaves out. They are not among Requests.
	// Repeated counts further lines about a request, such as Caddy's errors. They are not among Requests.
	Repeated int64 `json:"repeated"`
	// Outgoing counts the calls that the application beside a sidecar has sent. They are not among Requests.
	Outgoing int64 `json:"outgoing"`

	From time.Time `json:"from"`
	To   time.Time `json:"to"`

	Refusals     impact         `json:"refusals"`
	NewlyRefused *impact        `json:"newly_refused,omitzero"` // NewlyRefused and NewlyAllowed are nil without [Options].Compare.
	NewlyAllowed *impact        `json:"newly_allowed,omitzero"`
	Buckets      []bucketReport `json:"buckets"` // Buckets has the buckets that requests concern.
	// NotExamined names the buckets and allowances about which Refused says nothing.
	NotExamined []string  `json:"not_examined"`
	Timeline    timeline  `json:"timeline"`
	Unrouted    []row     `json:"unrouted"`
	Unmatched   []string  `json:"unmatched_routes"` // Unmatched names the routes that no request has matched.
	Warnings    []string  `json:"warnings"`
	Problems    []problem `json:"skipped_lines"` // Problems has the first few unreadable lines.

	ambiguities ambiguities // ambiguities sums up those of all logs.
}

// Decided returns the number of requests that were allowed or refused.
func (r *Report) Decided() int64 { return r.Requests - r.Undecided }

// impact describes some requests and their callers.
type impact struct {
	Requests int64 `json:"requests"`
	Callers  int64 `json:"callers"`
	Top      []row `json:"top"`
}

type row struct {
	Name     string `json:"name"`
	Requests int64  `json:"requests"`
}

type bucketReport struct {
	Name      string     `json:"name"`
	Limit     int64      `json:"limit"`
	Per       string     `json:"per,omitzero"`    // Per is the window or period. Slots have none.
	Shadow    bool       `json:"shadow,omitzero"` // Shadow is true if the bucket's refusals are not among those of the report.
	Requests  int64      `json:"requests"`        // Requests includes the requests that an earlier bucket has refused.
	Keys      int64      `json:"keys"`
	Refusals  impact     `json:"refusals"`
	Suggested suggestion `json:"suggested"`

	Plans []planReport `json:"plans,omitempty"` // Plans is set if overrides give callers plans.
}

// suggestion has the lowest round limits that refuse nothing of 99%, 99.9% and all of the keys. A limit is 0 if none suffices.
type suggestion struct {
	P99  int64 `json:"p99,omitzero"`
	P999 int64 `json:"p999,omitzero"`
	All  int64 `json:"all,omitzero"`
}

// problem is an unreadable line.
type problem struct {
	File  string `json:"file"`
	Line  int64  `json:"line"`
	Cause string `json:"cause"`
}

func (r *run) finish() *Report {
	report := &r.report
	report.Refusals, report.Unrouted = r.refused.impact(), r.unrouted.top()
	report.Refused, report.Callers = report.Refusals.Requests, int64(r.callers.len)
	if r.old != nil {
		report.NewlyRefused, report.NewlyAllowed = new(r.newlyRefused.impact()), new(r.newlyAllowed.impact())
	}
	var resolution time.Duration
	for _, s := range r.sources {
		resolution = max(resolution, s.resolution)
		report.ambiguities.include(&s.ambiguities)
		report.Skipped += s.skipped
		report.Filtered += s.filtered
		report.Repeated += s.repeated
		report.Outgoing += s.outgoing
		report.Problems = append(report.Problems, s.problems[:min(len(s.problems), maxProblems-len(report.Problems))]...)
	}
	report.NotExamined = r.notExamined()
	report.Unmatched = r.unmatchedRoutes()
	r.warnOfInput()
	for _, b := range r.buckets {
		if b != nil {
			report.Buckets = append(report.Buckets, r.describe(b))
			r.warnOfBucket(b, resolution)
		}
	}
	return new(*report) // a copy does not keep the run alive
}

func (r *run) notExamined() (names []string) {
	for _, b := range append(slices.Clip(r.Policy.Buckets), r.Policy.Global) {
		if b != nil && !r.buckets[b.Index].isExamined() {
			names = append(names, printable(b.Name))
		}
	}
	for _, o := range r.Policy.Operations {
		names = append(names, printable("allowances."+o.Name))
	}
	return names
}

// perOf returns the window or the period of a bucket. Slots have none.
func perOf(b *policy.Bucket) string {
	switch {
	case !b.Period.IsZero():
		return b.Period.String()
	case b.Rule.Traits().Tickets:
		return ""
	}
	return english.Duration(b.Window())
}

func (r *run) describe(c *bucketCounts) bucketReport {
	b := c.bucket
	var suggested suggestion
	if c.isExamined() {
		suggested = c.suggest()
	}
	return bucketReport{
		Name: printable(b.Name), Limit: b.Limit(), Per: perOf(b), Shadow: b.Shadow,
		Requests: c.requests, Keys: int64(c.keys.len), Refusals: c.refused.impact(),
		Suggested: suggested, Plans: c.describePlans(),
	}
}

func (r *run) warn(format string, args ...any) {
	r.report.Warnings = append(r.report.Warnings, fmt.Sprintf(format, args...))
}

func (r *run) warnIf(condition bool, format string, args ...any) {
	if condition {
		r.warn(format, args...)
	}
}

func (r *run) warnOfInput() {
	report := &r.report
	r.warnIf(limitsAreOff(r.Policy), "test_mode or disable_rate_limits turns all buckets off")
	r.warnIf(report.Counted == 0, "no request counts in any bucket")
	r.warnOfAmbiguities()
	r.warnIf(report.Late > 0 && !report.ambiguities.unit, "left out %s too far out of order; raise --reorder above the longest request, "+
		"sort oldest first, or pass concatenated logs as separate files", english.Plural(report.Late, "line"))
	for _, cause := range r.undecided.top() {
		r.warn("%s not decided: %s%s", english.Plural(cause.Requests, "request"), cause.Name, r.firstUndecided[cause.Name])
	}
	if warning := r.proxies.warning(report.Requests); warning != "" {
		r.warn("%s", warning)
	}
	r.warnIf(r.refusedAtEnd && !report.ambiguities.noUnit, "the log has no durations: if it records when requests end, "+
		"as nginx does, they look like a burst after a stall; log $request_time, or see --duration-field")
	if f := r.parser.filter; f != nil {
		r.warnIf(f.excludeHosts != nil && !f.sawHost, "no line has a host, so --exclude-host has no effect; see --host-field")
	}
	for _, name := range slices.Compact(r.Format.named()) {
		r.warnIf(!r.parser.json.named[name].seen, "no line has the JSON field %q", name)
	}
	r.warnIf(r.Overrides != nil && r.overridden+r.blocked == 0, "no request has an override; the log needs the same accounts or params, see --account-field and --param-field")
	r.warnIf(r.overridden > 0, "overrides apply to %s; the suggested limits consider only their plans", english.Plural(r.overridden, "request"))
	r.warnIf(r.blocked > 0, "blocks refuse %s, which no bucket counts", english.Plural(r.blocked, "request"))
	r.warnIf(len(r.Policy.Operations) > 0, "allowances are not replayed: the log does not show what handlers ask")
}

// warnOfBucket adds a warning for each thing that the log does not show about a bucket.
func (r *run) warnOfBucket(c *bucketCounts, resolution time.Duration) {
	b, name, logLength := c.bucket, printable(c.bucket.Name), r.report.To.Sub(r.report.From)
	if b.Rule.Traits().Tickets {
		r.warn("%s: the log does not show concurrent requests, so its slots are always free", name)
		return
	}
	r.warnIf(c.noKey > 0, "%s: left out %s whose key is missing from the log", name, english.Plural(c.noKey, "request"))
	r.warnIf(c.noCondition > 0, "%s: left out %s whose condition is missing from the log", name, english.Plural(c.noCondition, "request"))
	r.warnIf(c.noCost > 0, "%s: assumed 1 for %s whose cost is missing from the log; see --cost-field", name, english.Plural(c.noCost, "request"))
	r.warnIf(c.free > 0, "%s: the route's cost is 0 for %s, and the log does not show what handlers charge", name, english.Plural(c.free, "request"))
	r.warnIf(b.Wait > 0 && c.refused.requests > 0, "%s: the log does not show which requests can wait, so none does", name)
	if c.requests > 0 {
		r.warnOfRefunds(c, name)
		r.warnIf(len(b.Flags) > 0 && r.overridden == 0, "%s: the log has no plans, so all callers have the ordinary limit", name)
		r.warnIf(len(b.Flags) > 0 && r.overridden > 0, "%s: the log has no plans, so callers without an override have the ordinary limit", name)
		r.warnIf(b.Period.IsZero() && b.Window() <= resolution, "%s: timestamps with a resolution of %s are too coarse for its window of %s", name, resolution, b.Window())
		r.warnIf(logLength < b.Window()/10*9, "%s: the log is shorter than its window or period, so real usage may be higher", name)
	}
}
