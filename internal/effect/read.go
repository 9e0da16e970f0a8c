package effect

import (
	"context"
	"iter"
	"slices"
	"time"

	"weir/internal/fair"
	"weir/internal/names"
	"weir/internal/override"
	"weir/internal/txn"
	"weir/leaky"
	"weir/policy"
)

// counter is one count of one customer, with its limits before and after a change.
type counter struct {
	policy.Counter
	subjects []override.Subject // in its key
	recorded bool               // its Name is that of a record
	// partial means that it stands for all counters of a subject in a bucket whose key has further parts.
	// It has no count.
	partial bool

	before, after limit
	count         count
	unread        bool // no holder has answered
}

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
	return c.unread
}

// hasBegun reports whether the customer's period is running, so that a new calendar must wait for its end.
func (c *counter) hasBegun() bool { return c.recorded || !c.count.isEmpty() }

// reader reads counters a batch at a time, so its memory does not grow with the number of customers.
type reader struct {
	node  *Node
	ctx   context.Context
	now   time.Time
	world world          // in force
	visit func(*counter) // gets each counter after it is read, and must not keep it

	// thorough also searches reported buckets for counts from before they were reported, at 33 peeks for each month.
	thorough bool
	// withBlocks also reads the blocks of buckets with block_for.
	withBlocks bool

	batch []counter
}

const batchSize = 2048

func (n *Node) newReader(ctx context.Context, now time.Time) *reader {
	n.Flush(ctx)
	return &reader{node: n, ctx: ctx, now: now, world: n.inForce(now)}
}

// named yields the counters of the running periods in reported buckets, until the context ends.
func (r *reader) named(wanted func(*policy.Bucket) bool) iter.Seq[counter] {
	return func(yield func(counter) bool) {
		p, n := r.world.policy, 0
		for known := range r.node.Names.All() {
			n++
			fair.Yield(n)
			if n%batchSize == 0 && r.ctx.Err() != nil {
				return
			}
			b := p.BucketOf(known[0])
			if b == nil || !b.Report || !wanted(b) {
				continue
			}
			name := p.Covering(b, known, r.now)
			if name == "" {
				continue
			}
			key := name.Fields().Key
			if !yield(counter{Counter: policy.Counter{Bucket: b, Key: key, Name: name}, subjects: policy.SubjectsOf(key), recorded: true}) {
				return
			}
		}
	}
}

// ofSubject returns the counters of a bucket whose key consists of the subject, or else a partial one.
func (r *reader) ofSubject(b *policy.Bucket, s override.Subject) (counters []counter) {
	subjects := []override.Subject{s}
	in := policy.Arrival{Now: func() time.Time { return r.now }, Overrides: r.node.Overrides, Names: r.node.Names}
	for _, c := range r.world.policy.CountersIn(b, r.node.Keys, s, in) {
		recorded := c.Name != "" && slices.Contains(r.node.Names.Periods(c.Name.Fingerprint()), c.Name)
		counters = append(counters, counter{Counter: c, subjects: subjects, recorded: recorded})
	}
	if len(counters) > 0 {
		return counters
	}
	key := names.Key("").With(policy.PartOf(s.Param), s.Value)
	return []counter{{Counter: policy.Counter{Bucket: b, Key: key}, subjects: subjects, partial: true}}
}

// HasPlainKey reports whether a bucket has one counter for each subject, so that finding it needs no scan of the names.
func HasPlainKey(b *policy.Bucket) bool {
	parts := b.Parts()
	return len(parts) == 1 && len(b.Subjects()) == 1 && parts[0] != policy.KeyCaller && len(b.Placeholders) == 0
}

