package model

import (
	"cmp"
	"slices"
	"time"
)

// period is one period of one customer's quota.
type period struct {
	starts, ends time.Time
	formerEnds   []time.Time // before each edit that has moved it
	billingDay   int         // that has chosen it, or 0
	zone         string      // of the override that has chosen it
	takes        ledger
	unnamedTakes []time.Time        // the reserved_at of the takes that have counted without a name
	thresholds   map[int]*threshold // by percentage

	// A named period is the customer's only one until it ends, whatever billing day or zone it gets meanwhile.
	named   bool
	listed  bool      // its name is readable, because a request has come under report
	drafted time.Time // until then it is as if named, although nothing has counted
	last    lastTake

	chosenAt time.Time // for a name
}

// lastTake is what weir remembers of a reported customer.
type lastTake struct {
	claim      claim
	billingDay int
	limit      limit
}

func (p *period) contains(t time.Time) bool { return !t.Before(p.starts) && t.Before(p.ends) }

// isReported reports whether the usage list shows a count. Of callers, it shows only accounts.
func (c *count) isReported(b *Bucket) bool { return b.Report && !c.key.isAnonymousCaller(b) }

// keepsNames reports whether weir remembers the customer's period: with report, or if an override has chosen it.
func (c *count) keepsNames(b *Bucket, t terms) bool {
	setsDay := t.billingDay != 0 && b.Period == "month"
	setsZone := t.zone != "" && b.HasZone()
	return c.isReported(b) || setsDay || setsZone
}

// periodAt returns the period in which a request with that billing day counts at an instant.
func (c *count) periodAt(at, now time.Time, b *Bucket, billingDay int, t terms) *period {
	c.checkNames(b, now)
	taken := c.takenUnnamed(at, b, billingDay)
	if p := c.keptAt(at, now); p != nil {
		if taken != nil && !taken.contains(p.chosenAt) {
			return taken
		}
		return p
	}
	if taken != nil {
		_, ends := b.with(t.billingDay, t.zone).around(at)
		if !taken.contains(now) || !ends.After(now) {
			return taken
		}
	}
	if c.keepsNames(b, t) {
		p := c.choose(at, b, billingDay, t)
		p.chosenAt = now
		return p
	}
	return c.periodOf(b, at, billingDay, "") // each billing day has a count of its own
}

// takenUnnamed returns the period of the take that a request settles, if it has no name. That of a later override may overlap it.
func (c *count) takenUnnamed(at time.Time, b *Bucket, billingDay int) *period {
	if c.isReported(b) {
		return nil
	}
	_, ends := b.with(billingDay, "").around(at)
	for _, p := range c.periods {
		if !p.named && p.ends.Equal(ends) && slices.ContainsFunc(p.unnamedTakes, at.Equal) {
			return p
		}
	}
	return nil
}

// keptAt returns the named or drafted period that contains an instant, or nil.
func (c *count) keptAt(at, now time.Time) *period {
	if p := c.namedAt(at); p != nil {
		return p
	}
	for _, p := range c.periods {
		if p.contains(at) && now.Before(p.drafted) {
			return p
		}
	}
	return nil
}

