package properties

import (
	"slices"
	"testing"

	"pgregory.net/rapid"

	"weir/tests/kit/effort"
	"weir/tests/kit/model"
)

func TestRefundsAcrossEditsAnswerLikeTheModel(t *testing.T) {
	effort.Long(t)
	view := viewOf(1)
	refunds := 0
	check(t, func(t *rapid.T, draw layout, seed uint64, steps []uint64) {
		s := startSchedule(t, view, draw, newDice(seed, seed))
		s.refundWherePossible()
		for _, step := range steps[:len(steps)/8] {
			s.dice = newDice(seed, step)
			refunds += s.refundAcrossEdit()
		}
		s.compareUsage()
	})
	if refunds == 0 {
		t.Error("no schedule has refunded anything")
	}
}

func (s *schedule) refundWherePossible() {
	written := make(model.Folder)
	for namespace, p := range s.written {
		p.Mode = "all"
		p.Buckets = slices.Clone(p.Buckets)
		for i, b := range p.Buckets {
			if b.Kind != model.Hold && b.Wait == 0 && b.Name != model.Global {
				p.Buckets[i].RefundOn = []string{"401", "5xx"}
			}
		}
		written[namespace] = p
	}
	if next := s.parse(written); next != nil {
		s.load(next)
	}
}

// refundAcrossEdit refunds a take after an edit of the policy or an override, and returns the number of its buckets.
func (s *schedule) refundAcrossEdit() int {
	pick(s.dice, s.ask, s.pause, s.changeCustomer, s.removeOverride)()
	s.letNamesSettle()
	s.taken = nil
	s.ask()
	if len(s.taken) == 0 || s.taken[0].decision.Refundable == nil {
		return 0
	}
	take := s.taken[0]
	s.isHurried = true
	pick(s.dice, s.editPolicy, s.editPolicy, s.setOverride)()
	s.isHurried = false
	if s.oneIn(2) {
		s.ask()
	}
	r := take.request
	r.Action = model.Refund
	r.ReservedAt = take.decision.ReservedAt
	for _, b := range take.decision.Refundable {
		r.Undo = append(r.Undo, b.Bucket)
		r.Receipts = append(r.Receipts, b.Receipt)
	}
	s.decide(r)
	s.letNamesSettle()
	return len(r.Undo)
}
