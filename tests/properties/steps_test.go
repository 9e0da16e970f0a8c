package properties

import (
	"fmt"
	"slices"
	"time"

	"weir/tests/kit/model"
)

// ask sends a request, and sometimes repeats it, so that buckets are often full.
func (s *schedule) ask() {
	r := s.request(s.policy.Files, s.customer)
	for range pick(s.dice, 1, 1, 1, 1, 2, 5*int(min(s.scale, 4))) {
		s.decide(r)
	}
}

// askList sends a list, which is answered as if its requests had come one after another. Some lists are of two
// customers, or of one with two plans.
func (s *schedule) askList() {
	customers := []model.Request{s.customer}
	if s.oneIn(3) {
		s.letNamesSettle()
		defer s.letNamesSettle()
		customers = append(customers, s.newCustomer())
	}
	var requests []model.Request
	for range 2 + s.below(3) {
		if len(requests) > 0 && s.oneIn(2) {
			requests = append(requests, pick(s.dice, requests...))
		} else {
			requests = append(requests, s.request(s.policy.Files, pick(s.dice, customers...)))
		}
	}
	if !slices.ContainsFunc(requests, s.mayHoldSlotInVain) && !s.has(countsAfterList) {
		s.decide(requests...)
	}
}

// countsAfterList reports whether the manual lets a bucket count some units only after the list.
func countsAfterList(b model.Bucket) bool {
	countsAllServed := b.Shadow && (b.Report || b.Notify != nil)
	return countsAllServed && b.BlockFor != nil
}

// mayHoldSlotInVain reports whether a bucket can refuse a request that has taken a slot before. The manual lets the other
// requests of a list find that slot occupied.
func (s *schedule) mayHoldSlotInVain(r model.Request) bool {
	if r.Action != model.Take || r.Mode == "all" || s.policy.Files[r.Namespace].Mode == "all" {
		return false
	}
	buckets := s.policy.BucketsOf(r)
	slots := slices.IndexFunc(buckets, func(b *model.Bucket) bool { return b.Kind == model.Hold })
	return slots >= 0 && slots < len(buckets)-1
}

func isReported(b model.Bucket) bool { return b.Report }

// has reports whether the policy has such a bucket.
func (s *schedule) has(such func(model.Bucket) bool) bool {
	return slices.ContainsFunc(s.policy.Buckets, such)
}

func (s *schedule) hasKind(kind model.Kind) bool {
	return s.has(func(b model.Bucket) bool { return b.Kind == kind })
}

// settle repeats an earlier take with its hold or its reservation.
func (s *schedule) settle() {
	if len(s.taken) == 0 {
		return
	}
	take := s.taken[len(s.taken)-1-s.below(min(len(s.taken), 4))]
	r := take.request
	isRecent := take.decision.ReservedAt.IsZero() || s.now.Sub(take.decision.ReservedAt) < time.Minute
	switch {
	case take.decision.Refundable != nil && isRecent && s.below(4) > 0:
		r.Action = model.Refund
		r.ReservedAt = take.decision.ReservedAt
		for _, b := range take.decision.Refundable[s.below(len(take.decision.Refundable)):] {
			r.Undo = append(r.Undo, b.Bucket)
		}
	case take.decision.Hold != "":
		r.Action = pick(s.dice, model.Release, model.Renew)
		r.Hold = take.decision.Hold
	case s.now.Sub(take.decision.ReservedAt) < time.Minute: // a period that has ended keeps its count so long
		r.Action = pick(s.dice, model.Charge, model.Refund)
		r.ReservedAt = take.decision.ReservedAt
		s.addCosts(s.policy.Files.In(r.Namespace), &r)
	default:
		return
	}
	s.decide(r)
}

// runJob takes slots, and lets a rival peek at them between the job's renewals. The job's process may pause, or die for a while.
func (s *schedule) runJob() {
	r := s.request(s.policy.Files, s.customer)
	r.Action = model.Take
	hold := s.decide(r)[0].Hold
	peek, renewal := r, r
	peek.Action = model.Peek
	renewal.Action, renewal.Hold = model.Renew, hold
	for i := 0; hold != "" && i < 3; i++ {
		for _, silence := range pick(s.dice, silences...) {
			s.advance(silence)
			s.decide(peek)
		}
		s.decide(renewal)
	}
}

// silences has the times between a rival's requests, up to a job's next renewal. The first three cost the job no slot.
var silences = [][]time.Duration{
	{3 * time.Second},
	{5001 * time.Millisecond, 4999 * time.Millisecond},
	{30 * time.Second, 3 * time.Second},
	{10001 * time.Millisecond, 5 * time.Second},
}

