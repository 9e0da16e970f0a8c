package ask

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"weir/httpfront/adminapi"
	"weir/internal/english"
	"weir/internal/records/override"
	"weir/leaky"
	"weir/limiter"
	"weir/limiter/customers"
)

// standing is one limit of a customer in the answer of POST /v1/why.
type standing limiter.Standing

// label returns the bucket with the parts of its key that the operator has not given.
func (s *standing) label(given map[string]string) string {
	rest := maps.Clone(s.Key)
	maps.DeleteFunc(rest, func(part, _ string) bool { _, ok := given[part]; return ok })
	if len(rest) == 0 {
		return printable(s.Bucket)
	}
	return printable(s.Bucket) + " (" + describeParams(rest) + ")"
}

// penaltySuffix follows the name of a bucket whose penalty is running.
const penaltySuffix = ", which blocks it for exceeding the limit"

// approximateSuffix follows the name of a bucket or rule in which a key has only an approximate count.
const approximateSuffix = ", by a full node's estimate"

// describeRefusal returns the end of a sentence that begins with "refused".
func (s *standing) describeRefusal(given map[string]string) string {
	name := s.label(given)
	if s.Approximate {
		name += approximateSuffix
	}
	if s.Rule != "" {
		return s.describeRule("by rule " + name)
	}
	text := s.describeCause("by bucket " + name)
	if s.Unlisted {
		text += "; no route lists it, so only requests that name it are refused"
	}
	if s.Exempts {
		text += ", except in exempt networks"
	}
	return text
}

func (s *standing) describeRule(by string) string {
	if s.Rule == "lockout" {
		return by + ", locked out until " + s.FreeAt.Local().Format(withSeconds)
	}
	return by + ", free again in " + wait(s.RetryAfter)
}

const withSeconds = "2006-01-02 15:04:05 MST"

func (s *standing) needs() string { return "needs " + printable(strings.Join(s.Needs, " or ")) }

// left compares the remaining units with the cost of a route.
func (s *standing) left() string {
	route := routeIn(s.TooCostly.Namespace, s.TooCostly.Route)
	return fmt.Sprintf("%s left; %s costs %s", english.Number(s.Remaining), route, english.Number(s.TooCostly.Cost))
}

// describeCause adds to a text such as "by bucket user" why the bucket refuses, and until when.
func (s *standing) describeCause(by string) string {
	switch {
	case !s.FreeAt.IsZero():
		return by + ", under an override, free again in " + wait(s.RetryAfter)
	case len(s.Needs) > 0:
		return by + ", which " + s.needs()
	case s.TooCostly.Route != "":
		return by + ", with " + s.left()
	case s.Limit == 0:
		return by + ", whose limit is 0"
	case !s.BlockedUntil.IsZero():
		return by + penaltySuffix + ", free again in " + wait(s.RetryAfter)
	case s.Wait > 0:
		return by + ", unless a slot is free within " + wait(s.Wait)
	case leaky.KindLabelled(s.Kind).Tickets:
		return by + ", with too many requests in progress"
	case leaky.KindLabelled(s.Kind).Calendar:
		return fmt.Sprintf("%s, with %s of %s used, until %s", by, english.Number(s.Used), english.Number(s.Limit), minute(s.Ends))
	}
	return by + ", free again in " + wait(s.RetryAfter)
}

// source says where the limit comes from.
func (s *standing) source() string {
	from := &s.Source
	text := from.From
	switch {
	case from.From == "override" && from.Override != nil:
		text = describePart(*from.Override)
	case from.From == "flag":
		text = "plan " + from.Flag
	}
	if from.From != "override" && from.Override != nil {
		text += describePlanOrigin(from)
	}
	if s.Assumed {
		text += " (assumed)"
	}
	if len(from.Extras) > 0 {
		text = english.Number(from.Base) + " from " + text
	}
	for _, extra := range from.Extras {
		text += " + " + english.Number(extra.Extra)
		outlastsPeriod := extra.Until.IsZero() || extra.Until.After(s.Ends)
		if s.Kind == "period" && outlastsPeriod {
			text += " in each period"
		}
		text += " from " + describePart(extra)
	}
	if !s.Enforced {
		text += "; not enforced"
	}
	return printable(text)
}

// describePlanOrigin names the override that has set the customer's plan, which may have no limit in this bucket.
func describePlanOrigin(from *limiter.Source) string {
	if from.From == "flag" {
		return ", set by " + describePart(*from.Override)
	}
	return ", with the plan of " + describePart(*from.Override)
}

