package leaky

import (
	"time"
)

// ZoneError is how far two zone databases may disagree about the end of a period.
const ZoneError = time.Hour

// Zoned has the parts of the fingerprint of a [Period] whose end depends on a zone database. With them the
// holder finds a counter that was begun under another database. The zero Zoned is for all other checks.
type Zoned struct {
	// Fingerprint is that of the key in its bucket, before [Check.InPeriod] has added a period. It is 0 if the holder shall only
	// keep the counter, and find no other.
	Fingerprint uint64
	// End is the instant after which the asking node names the counter, in Unix seconds. That is usually the period's end by that
	// node's zone database, but see [Check.InLabelledPeriod].
	End int64
}

// InZone says that the end of the check's period depends on a zone database. Call it before
// [Check.InPeriod], with the same end.
func (c *Check) InZone(end time.Time) { c.Zoned = Zoned{c.Fingerprint, end.Unix()} }

// IsSubMinutePeriod reports whether the rule is that of a brief [Period], which is one shorter than a minute. A counter outlives its
// period by a minute or more, so those of brief periods pile up. Call [Check.InZone] for such a rule, so that the holder can
// drop them.
func (r Rule) IsSubMinutePeriod() bool { return r.kind == Period && r.window < periodGrace }

// Earlier returns the fingerprint of the counter of a brief period that has ended so many periods earlier.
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
