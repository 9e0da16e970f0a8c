package limiter

// Each period of a customer has a counter of its own, so all nodes must find the same one. If they did not, the
// customer would have its limit twice. Four mechanisms ensure that. Stored counts depend on each of them.
//
//  1. The end in the fingerprint. The asking node computes the end of the period from the bucket's calendar, and mixes
//     it into the check's fingerprint, see [leaky.Check.InPeriod]. The next period is simply another counter, and nothing is
//     ever reset. The holder learns only the time that is left. A plain period needs nothing else.
//
//  2. Aliases of zones. Two zone databases can disagree about that end by an hour. So a check in a zone also carries its
//     fingerprint without the end. A holder that lacks the counter tries the neighbouring ends, see [leaky.Zoned].
//
//  3. Edited calendars. A new zone or start in the policy would move the end, and so refill all customers. Instead the
//     running period keeps its former end as its label in the fingerprint, and only ends at another time. Nodes exchange
//     the history of these edits off the path of requests, see the packages engine and calendar.
//
//  4. Names with proposals. A billing day, or the zone of an override, belongs to one customer and can change at any time.
//     So the first request of a period fixes its label and end in a name, a record that every node has, see package
//     names. weir does so in reported buckets, and where an override sets the calendar. Two nodes can get a customer's
//     first requests at once, with different billing days. So a node that knows no name proposes one to the owner of the
//     counter's partition, and the first proposal wins. That costs at most one round trip for each customer, period and node.
//
// The name, if there is one, or else the edited calendar gives the label. The label gives the fingerprint, and the holder
// tries its aliases.

import (
	"context"
	"slices"

	"weir/internal/fair"
	"weir/limiter/engine"
	"weir/policy"
)

// The node that receives a request chooses the period by its own clock. If the clocks of two nodes differ by a second,
// the old and the new period are both open for that second, each with its own limit. A node whose clock is set into
// another period counts in that period, from 0 if its count has expired, which takes at least a minute after the
// period's end.
//
// Without report or an override, a customer whose billing day changes begins at 0, unless both days end the month
// together, as 30 and 31 in February.
//
// In a network split, nodes cannot agree on a customer's period. If the two sides then get different billing days for
// the customer, the day that was chosen first wins when they reunite, and what the other side has counted is forgotten.

// resolvePeriods directs each check that has a period to the counter of the period in which it counts. It returns the items that it has
// resolved. These are all items, unless one gives units back to a count for which an earlier item has proposed a period. The result
// then ends before that item.
func (l *Limiter) resolvePeriods(ctx context.Context, p *engine.InForce, items []*Item) []*Item {
	var undecided []periodOf
	for i, item := range items {
		fair.Yield(i)
		// A customer without a name continues its fullest period, and a refund can make another period the fullest.
		if item.plan.Action.GivesBack() && slices.ContainsFunc(undecided, item.hasCountOf) {
			items = items[:i]
			break
		}
		p.BindPeriods(&item.plan, item.Request)
		if item.plan.Proposes {
			undecided = item.appendProposed(undecided)
		}
	}
	if len(undecided) > 0 {
		l.agreeOnPeriods(ctx, p, undecided)
	}
	return items
}

// periodOf is one period of one request, for which this node has proposed an end that the partition's owner has yet to confirm.
type periodOf struct {
	item *Item
	step *policy.PeriodStep // step is the period in the plan of item. It has the proposal, and is bound to the owner's choice.
}

// hasCountOf reports whether the request counts under the same key as another request's period.
func (i *Item) hasCountOf(other periodOf) bool {
	for n := range i.plan.Periods {
		if i.plan.Periods[n].Key == other.step.Key {
			return true
		}
	}
	return false
}

func (i *Item) appendProposed(dst []periodOf) []periodOf {
	for n := range i.plan.Periods {
		if s := &i.plan.Periods[n]; s.Proposed {
			dst = append(dst, periodOf{i, s})
		}
	}
	return dst
}

// agreeOnPeriods replaces each proposed period by the choice of its partition's owner.
func (l *Limiter) agreeOnPeriods(ctx context.Context, p *engine.InForce, periods []periodOf) {
	list := make([]engine.Proposal, len(periods))
	for i, of := range periods {
		list[i] = engine.Proposal{Name: of.step.Name, Counts: of.item.counts()}
	}
	l.engine.Propose(ctx, p, list)
	for i, of := range periods {
		p.BindToName(&of.item.plan, of.item.Request, of.step, list[i].Name)
	}
}

// endPeriods cuts the waits in the request's outcomes to the true ends of their periods. The check of a reported counter has a
// later end, so that its holder keeps the count for the usage list.
func (i *Item) endPeriods() {
	for n := range i.plan.Periods {
		s := &i.plan.Periods[n]
		if s.Name == "" {
			continue
		}
		left := i.plan.Conclude(s)
		o := &i.txn.Outcomes[s.At]
		// A penalty may outlast the period. So the holder has already cut the count's own waits, by Penalty.PeriodLeft.
		if i.plan.Checks[s.At].Penalty != nil && o.Computed() {
			continue
		}
		o.ResetAfter = min(o.ResetAfter, left)
		o.RetryAfter = min(o.RetryAfter, left)
	}
}
