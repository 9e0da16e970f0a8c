package holder

import (
	"slices"
	"time"

	"weir/leaky"
)

// NeedsZone reports whether a check of a period in a time zone needs Locate and KeepZoned. It does if its counter is missing
// under the check's fingerprint, or could expire before the period ends for a node with another zone database.
func (p *Partition) NeedsZone(check *leaky.Check, at int64) bool {
	return check.Zoned.End != 0 && !check.Rule.IsSubMinutePeriod() &&
		leaky.TallyExpiry(p.table.Get(check.Fingerprint)) < zonedExpiry(check, at)
}

// zonedSlack is added to a prolonged expiry, so that a node whose clock differs a little need not prolong the counter again.
const zonedSlack = int64(time.Minute)

func zonedExpiry(check *leaky.Check, at int64) int64 {
	return at + int64(check.Rule.Interval()+leaky.ZoneError)
}

// Locate redirects checks to counters that nodes with other time zone databases have begun for the same period. Such a node
// computes another end of the period, and so another fingerprint. Locate returns the checks, and does not change its argument.
func (p *Partition) Locate(checks []leaky.Check, at int64) []leaky.Check {
	counts := func(fingerprint uint64) bool { return !leaky.Expired(p.table.Get(fingerprint), at) }
	located := checks
	for i := range checks {
		if c := &checks[i]; c.Zoned.End == 0 || c.Rule.IsSubMinutePeriod() || counts(c.Fingerprint) {
			continue
		}
		aliases := checks[i].Zoned.Aliases()
		if found := slices.IndexFunc(aliases[:], counts); found >= 0 {
			located = slices.Clone(located)
			located[i].Fingerprint = aliases[found]
		}
	}
	return located
}

// KeepZoned prolongs the counter of a check that Locate has returned, so that it outlasts its period under any zone database. No
// decision may run at the same time.
func (p *Partition) KeepZoned(check *leaky.Check, at int64) {
	if w := p.table.Get(check.Fingerprint); leaky.IsTally(w) && p.NeedsZone(check, at) {
		p.table.Set(check.Fingerprint, leaky.Word(leaky.NewTally(leaky.TallyUnits(w), zonedExpiry(check, at)+zonedSlack)), at)
		p.change(check.Fingerprint, 0, true)
	}
}

// Prolong makes the counters that expire between first and until last until the latter. It works in any role, and includes the
// local table.
func (p *Partition) Prolong(first, until, at int64) {
	for _, table := range p.Tables() {
		for _, w := range words(table, min(at, first), func(_ uint64, w leaky.Word) bool {
			return leaky.IsTally(w) && first <= leaky.TallyExpiry(w) && leaky.TallyExpiry(w) < until
		}) {
			table.Set(w.Fingerprint, leaky.Word(leaky.NewTally(leaky.TallyUnits(w.Word), until)), at)
			if p.role == roleHolder {
				p.change(w.Fingerprint, 0, true)
			} else if p.logged {
				p.unsaved.add(w.Fingerprint)
			}
		}
	}
}

// dropEarlier drops the old counters of a period below a minute, after a decision has begun a new counter. Such counters would
// outlive many later periods, and waste capacity. dropEarlier leaves the last two, for nodes whose clocks are behind. The caller
// must hold changing.
func (p *Partition) dropEarlier(check *leaky.Check, at int64) {
	const kept, searched = 2, 12 // A caller with longer pauses than that leaves few counters anyway.
	if check.Zoned.End == 0 || !check.Rule.IsSubMinutePeriod() {
		return
	}
	for earlier := int64(kept + 1); earlier <= searched; earlier++ {
		p.empty(check.Earlier(earlier), at)
	}
}
