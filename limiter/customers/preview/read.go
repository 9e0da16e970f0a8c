package preview

import (
	"iter"
	"time"

	"weir/internal/records/override"
	"weir/limiter/engine"
	"weir/policy"
)

// counter is one count of one customer, with its limits before and after a change.
type counter struct {
	engine.Count
	subjects []override.Subject // subjects has the account and the params in the counter's key.
	// recorded is true if the counter's period is stored in a replicated record, so that it has begun, even if the count is 0.
	recorded bool
	// partial means that this counter stands for all counters of a subject in a bucket whose key has further parts.
	// Such a counter has no count.
	partial bool

	before, after limit
	content       content // content is what the counter holds now, from which both limits work out whether they refuse.
	// isHidden is true if the counter reads empty under a limit of 0, but its units may lie under the window of another plan, where
	// such a check does not look. Its count is then unknown.
	isHidden bool
}

// isUnread reports whether no holder has answered.
func (c *counter) isUnread() bool { return !c.partial && c.Unread() }

func (c *counter) claim() policy.Claim {
	if c.Name == "" {
		return claimOf(c.Bucket)
	}
	return policy.ClaimOf(c.Name)
}

// isUnknown reports whether the counter may hold more than its count. A partial counter of a reported bucket stands
// for customers who have not counted.
func (c *counter) isUnknown() bool {
	if c.partial {
		return !c.Bucket.Report
	}
	return c.Unread() || c.isHidden
}

// hasBegun reports whether the customer's period is running, so that a new calendar must wait for its end.
func (c *counter) hasBegun() bool { return c.recorded || !c.content.isEmpty() }

// reader finds and reads the counters of the world in force.
type reader struct {
	*engine.Reader                // Reader reads counts, all under one policy and at one instant.
	engine         *engine.Engine // engine has the overrides and the records of customers' periods, from which the counters are found.
	world          world          // world is the policy and the overrides in force, which give the limits before a change.

	// thorough makes the reader also search reported buckets for counts from before they were reported. That takes 33 peeks for
	// each monthly count, because any billing day may have applied.
	thorough bool
}

func (v *Previewer) newReader(r *engine.Reader) *reader {
	return &reader{Reader: r, engine: v.engine, world: world{r.Policy.Policy, v.Overrides.Draft(r.Now.UnixNano())}}
}

// read calls visit with each counter, after it has read the counter's content. The counter's limit before the change must be set.
// visit must not keep the pointer.
func (r *reader) read(counters iter.Seq[counter], visit func(*counter)) {
	whole := engine.Only(counters, func(c *counter) bool {
		if c.partial { // A partial counter has no count to read.
			visit(c)
		}
		return !c.partial
	})
	for c := range engine.Read(r.Reader, whole, func(c *counter) *engine.Count { return &c.Count }, (*counter).uncover) {
		c.setContent()
		c.isHidden = c.before.Rule.Bans() && c.content.isEmpty() && r.hasOtherWindows(c)
		visit(c)
	}
}

func (r *reader) hasOtherWindows(c *counter) bool {
	return c.before.drains() && r.world.policy.HasOtherWindows(c.Bucket)
}

// uncover makes the check read the bare count. A ban hides the count and the penalty, and an unlimited plan has no rule of its
// own, so their checks get the limit 1.
func (c *counter) uncover() {
	check := &c.Check
	check.Shadow = false
	check.Penalty = nil // A penalty would hide the count.
	hasOwnRule := !check.Rule.Bans() && !c.before.Unlimited
	switch {
	case hasOwnRule:
	case c.before.drains():
		check.Rule, _ = policy.NewBucketRule(c.Bucket.CountsCost(), 1, c.before.KeyWindow)
	default:
		rule, _ := c.Bucket.WithLimit(1)
		check.Rule = rule.EndingIn(check.Rule.Interval())
	}
}

func (c *counter) setContent() {
	o := &c.Outcome
	switch {
	case c.Unread():
	case c.before.drains():
		c.content = content{drains: o.ResetAfter, window: c.before.KeyWindow}
	default:
		c.content = content{units: c.Check.Rule.Limit() - o.Remaining + o.Excess}
	}
	if c.Moved {
		c.content.window = c.Check.Rule.Window()
	}
	c.content.penaltyEnd = c.PenaltyEnd
}

// periodEnd returns the end of the period in which a counter that has been read counts after the change.
func (r *reader) periodEnd(c *counter) time.Time {
	p := r.world.policy
	if c.hasBegun() {
		return time.Unix(p.Ends(c.Bucket, c.Name), 0).UTC()
	}
	day := c.after.BillingDay
	if day == 0 && c.Name != "" {
		day = c.Name.Fields().AskedDay
	}
	return endOfNewPeriod(p, c.Bucket, r.Now, day, c.after.Zone)
}

// endOfNewPeriod returns the end of the period that a customer without a count would begin now.
func endOfNewPeriod(p *policy.Policy, b *policy.Bucket, now time.Time, day int, zone string) time.Time {
	entry, _ := p.Calendar(b)
	_, end := entry.History.Finder(b.Period).PeriodIn(now, day, zone)
	return end.UTC()
}