func describePart(part limiter.SourcePart) string {
	text := "override"
	if part.Name != "" {
		text += " " + strconv.Quote(part.Name)
	}
	if !part.Until.IsZero() {
		text += " until " + minute(part.Until)
	}
	return text
}

// used returns what the customer has used. For a window, that is a percentage: a window knows only its used share, and after a
// change of its limit, the same requests fill another number of units.
func (s *standing) used() string {
	switch {
	case s.Unread:
		return "?"
	case !leaky.KindLabelled(s.Kind).Drains:
		return english.Number(s.Used)
	case s.Limit == 0:
		return "-"
	case s.Used > 0 && s.Used*100 < s.Limit:
		return "<1%"
	}
	return fullness(s.Usage)
}

// keepsShare reports whether an override has changed the limit of a window that is in use.
func keepsShare(s limiter.Standing) bool {
	overridden := s.Source.Override != nil || len(s.Source.Extras) > 0
	return overridden && s.Used > 0 && leaky.KindLabelled(s.Kind).Drains
}

func tableOfLimits(limits []limiter.Standing, given map[string]string) *table {
	t := &table{numbers: []bool{false, true, true, false, false}}
	t.add("BUCKET", "USED", "LIMIT", "ALL BACK BY", "LIMIT FROM")
	for i := range limits {
		s := (*standing)(&limits[i])
		back := "-"
		if leaky.KindLabelled(s.Kind).Calendar {
			back = minute(s.Ends)
		} else if !s.Ends.IsZero() && !s.Unread {
			back = s.Ends.Local().Format(withSeconds)
		}
		used := s.used()
		if s.Approximate {
			used = "~" + used
		}
		t.add(s.label(given), used, limitOf(s.Usage), back, s.source())
	}
	return t
}

// assumedNote returns the line that explains "(assumed)". suggestsReport is true if report: true would remove such a remark.
func assumedNote(suggestsReport bool) string {
	const note = "assumed: these figures hold unless your API sends a plan or a limit with the request"
	if suggestsReport {
		return note + ". If a bucket with a period has report: true, weir remembers what your API sends\n"
	}
	return note + "\n"
}

func isAssumed(s limiter.Standing) bool { return s.Assumed }

// lacksReport reports whether report: true would end the assumption about a limit. That takes a period with a readable key. The
// key of an address is empty, and cannot be reported.
func lacksReport(s limiter.Standing) bool {
	return s.Assumed && leaky.KindLabelled(s.Kind).Calendar && len(s.Key) > 0
}

// describeLimits returns the table of limits, and a line for each reason why it may be incomplete or wrong.
func (r *reasons) describeLimits() string {
	limits := r.standings()
	if r.Verdict.State == customers.NotLimited {
		for i := range limits {
			limits[i].Assumed = false // describeUnexamined states the assumption once for all limits.
		}
	}
	var b strings.Builder
	tableOfLimits(limits, r.given).write(&b)
	if r.Omitted > 0 {
		b.WriteString("Left out: " + english.Plural(int64(r.Omitted), "more limit") + "; weir usage lists all that are reported\n")
	}
	if slices.ContainsFunc(limits, func(s limiter.Standing) bool { return s.Unread }) {
		b.WriteString("?: the node with this count did not answer, or is full; see weir status\n")
	}
	if slices.ContainsFunc(limits, func(s limiter.Standing) bool { return s.Approximate }) {
		b.WriteString("~: the estimate of a full node, which may be too high; see weir status\n")
	}
	if slices.ContainsFunc(limits, keepsShare) {
		b.WriteString("%: a window keeps its used share when its limit changes, so further units come at the new pace, not at once\n")
	}
	if slices.ContainsFunc(limits, isAssumed) {
		b.WriteString(assumedNote(slices.ContainsFunc(limits, lacksReport)))
	}
	return b.String()
}

// describeParamBlocks returns a sentence for each override that blocks a param's value.
func describeParamBlocks(overrides []override.JSON) (text string) {
	for _, j := range overrides {
		if subject, _ := j.Subject(); customers.BlocksParam(j) {
			until, _ := time.Parse(time.RFC3339, j.Until) // a block always has an end
			block := adminapi.Block{By: j.By, Verified: j.Verified, Reason: j.Reason, EndsAt: until, RetryAfter: time.Until(until).Seconds()}
			text += describeBlock(printable(subject.String()), adminapi.CallerBlock{Block: block})
		}
	}
	return text
}
