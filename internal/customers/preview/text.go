package preview

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"weir/internal/english"
	"weir/internal/override"
	"weir/policy"
)

// Describe names an override in a sentence, as in `override "plan" of org=acme`.
func Describe(s override.Subject, name string) string {
	if name == "" {
		return fmt.Sprintf("override of %s", s)
	}
	return fmt.Sprintf("override %q of %s", name, s)
}

// EachPeriod returns the buckets in which an extra of the override is granted in each period.
func EachPeriod(p *policy.Policy, o *override.Override) (buckets []string) {
	if len(o.Extra) == 0 {
		return nil
	}
	for _, name := range slices.Sorted(maps.Keys(o.Extra)) {
		if b, ok := p.Bucket(name); ok && !b.Period.IsZero() {
			buckets = append(buckets, name)
		}
	}
	return buckets
}

// summarize describes an override with its end and its reason. It returns "" for nil.
func summarize(p *policy.Policy, o *override.Override) string {
	if o == nil {
		return ""
	}
	text := override.Summarize(o, EachPeriod(p, o))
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
