package policy

import (
	"slices"
	"time"
)

// A plan with a window or a burst of its own has a key of its own. An edit of the plan or of its bucket can change
// that key, so the policy remembers the former ones, as it does a bucket's former window.
//
// When a customer changes to a plan with another window, its count is converted at its next request:
//
//   - If another bucket of the route refuses the customer's next request first, weir may convert the count only at a
//     later request.
//   - If the plans of a bucket have three or more different windows, each request takes one more round trip, to look
//     for a count under the other windows.
//   - A peek that names a new plan converts the count, as a real request would.
//   - An operator's commands and the status page convert nothing. A peek, charge or refund converts nothing either,
//     unless it has a plan from caller.flags or from an override. Calls that convert nothing take one more round trip
//     to find the count, and show the waits of the plan under which it was made.

// maxFormerPlans bounds the former windows that a bucket remembers, because each window costs every request a peek.
const maxFormerPlans = 4

// plansID returns the ID under which a [windowHistory] has the windows of a bucket's plans.
func plansID(b *Bucket) uint64 { return ruleID("plans", b.Name) }

// bucketsThatCarry returns the buckets whose counts carry over to a new window.
func (p *Policy) bucketsThatCarry() (buckets []*Bucket) {
	for _, b := range slices.Concat(p.Buckets, p.Globals()) {
		if b.kind().Carries {
			buckets = append(buckets, b)
		}
	}
	return buckets
}

// planWindows returns the windows of the bucket's plans, except for the bucket's own window. The former windows of its plans
// follow, unless they have drained. age is how long the policy has been in force.
func (p *Policy) planWindows(b *Bucket, age time.Duration) (windows []time.Duration) {
	if b.windows != nil {
		windows = slices.Clone(b.windows[1:])
	}
	for _, former := range p.formerPlans[b.Name] {
		if !hasDrained(former, age) {
			windows = append(windows, former)
		}
	}
	return windows
}

// HasOtherWindows reports whether a customer's count may be stored under the window of another plan, or of an earlier policy.
func (p *Policy) HasOtherWindows(b *Bucket) bool {
	return p.formerWindows[b.Name] != 0 || len(p.planWindows(b, 0)) > 0
}

// rememberPlans sets formerPlans to the plans' windows in the history that the policy no longer uses. p.formerWindows must be set
// first.
func (p *Policy) rememberPlans(history windowHistory) {
	p.formerPlans = nil
	for _, b := range p.bucketsThatCarry() {
		known := append([]time.Duration{0, b.Window(), p.formerWindows[b.Name]}, b.windows...)
		gone := slices.DeleteFunc(slices.Clone(history[plansID(b)]), func(w time.Duration) bool { return slices.Contains(known, w) })
		if len(gone) == 0 {
			continue
		}
		if p.formerPlans == nil {
			p.formerPlans = make(map[string][]time.Duration)
		}
		p.formerPlans[b.Name] = gone[:min(len(gone), maxFormerPlans)]
	}
}

// appendPlanEntries appends an entry in the format of [Policy.EncodeWindows] for each bucket that has planWindows.
func (p *Policy) appendPlanEntries(dst []byte, age time.Duration) []byte {
	for _, b := range p.bucketsThatCarry() {
		if windows := p.planWindows(b, age); len(windows) > 0 {
			dst = namedRule{id: plansID(b), rule: b.Rule}.appendEntry(dst, windows[:min(len(windows), maxEntryWindows)]...)
		}
	}
	return dst
}