// duration mostly returns a wait of the last decision, or a millisecond less: answers change there.
func (s *schedule) duration() time.Duration {
	choices := []time.Duration{time.Millisecond, 700 * time.Millisecond, 20 * time.Second}
	for _, r := range s.last.Results {
		choices = append(choices, r.RetryAfter, r.RetryAfter-time.Millisecond, r.ResetAfter, r.ResetAfter-time.Millisecond)
		choices = append(choices, r.ResetAfter/2, r.ResetAfter/7, r.ResetAfter/30, r.ResetAfter/30)
	}
	choices = slices.DeleteFunc(choices, func(d time.Duration) bool { return d < time.Millisecond })
	return pick(s.dice, choices...).Truncate(time.Millisecond)
}

func (s *schedule) pause() {
	s.advance(s.duration())
	if s.oneIn(8) {
		s.note("sweep")
		s.product.sweep()
	}
}

func (s *schedule) advance(d time.Duration) {
	s.now = s.now.Add(d)
	s.note("wait %s, until %s", d, s.now.Format(time.RFC3339Nano))
	s.model.Advance(d)
	s.product.advance(d)
}

// letNamesSettle waits before a change, because nodes postpone the writes of a name that changes often.
func (s *schedule) letNamesSettle() {
	if s.hasKind(model.Period) && !s.isHurried {
		s.advance(time.Minute)
	}
}

// newCustomer draws a customer, and notes its sender.
func (s *schedule) newCustomer() model.Request {
	customer := s.dice.customer(s.policy.Files, s.regular)
	sender := model.Request{Caller: customer.Caller, Email: customer.Email, Params: customer.Params}
	sender.Caller.Flags = nil
	s.senders = appendNew(s.senders, sender)
	return customer
}

func (s *schedule) changeCustomer() {
	s.letNamesSettle()
	s.customer = s.newCustomer()
}

// changeNamespace lets the same customer go on in any application.
func (s *schedule) changeNamespace() {
	s.letNamesSettle()
	s.customer.Namespace = s.namespace(s.policy.Files)
	s.customer.Limits = nil
}

// askAstray sends a request that reaches beyond its namespace.
func (s *schedule) askAstray() { s.decide(s.stray(s.policy, s.request(s.policy.Files, s.customer))) }

// askOutside takes from an operation, or from a key of /v1/check. It does the same in several namespaces.
func (s *schedule) askOutside() {
	const account = "carl" // no override or block concerns him
	namespaces := append(s.policy.Files.Namespaces(), "wiki")
	name, c := pick(s.dice, operations...), s.check()
	for range 1 + s.below(2*len(namespaces)) {
		c.Namespace = pick(s.dice, namespaces...)
		s.note("in %s: the operation %s, and the check %+v", fileName(c.Namespace), name, c)
		s.same("the operation", s.product.operate(c.Namespace, name, account), s.model.Operate(c.Namespace, name, account))
		s.same("the check", s.product.check(c), s.model.Check(c))
	}
}

func (s *schedule) setOverride() {
	s.letNamesSettle()
	s.advance(time.Millisecond) // so that this override is the latest
	o := s.override(s.policy, s.now, s.duration())
	if !o.Blocked && s.hasKind(model.Period) && s.oneIn(3) {
		s.note("override until the period ends %+v", o)
		s.same("the end of an override", fmt.Sprint(s.product.setOverrideUntilPeriodEnd(o)), fmt.Sprint(s.model.SetOverrideUntilPeriodEnd(o)))
		return
	}
	s.note("override %+v", o)
	s.same("the acceptance of an override", s.product.setOverride(o), s.model.SetOverride(o))
}

func (s *schedule) removeOverride() {
	s.letNamesSettle()
	subject, name := pick(s.dice, subjects...), pick(s.dice, "", "launch", "block")
	s.note("remove the override %q of %v", name, subject)
	s.product.removeOverride(subject, name)
	s.model.RemoveOverride(subject, name)
}

// block blocks the customer's credential, address or network for a while, or ends such a block.
func (s *schedule) block() {
	caller := s.customer.Caller
	lasts := min(s.duration(), pick(s.dice, 0, time.Second, time.Minute, 30*24*time.Hour))
	if s.oneIn(4) {
		s.note("block the network of %s for %s", caller.IP, lasts)
		s.product.blockNetwork(caller.IP, lasts)
		s.model.BlockNetwork(caller.IP, lasts)
		return
	}
	if s.oneIn(2) {
		caller.Application = ""
	}
	s.note("block %s for %s", toJSON(caller), lasts)
	s.product.blockCaller(caller, lasts)
	s.model.BlockCaller(caller, lasts)
}
