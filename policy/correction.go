package policy

import (
	"time"

	"weir/internal/calendar"
	"weir/internal/records/names"
	"weir/leaky"
)

// Statement is the plan or the limit that an operator states for a customer's requests. A rate limit stores only the spent
// fraction of its limit, so a correction needs the limit to know how much one unit is worth.
type Statement struct {
	Flags []string // Flags is the customer's plan. It is nil if the operator says nothing about that.
	Limit *int64   // Limit is the customer's own limit, or nil.
}

// Handle has the check through which an operator's refund or reset reaches one counter.
type Handle struct {
	// Check reads and changes the counter. Its rule is no ban, because a ban changes no count. Slots are the exception.
	Check leaky.Check
	// GuessesPlan means that the bucket is a rate limit with plans, and that neither the operator nor an override names one.
	GuessesPlan bool
	// LacksLimit means that a ban hides the limit under which the units of a rate limit were spent. Check has a stand-in.
	LacksLimit bool
}

// HandleOf returns the handle of a counter. ip is the address with which [Policy.CountersFor] has found it, if any.
// An error is of type *FieldError.
func (p *Policy) HandleOf(keys Keys, c *Counter, ip string, stated Statement, in Arrival) (Handle, error) {
	if c.Bucket.kind().Drains {
		return p.handleOfRate(keys, c, ip, stated, in)
	}
	b, now := c.Bucket, in.Now()
	check := p.Peek(c, in.Overrides, now, nil)
	check.Shadow = false
	check.Penalty = c.Penalty()
	if check.Rule.Bans() && !b.kind().Tickets {
		check.Rule, _ = b.WithLimit(b.MaxLimit())
	}
	if c.Name == "" {
		return Handle{Check: check}, nil
	}
	end := time.Unix(p.Ends(b, c.Name), 0)
	if b.Report { // The holder must keep a reported counter as long as it does after a request.
		end = end.Add(b.Period.Length() + calendar.LongestShift)
	}
	check.Fingerprint = c.Name.Fields().Fingerprint
	check.Zoned = leaky.Zoned{}
	setPeriod(&check, p.nameHasAliases(b, c.Name), time.Unix(c.Name.Label(), 0), end, now)
	return Handle{Check: check}, nil
}

// handleOfRate plans the counter of a rate limit again, with the plan or the limit that the operator states.
func (p *Policy) handleOfRate(keys Keys, c *Counter, ip string, stated Statement, in Arrival) (Handle, error) {
	b := c.Bucket
	req := requestOf(SubjectsOf(c.Key), ip)
	req.Caller.Flags = stated.Flags
	if credential := c.Key.Value(names.Credential); credential != "" {
		req.Caller.Credential = &credential
	}
	if stated.Limit != nil {
		if _, err := b.WithLimit(*stated.Limit); err != nil {
			return Handle{}, fieldErrorf("limit", "%v", err)
		}
		req.Limits = map[string]int64{req.NameOf(b): *stated.Limit}
	}
	var h Handle
	planned, ok := p.counterOf(keys, b, req, in)
	if ok && planned.check.Rule.Bans() { // The customer has spent its units under the limit from before the ban.
		h.LacksLimit = stated.Flags == nil && stated.Limit == nil
		in.Overrides = nil
		planned, ok = p.counterOf(keys, b, req, in)
	}
	if ok && planned.check.Rule.Bans() {
		h.LacksLimit = true
		req.Limits = map[string]int64{req.NameOf(b): 100}
		planned, ok = p.counterOf(keys, b, req, in)
	}
	if !ok {
		return Handle{}, fieldErrorf("flags", "this plan is unlimited in the bucket %q, so its requests spend nothing there", b.Name)
	}
	h.Check = planned.check
	h.Check.Shadow = false
	h.GuessesPlan = planned.guessesPlan
	if b.givesTurns() {
		h.Check.Wait = b.Wait
	}
	return h, nil
}

// lacksPlan reports whether a unit of the bucket depends on a plan that neither the request nor an override names.
func (r *Request) lacksPlan(b *Bucket, ts terms) bool {
	if !b.kind().Drains || len(b.Flags) == 0 {
		return false
	}
	if _, hasOwn := r.OwnLimit(b); hasOwn || r.Caller.Flags != nil {
		return false
	}
	plan, _ := ts.plan(b)
	limit, _ := ts.limit(b)
	return plan == nil && limit == nil
}

// PlanMissing returns the error for a refund or a charge in a rate limit whose plan is unknown. field is where the plan belongs.
func PlanMissing(field string, b *Bucket) error {
	return fieldErrorf(field, "a unit of the rate limit %q depends on the customer's plan, which weir does not know; "+
		"give the flags or the limit that its requests bring", b.Name)
}
