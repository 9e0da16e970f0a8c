package preview

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"weir/internal/english"
	"weir/internal/records/override"
	"weir/limiter/engine"
	"weir/policy"
)

// Describe names an override in a sentence, as in `override "plan" of org=acme`.
func Describe(s override.Subject, name string) string {
	if name == "" {
		return fmt.Sprintf("override of %s", s)
	}
	return fmt.Sprintf("override %q of %s", name, s)
}

// EachPeriod returns the buckets in which an extra of the override outlasts the running period, and so is granted again.
func EachPeriod(v *Previewer, o *override.Override) (buckets []string) {
	if len(o.Extra) == 0 {
		return nil
	}
	p := v.Policy()
	for _, name := range slices.Sorted(maps.Keys(o.Extra)) {
		b, ok := p.Bucket(name)
		if !ok || b.Period.IsZero() {
			continue
		}
		if o.Until.IsZero() || o.Until.After(knownEnd(v.engine, p, b, o.Subject)) {
			buckets = append(buckets, name)
		}
	}
	return buckets
}

// knownEnd returns the end of a subject's running period, as far as this node knows it without reading a count.
func knownEnd(e *engine.Engine, p *policy.Policy, b *policy.Bucket, s override.Subject) time.Time {
	if counters := p.CountersIn(b, e.Keys, s, e.Arrival("", "")); len(counters) > 0 {
		return time.Unix(p.Ends(b, counters[0].Name), 0)
	}
	now := e.Now() // The key has further parts, so assume a new period.
	l := world{p, e.Overrides.Draft(now.UnixNano())}.limitOf(b, claimOf(b), []override.Subject{s})
	return endOfNewPeriod(p, b, now, l.BillingDay, l.Zone)
}

// summarize describes an override with its end and its reason. It returns "" for nil.
func summarize(v *Previewer, o *override.Override) string {
	if o == nil {
		return ""
	}
	text := override.Summarize(o, EachPeriod(v, o))
	if !o.Until.IsZero() {
		text += ", until " + utc(o.Until)
	}
	if o.Reason != "" {
		text += fmt.Sprintf(", reason %q", o.Reason)
	}
	return text
}

// String returns the limit, such as "5,000", "100 per 1m" or "unlimited".
func (s State) String() string {
	switch {
	case s.Unlimited:
		return "unlimited"
	case s.Window == 0 || s.Limit == 0:
		return english.Number(s.Limit)
	}
	return english.Number(s.Limit) + " per " + english.Duration(time.Duration(s.Window*float64(time.Second)).Round(time.Millisecond))
}
