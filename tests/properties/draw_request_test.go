package properties

import (
	"slices"
	"time"

	"weir/internal/testkit/model"
)

var (
	callers = []model.Caller{{Account: "ann", IP: "192.0.2.1"}, {Account: "bob", IP: "192.0.2.1"}, {IP: "192.0.2.2"}}
	orgs    = []string{"acme", "acme", "acme", "beta", ""}

	subjects = []model.Subject{{Param: "org", Value: "acme"}, {Value: "ann"}}

	// Releases and renewals repeat an earlier take, see [schedule.settle].
	actions = []model.Action{
		model.Take, model.Take, model.Take, model.Take, model.Take, model.Take, model.Take, model.Take, model.Take,
		model.Take, model.Peek, model.Peek, model.Charge, model.Charge, model.Refund, model.Refund, model.Reset,
	}

	// Schedules begin on an ordinary day, before the end of a month, and before clocks change in Europe. The last
	// lies between two microseconds, as a real clock mostly does.
	starts = []time.Time{
		time.Date(2026, time.January, 20, 9, 30, 0, 0, time.UTC),
		time.Date(2026, time.January, 31, 23, 57, 0, 250e6, time.UTC),
		time.Date(2026, time.March, 28, 22, 10, 7, 1_000_300, time.UTC),
	}
)

// customer draws the fields that stay the same over several requests: who calls, and with which plan.
func (d dice) customer(p model.Policy) model.Request {
	r := model.Request{Caller: callers[0], Params: map[string]string{"org": "acme"}}
	if d.oneIn(3) {
		r.Caller = pick(d, callers...)
		r.Params["org"] = pick(d, orgs...)
	}
	r.Caller.Flags = pick(d, nil, nil, nil, []string{"PRO"}, []string{"PRO"}, []string{"TEAM"}, flags, []string{})
	if d.oneIn(5) {
		r.Limits = map[string]int64{pick(d, p.Buckets...).Name: d.limit()}
	}
	if d.oneIn(4) {
		r.BillingDay = pick(d, days...)
	}
	return r
}

// request draws the other fields.
func (d dice) request(p model.Policy, customer model.Request) model.Request {
	r := customer
	r.Action = pick(d, actions...)
	if d.oneIn(4) {
		r.Buckets = d.someBuckets(p)
	} else {
		r.Route = pick(d, p.Routes...).Name
	}
	d.addCosts(p, &r)
	if d.oneIn(6) {
		r.Mode = "all"
	}
	r.CanWait = !d.oneIn(3) && slices.ContainsFunc(p.Buckets, func(b model.Bucket) bool { return b.Wait > 0 })
	r.Known = d.oneIn(12)
	return r
}

func (d dice) addCosts(p model.Policy, r *model.Request) {
	cost := func() int64 { return pick[int64](d, 1, 2, 2, 3, 3, 0, 5, 9, 1000) }
	r.Cost = nil
	r.Costs = nil
	if d.oneIn(2) {
		r.Cost = new(cost())
	}
	countsTokens := slices.ContainsFunc(p.Buckets, func(b model.Bucket) bool { return b.Counts == "costs.tokens" })
	if countsTokens && d.oneIn(2) {
		r.Costs = map[string]int64{"tokens": cost()}
	}
}

// override draws one that mostly fits the policy. Its subject and name allow four at a time, beside a block.
func (d dice) override(p model.Policy, now time.Time, lasts time.Duration) model.Override {
	b := pick(d, p.Buckets...)
	o := model.Override{Subject: pick(d, subjects...), Name: pick(d, "", "launch")}
	if !b.CountsBy(o.Subject) {
		o.Subject = subjects[1-slices.Index(subjects, o.Subject)]
	}
	if d.oneIn(10) {
		return model.Override{Subject: subjects[0], Name: "block", Blocked: true, Until: now.Add(lasts)}
	}
	if d.oneIn(3) {
		o.Until = now.Add(lasts)
	}
	changes := []func(){
		func() { o.Extra = map[string]int64{b.Name: pick[int64](d, 1, 2)} },
		func() { o.Limits = map[string]int64{b.Name: pick(d, d.limit(), d.limit(), 0)} },
		func() { o.Flags = pick(d, []string{"PRO"}, []string{"TEAM"}, []string{}) },
	}
	if b.HasZone() {
		changes = append(changes, func() { o.Zone = pick(d, zones...) }, func() { o.BillingDay = pick(d, days...) })
	}
	for range 1 + d.below(2) {
		pick(d, changes...)()
	}
	return o
}
