package properties

import (
	"maps"
	"slices"
	"time"

	"weir/tests/kit/model"
)

var (
	callers = []model.Caller{
		{Account: "ann", Application: "ci", IP: "192.0.2.1"},
		{Account: "bob", IP: "192.0.2.1"},
		{IP: "192.0.2.2"},
	}
	addresses = []string{
		"192.0.2.1", "192.0.2.2", "::ffff:192.0.2.2", "64:ff9b::192.0.2.1", "198.51.100.1", "2001:db8::1", "2001:db8::2", "2001:db8:0:1::1",
	}
	emails = []string{"ann@example.com", " Ann@Example.COM", "bob@example.com", "ann", ""}
	orgs   = []string{"acme", "acme", "acme", "beta", ""}

	subjects = []model.Subject{{Param: "org", Value: "acme"}, {Value: "ann"}}

	// Releases and renewals repeat an earlier take, see [schedule.settle].
	actions = []model.Action{
		model.Take, model.Take, model.Take, model.Take, model.Take, model.Take, model.Take, model.Take, model.Take,
		model.Take, model.Peek, model.Peek, model.Charge, model.Charge, model.Refund, model.Refund, model.Reset,
	}

	// Schedules begin on an ordinary day, before the ends of long and short months, and before clocks change in Europe.
	// The third lies between two microseconds, as a real clock mostly does.
	starts = []time.Time{
		time.Date(2026, time.January, 20, 9, 30, 0, 0, time.UTC),
		time.Date(2026, time.January, 31, 23, 57, 0, 250e6, time.UTC),
		time.Date(2026, time.March, 28, 22, 10, 7, 1_000_300, time.UTC),
		time.Date(2027, time.February, 27, 23, 50, 0, 0, time.UTC),
		time.Date(2028, time.February, 28, 12, 0, 0, 0, time.UTC),
		time.Date(2026, time.October, 24, 22, 30, 0, 0, time.UTC),
	}
)

// regular draws who sends most requests of a schedule.
func (d dice) regular() model.Request {
	r := model.Request{Caller: callers[0], Email: emails[0], Params: map[string]string{"org": "acme", "model": "large"}}
	switch d.below(6) {
	case 0:
		r.Caller = model.Caller{IP: pick(d, addresses...)}
	case 1:
		r.Caller.Credential = pick(d, model.Credentials...)
	}
	return r
}

// neighbour returns a sender that differs from another in a few fields, so that they share some counts.
func (d dice) neighbour(r model.Request) model.Request {
	r.Params = maps.Clone(r.Params)
	for range 1 + d.below(3) {
		pick(d,
			func() { r.Caller = pick(d, callers...) },
			func() { r.Caller = pick(d, callers...) },
			func() { r.Caller.IP = pick(d, addresses...) },
			func() { r.Caller.Credential = pick(d, "bearer", pick(d, model.Credentials...)) },
			func() { r.Caller.Application = pick(d, "ci", "app", "") },
			func() { r.Email = pick(d, emails...) },
			func() { r.Params["org"] = pick(d, orgs...) },
			func() { r.Params["model"] = "small" },
		)()
	}
	return r
}

// customer draws the fields that stay the same over several requests: who calls which application, and with which plan.
func (d dice) customer(f model.Folder, regular model.Request) model.Request {
	r := regular
	if d.oneIn(3) {
		r = d.neighbour(regular)
	}
	r.Namespace = d.namespace(f)
	r.Caller.Flags = pick(d, nil, nil, nil, []string{"PRO"}, []string{"PRO"}, []string{"TEAM"}, flags, []string{})
	if d.oneIn(5) {
		r.Limits = map[string]int64{pick(d, f.In(r.Namespace).Buckets...).Name: d.limit()}
	}
	if d.oneIn(4) {
		r.BillingDay = pick(d, days...)
	}
	return r
}

// request draws the other fields.
func (d dice) request(f model.Folder, customer model.Request) model.Request {
	r := customer
	p := f.In(r.Namespace)
	r.Action = pick(d, actions...)
	switch {
	case p.Routes == nil && d.oneIn(6): // an application has forgotten its prefix
		r.Route = "GET /y"
	case p.Routes == nil || d.oneIn(4):
		r.Buckets = d.someBuckets(p)
	default:
		r.Route = pick(d, p.Routes...).Name
	}
	d.addCosts(p, &r)
	if d.oneIn(6) {
		r.Mode = "all"
	}
	r.CanWait = !d.oneIn(3) && slices.ContainsFunc(p.Buckets, func(b model.Bucket) bool { return b.Wait > 0 })
	r.Known = d.oneIn(12)
	r.Preflight = d.oneIn(6)
	return r
}

func (d dice) addCosts(p model.Policy, r *model.Request) {
	cost := func() int64 { return pick(d, 1, d.scale, d.scale) * pick[int64](d, 1, 2, 2, 3, 3, 0, 5, 9, 1000) }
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
func (d dice) override(p *model.Joined, now time.Time, lasts time.Duration) model.Override {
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
		func() { o.Extra = map[string]int64{b.Name: d.scale * pick[int64](d, 1, 2)} },
		func() { o.Limits = map[string]int64{b.Name: pick(d, d.limit(), d.limit(), 0)} },
		func() { o.Flags = pick(d, []string{"PRO"}, []string{"TEAM"}, []string{}) },
	}
	if b.HasZone() {
		changes = append(changes, func() { o.Zone = pick(d, zones...) }, func() { o.BillingDay = pick(d, days...) })
	}
	for range 1 + d.below(2) {
		pick(d, changes...)()
	}
	if len(p.Files) > 1 && d.oneIn(2) { // plans matter more in a folder, because its files may skip them
		o.Flags = pick(d, flags[:1], flags[1:], flags[:1], flags[1:], flags)
	}
	return o
}
