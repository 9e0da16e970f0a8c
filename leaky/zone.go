package leaky

import (
	"time"
)

// ZoneError is how far two zone databases may disagree about the end of a period.
const ZoneError = time.Hour

// Zoned has the parts of the fingerprint of a [Period] whose end depends on a zone database. With them the
// holder finds a counter that was begun under another database. The zero Zoned is for all other checks.
type Zoned struct {
	Fingerprint uint64 // of the bucket, without a period
	End         int64  // Unix time
}

// InZone says that the end of the check's period depends on a zone database. Call it before
// [Check.InPeriod], with the same end.
func (c *Check) InZone(end time.Time) { c.Zoned = Zoned{c.Fingerprint, end.Unix()} }

// Brief reports whether the rule is that of a [Period] whose counters outlive many later ones. Call [Check.InZone] for
// it, so that the holder can drop those.
func (r Rule) Brief() bool { return r.kind == Period && r.window < periodGrace }

// Earlier returns the fingerprint of the counter of a brief period that has ended so many periods earlier.
func (c *Check) Earlier(periods int64) uint64 {
	return Derive(c.Zoned.Fingerprint, uint64(c.Zoned.End-periods*c.Rule.window/int64(time.Second)))
}

// Aliases returns the fingerprints that other zone databases may give the counter.
func (z Zoned) Aliases() (fingerprints [4]uint64) {
	for i, by := range [...]time.Duration{-ZoneError, ZoneError, -ZoneError / 2, ZoneError / 2} {
		fingerprints[i] = Derive(z.Fingerprint, uint64(z.End+int64(by/time.Second)))
	}
	return fingerprints
}