// choose returns the period that is about to be named. An override's billing day beats that of the request, and a
// reported customer keeps its last day and its last claim until a request brings others.
func (c *count) choose(at time.Time, b *Bucket, billingDay int, t terms) *period {
	var remembered lastTake
	before := c.namedBefore(at, b)
	if before != nil && b.Report {
		remembered = before.last
		if before.isFading(at, b) && remembered.matters() {
			c.unsure = true
		}
	}
	remembered.billingDay = cmp.Or(billingDay, remembered.billingDay)
	proposed := c.periodOf(b, at, cmp.Or(t.billingDay, remembered.billingDay), t.zone)

	// A customer who has counted without a name goes on in its fullest period, so that nobody is refilled.
	c.unsure = c.unsure || c.wasCutShort(at, b)
	chosen := proposed
	for _, p := range c.periods {
		if p.contains(at) && p.takes.sum() > chosen.takes.sum() {
			chosen = p
		}
	}
	isAsFull := func(p *period) bool { return p != chosen && p.contains(at) && p.takes.sum() == chosen.takes.sum() }
	if chosen.takes.sum() > 0 && slices.ContainsFunc(c.periods, isAsFull) {
		c.unsure = true
	}
	if chosen != proposed {
		c.unsure = c.unsure || b.regroups(chosen.billingDay, at)
		chosen.billingDay = earliestDay(b, chosen, at)
		chosen.starts, _ = b.with(chosen.billingDay, "").around(at)
		remembered.billingDay = cmp.Or(remembered.billingDay, chosen.billingDay)
	}
	if before != nil && before.ends.After(chosen.starts) {
		chosen.starts = before.ends
	}
	chosen.last = remembered
	return chosen
}

// earliestDay returns the first billing day whose month ends with a period, or 0 if the bucket's own does.
func earliestDay(b *Bucket, p *period, at time.Time) int {
	for day := range 32 {
		if _, ends := b.with(day, "").around(at); ends.Equal(p.ends) {
			return day
		}
	}
	return p.billingDay
}

// checkNames notes if the manual leaves open whether weir still has a name. After an edit, that lasts for one period from
// a former end or from the new one.
func (c *count) checkNames(b *Bucket, now time.Time) {
	for _, p := range c.periods {
		if !p.named || len(p.formerEnds) == 0 {
			continue
		}
		ages := []time.Duration{now.Sub(p.ends)}
		for _, end := range p.formerEnds {
			ages = append(ages, now.Sub(end))
		}
		if slices.Max(ages) >= b.namesLast()-fading && slices.Min(ages) < b.namesLast() {
			c.unsure = true
		}
	}
}

// fading is the last part of the time for which names last. weir spreads their expiries over it.
const fading = time.Hour

// isFading reports whether weir may have dropped the period's name already.
func (p *period) isFading(now time.Time, b *Bucket) bool {
	return now.Sub(p.ends) >= b.namesLast()-fading
}

// matters reports whether a customer would notice that weir has forgotten its last take.
func (t lastTake) matters() bool {
	hasPlan := slices.ContainsFunc(t.claim.flags, func(flag string) bool { return flag != "" })
	return hasPlan || t.claim.limit != nil || t.billingDay != 0
}

// wasCutShort reports whether the customer has a count in a month that an edit of starts may have ended early. Until
// its former end, weir cannot tell it from the count of a billing day.
func (c *count) wasCutShort(at time.Time, b *Bucket) bool {
	if b.Period != "month" || b.former == nil {
		return false
	}
	return slices.ContainsFunc(c.periods, func(p *period) bool {
		endedLately := !p.ends.After(at) && at.Before(p.ends.Add(b.namesLast()))
		return endedLately && p.takes.sum() > 0
	})
}

// Unsure reports whether weir may have chosen another period than the model, or have moved a share earlier. See
// choose, wasCutShort, checkNames, isFading, regroups, returnsEdited, mayMoveShare and mayReturnLater. It also reports
// whether a lease may have lapsed, see lapse.
func (w *Weir) Unsure() bool {
	return w.unsure || slices.ContainsFunc(w.counts, func(c *count) bool { return c.unsure })
}

// periodOf finds a period by its end. That of an override's zone never has the count of the bucket's own calendar.
func (c *count) periodOf(b *Bucket, at time.Time, billingDay int, zone string) *period {
	if !b.HasZone() {
		zone = ""
	}
	if zone == "" && b.regroups(billingDay, at) {
		c.unsure = true
	}
	starts, ends := b.with(billingDay, zone).around(at)
	found := &period{ends: ends, zone: zone}
	for _, p := range c.periods {
		if p.ends.Equal(ends) && p.zone == zone {
			found = p
		}
	}
	if found.starts.IsZero() {
		c.periods = append(c.periods, found)
	}
	found.starts = starts
	found.billingDay = billingDay
	return found
}

