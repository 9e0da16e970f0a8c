package customers

import (
	"time"

	"weir/internal/records/override"
	"weir/policy"
)

// OverrideOf converts the JSON of an override. A duration in it begins at now. OverrideOf validates only the form.
func OverrideOf(j *override.JSON, now time.Time) (o Override, err error) {
	wrong := func(field, format string, args ...any) (Override, error) {
		return o, fieldError(field, format, args...)
	}
	subject, ok := j.Subject()
	if !ok {
		return wrong("params", "give either an account, or params with one entry")
	}
	o = Override{Subject: subject, Name: j.Name, Flags: j.Flags, Limits: j.Limits, Extra: j.Extra, Zone: j.Zone, Blocked: j.Blocked, Reason: j.Reason, By: j.By}
	if day := j.BillingDay; day != nil {
		if *day < 1 || *day > 31 {
			return wrong("billing_day", "%d is not between 1 and 31", *day)
		}
		o.BillingDay = int(*day)
	}
	switch {
	case j.Until != "" && j.For != "":
		return wrong("for", "give until or for, not both")
	case j.UntilPeriodEnd && j.Until+j.For != "":
		return wrong("until_period_end", "it contradicts until and for; give only one of them")
	case j.UntilPeriodEnd:
		o.Until = PeriodEnd()
	case j.Until == override.PeriodEnd:
		return wrong("until", `it takes only an instant; write "until_period_end": true instead`)
	case j.Until != "":
		if o.Until, err = time.Parse(time.RFC3339, j.Until); err != nil || o.Until.IsZero() {
			return wrong("until", "%.40q is no time of RFC 3339, such as 2027-01-04T00:00:00Z", j.Until)
		}
	case j.For != "":
		duration, err := policy.ParseWindow(j.For)
		if err != nil {
			return wrong("for", "%.40q is no duration between 1ms and 366d, such as 3d or 12h", j.For)
		}
		o.Until = now.Add(duration).Truncate(time.Millisecond)
	}
	return o, nil
}
