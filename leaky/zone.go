package leaky

import (
	"time"
)

// ZoneError is how far two zone databases may disagree about the end of a period.
const ZoneError = time.Hour

// Zoned has the parts of the fingerprint of a [Period] whose end depends on a zone database. Two nodes can have different
// databases, and would then count one period in two counters. With these parts, the holder finds the counter that the other node
// has begun. Other checks have the zero Zoned, unless their period is under a minute, or the holder must keep their counter for
// longer.
type Zoned struct {
	// Fingerprint is the check's fingerprint before [Check.InPeriod] has mixed a period into it. It is 0 if the holder must only
	// keep the counter for longer, and not look for another.
	Fingerprint uint64
	// End is the label under which the asking node counts the period, in Unix seconds. The label is the period's end by that
	// node's zone database, unless an edit of the calendar has moved the end. The holder tries labels near End to find the other
	// node's counter.
	End int64
}

// InZone says that the end of the check's period depends on a zone database. Call it before
// [Check.InPeriod], with the same end.
func (c *Check) InZone(end time.Time) { c.Zoned = Zoned{c.Fingerprint, end.Unix()} }

// IsSubMinutePeriod reports whether the rule is a [Period] shorter than a minute. A counter outlives its period by a minute or
// more, so the counters of such periods pile up. Call [Check.InZone] for such a rule, so that the holder can drop them.
func (r Rule) IsSubMinutePeriod() bool { return r.kind == Period && r.window < periodGrace }

// Earlier returns the fingerprint of the same key's counter that many periods earlier. The period must be under a minute.
func (c *Check) Earlier(periods int64) uint64 {
	return PeriodOf(c.Zoned.Fingerprint, time.Unix(c.Zoned.End-periods*c.Rule.window/int64(time.Second), 0))
}

// Aliases returns the fingerprints that other zone databases may give the counter.
func (z Zoned) Aliases() (fingerprints [4]uint64) {
	for i, by := range [...]time.Duration{-ZoneError, ZoneError, -ZoneError / 2, ZoneError / 2} {
		fingerprints[i] = PeriodOf(z.Fingerprint, time.Unix(z.End, 0).Add(by))
	}
	return fingerprints
}