func (c *count) namedAt(t time.Time) *period {
	for _, p := range c.periods {
		if p.named && p.contains(t) {
			return p
		}
	}
	return nil
}

// namedBefore returns the latest named period that has ended, or nil. A name lasts for one further period.
func (c *count) namedBefore(t time.Time, b *Bucket) (latest *period) {
	for _, p := range c.periods {
		if !p.named || p.ends.After(t) || !t.Before(p.ends.Add(b.namesLast())) {
			continue
		}
		if latest == nil || p.ends.After(latest.ends) {
			latest = p
		}
	}
	return latest
}

// followCalendar lets the running periods end at the next boundary of the bucket's calendar, which may be new.
func (c *count) followCalendar(b *Bucket, now time.Time) {
	for _, p := range c.periods {
		if !p.contains(now) || p.zone != "" {
			continue
		}
		if _, ends := b.with(p.billingDay, "").around(now); !ends.Equal(p.ends) {
			p.formerEnds = append(p.formerEnds, p.ends)
			p.ends = ends
		}
	}
}

// draft keeps the period that nodes have agreed on for a take or a charge, even if that counts nothing. They must
// agree where a billing day or a zone gives them a choice.
func (c *check) draft(r *Request) {
	p := c.period
	hasZone := c.terms.zone != "" && c.HasZone()
	hasChoice := c.Period == "month" || hasZone
	isNew := !p.named && !c.now.Before(p.drafted)
	if hasChoice && isNew && c.count.keepsNames(c.Bucket, c.terms) {
		p.drafted = c.now.Add(10 * time.Second)
		c.rememberTake(r)
	}
}

// remember names the period of a take or a charge, once it has counted.
func (c *check) remember(r *Request) {
	p := c.period
	keepsName := c.count.keepsNames(c.Bucket, c.terms) || c.now.Before(p.drafted)
	if !keepsName && r.Action == Take {
		p.unnamedTakes = append(p.unnamedTakes, c.now.Truncate(time.Millisecond))
	}
	hasCounted := p.takes.sum() > 0 && p.ends.After(c.now)
	if keepsName && hasCounted && !p.named {
		p.named = true
		if c.Report {
			p.last.limit = c.limit
		}
	}
	if p.named {
		c.rememberTake(r)
		p.listed = p.listed || c.count.isReported(c.Bucket)
	}
}

func (c *check) rememberTake(r *Request) {
	if !c.Report {
		return
	}
	last := &c.period.last
	if r.Action == Take || !c.period.listed { // a charge can be the first request since the bucket is reported
		last.limit = c.limit
	}
	if r.Action == Take && !r.Known {
		c.rememberClaim(r)
		last.billingDay = cmp.Or(r.BillingDay, last.billingDay)
	}
}

func (c *check) rememberClaim(r *Request) {
	claim := claimOf(c.Bucket, r)
	claim.flags = []string{c.bestPlan(claim.flags).Flag}
	c.period.last.claim = claim
}

// isNewCustomer reports whether weir would remember the customer, and knows nothing of it yet.
func (c *check) isNewCustomer() bool {
	isRemembered := c.Report && c.count.keepsNames(c.Bucket, c.terms)
	if !isRemembered || c.count.keptAt(c.now, c.now) != nil {
		return false
	}
	before := c.count.namedBefore(c.now, c.Bucket)
	if before != nil && before.isFading(c.now, c.Bucket) {
		c.count.unsure = true
	}
	return before == nil
}

// keepsLimit reports whether the period has ended, and is settled under the limit of its last take.
func (p *period) keepsLimit(now time.Time) bool {
	return p.listed && !p.ends.After(now) && p.last.limit.units > 0
}