// ofChanged yields the counters of a draft's changed subjects. It skips a bucket that is not reported unless it is
// wanted for the subject.
func (r *reader) ofChanged(d *override.Draft, wanted func(*policy.Bucket, override.Subject) bool) iter.Seq[counter] {
	type place struct {
		bucket  *policy.Bucket
		subject override.Subject
	}
	return func(yield func(counter) bool) {
		buckets := bucketsOf(r.world.policy)
		scanned := make(map[*policy.Bucket]bool)
		for s := range d.Changed() {
			for _, b := range buckets {
				if b.Report && !HasPlainKey(b) && countsBy(b, s.Param) {
					scanned[b] = true
				}
			}
		}
		found := make(map[place]bool)
		if len(scanned) > 0 {
			for c := range r.named(func(b *policy.Bucket) bool { return scanned[b] }) {
				isChanged := false
				for _, s := range c.subjects {
					if d.Changes(s) {
						isChanged = true
						found[place{c.Bucket, s}] = true
					}
				}
				if isChanged && !yield(c) {
					return
				}
			}
		}
		for s := range d.Changed() {
			for _, b := range buckets {
				if !countsBy(b, s.Param) || found[place{b, s}] {
					continue
				}
				if !b.Report && !wanted(b, s) {
					continue
				}
				for _, c := range r.ofSubject(b, s) {
					if !yield(c) {
						return
					}
				}
			}
		}
	}
}

// add has a counter read and visited, now or with the next flush. Its limit before the change must be set.
func (r *reader) add(c *counter) {
	r.batch = append(r.batch, *c)
	if len(r.batch) == batchSize {
		r.flush()
	}
}

// flush reads and visits the counters that were added.
func (r *reader) flush() {
	r.findPeriods()
	counters := make([]*counter, 0, len(r.batch))
	checks := make([]leaky.Check, 0, len(r.batch))
	for i := range r.batch {
		if c := &r.batch[i]; !c.partial {
			counters = append(counters, c)
			checks = append(checks, r.checkOf(c))
		}
	}
	if len(checks) > 0 {
		r.read(counters, checks)
	}
	for i := range r.batch {
		r.visit(&r.batch[i])
	}
	r.batch = r.batch[:0]
}

// read gives each counter the count that its check finds.
func (r *reader) read(counters []*counter, checks []leaky.Check) {
	asked := slices.Clone(checks)
	outcomes := r.node.Peek(r.ctx, checks)
	for i, c := range counters {
		c.setCount(checks[i].Rule, &outcomes[i])
		if checks[i].Fingerprint != asked[i].Fingerprint { // the share is in the window of another plan
			c.count.window = checks[i].Rule.Window()
		}
	}
	if !r.withBlocks {
		return
	}
	for i, c := range counters {
		checks[i].Block = c.Block()
	}
	for i, end := range r.node.BlockEnds(r.ctx, checks) {
		counters[i].count.blockedUntil = end
	}
}

// findPeriods gives counters without a record the period in which their requests have counted.
func (r *reader) findPeriods() {
	var proposed []names.Name
	var counters []*counter
	for i := range r.batch {
		c := &r.batch[i]
		if c.Name == "" || c.recorded {
			continue
		}
		if r.thorough || !c.Bucket.Report {
			proposed = append(proposed, c.Name)
			counters = append(counters, c)
		}
	}
	if len(proposed) == 0 {
		return
	}
	r.node.Find(r.ctx, proposed)
	for i, c := range counters {
		c.Name = proposed[i]
	}
}

// checkOf returns the check that reads a counter. A ban hides the count and the block, and an unlimited plan has no rule of its
// own, so their checks have the limit 1.
func (r *reader) checkOf(c *counter) leaky.Check {
	check := r.world.policy.Peek(&c.Counter, r.node.Overrides, r.now, nil)
	check.Shadow = false
	check.Block = nil // it would hide the count
	hasOwnRule := !check.Rule.Bans() && !c.before.Unlimited
	switch {
	case hasOwnRule:
	case c.before.drains():
		check.Rule, _ = policy.NewBucketRule(c.Bucket.CountsCost(), 1, c.before.KeyWindow)
	default:
		rule, _ := c.Bucket.WithLimit(1)
		check.Rule = rule.EndingIn(check.Rule.Interval())
	}
	return check
}

func (c *counter) setCount(rule leaky.Rule, o *txn.Outcome) {
	switch {
	case o.Cause != txn.Decided:
		c.unread = true
	case c.before.drains():
		c.count = count{drains: o.ResetAfter, window: c.before.KeyWindow}
	default:
		c.count = count{units: rule.Limit() - o.Remaining + o.Excess}
	}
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
	record, _ := p.Calendar(c.Bucket)
	_, end := record.History.Finder(c.Bucket.Period).PeriodIn(r.now, day, c.after.Zone)
	return end.UTC()
}
