package properties

import (
	"fmt"
	"slices"
	"time"

	"weir/policy"
	"weir/tests/kit/model"
)

// ask sends a request, and sometimes repeats it, so that buckets are often full.
func (s *schedule) ask() {
	r := s.request(s.policy, s.customer)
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
			requests = append(requests, s.request(s.policy, pick(s.dice, customers...)))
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
	if r.Action != model.Take || r.Mode == "all" || s.policy.Mode == "all" {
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
		s.addCosts(s.policy, &r)
	default:
		return
	}
	s.decide(r)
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

// letNamesSettle waits before a change, because a node records only four changes of a name in a minute.
func (s *schedule) letNamesSettle() {
	if s.hasKind(model.Period) && !s.isHurried {
		s.advance(time.Minute)
	}
}

// newCustomer draws a customer, and notes its sender.
func (s *schedule) newCustomer() model.Request {
	customer := s.dice.customer(s.policy, s.regular)
	sender := model.Request{Caller: customer.Caller, Email: customer.Email, Params: customer.Params}
	sender.Caller.Flags = nil
	s.senders = appendNew(s.senders, sender)
	return customer
}

func (s *schedule) changeCustomer() {
	s.letNamesSettle()
	s.customer = s.newCustomer()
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

// editPolicy changes one thing, or goes back to an earlier policy.
func (s *schedule) editPolicy() {
	next := s.edit(s.policy)
	if len(s.history) > 0 && s.oneIn(4) {
		next = s.history[len(s.history)-1]
	}
	loaded := s.parse(next)
	if loaded == nil || s.model.MayRefill(next) {
		return
	}
	s.letNamesSettle()
	s.load(next, loaded)
}

func (s *schedule) load(next model.Policy, loaded *policy.Policy) {
	s.note("edit the policy:%s", changedLines(fileOf(s.policy), fileOf(next)))
	s.product.load(loaded)
	s.model.Load(next)
	s.history = append(s.history, s.policy)
	s.policy = next
	s.taken = nil // their buckets may be gone
}
