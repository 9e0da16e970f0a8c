package properties

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"weir/limiter/customers/preview"
	"weir/tests/kit/model"
)

// After an edit whose preview is harmless, no request that would have passed is refused or invalid.
func TestHarmlessEditRefusesNobody(t *testing.T) {
	checkSchedules(t, func(s *schedule) {
		if s.oneIn(4) {
			s.previewEdit()
		} else {
			s.step()
		}
	})
}

// The preview of an override names the buckets that lock its customer out or free it, or says that it cannot know.
func TestPreviewOfAnOverrideIsThatOfTheNextRequest(t *testing.T) {
	checkSchedules(t, func(s *schedule) {
		if s.oneIn(6) {
			s.previewOverride()
		} else {
			s.step()
		}
	})
}

// previewOverride sets an override, and compares its preview with the next requests before and after it.
func (s *schedule) previewOverride() {
	s.letNamesSettle()
	s.advance(time.Millisecond) // so that this override is the latest
	o := s.override(s.policy, s.now, s.duration())
	s.settleShares(o.Subject)
	probes := s.probesOf(o.Subject)
	before := s.peekAtEach(probes)

	effect := s.product.previewOverride(o)
	s.note("override %+v, with the preview %s", o, toJSON(effect))
	isAccepted := s.model.SetOverride(o)
	s.same("the acceptance of a preview", effect != nil, isAccepted)
	s.same("the acceptance of an override", s.product.setOverride(o), isAccepted)
	if !isAccepted {
		return
	}
	after := s.peekAtEach(probes)
	for _, b := range s.policy.Buckets {
		var seen change
		for i, p := range probes {
			isHidden := isOfApplication(p.request.Caller) && s.hasHiddenCounts(&b, o.Subject)
			isSlowed := isHidden && onlySlows(&b, before[i], after[i])
			if p.bucket == b.Name && !isSlowed {
				seen.add(before[i], after[i])
			}
		}
		if s.isPlain && !s.hadOtherStart(&b) {
			s.compareEffect(effect, &b, o.Subject, seen)
		}
	}
}

// onlySlows reports whether a lower limit of a window begins to refuse a probe, but for a minute at most.
func onlySlows(b *model.Bucket, before, after model.Result) bool {
	beginsToRefuse := refuses(after) && !refuses(before)
	return beginsToRefuse && b.Kind == model.Window && after.Limit > 0 && after.RetryAfter <= time.Minute
}

// settleShares peeks at a customer's counts before a preview, which may do so too, and then moves shares to edited windows.
func (s *schedule) settleShares(subject model.Subject) {
	s.examine(subject.Request())
	s.model.Preview(subject)
}

// change is what an override has done to the probes of a bucket.
type change struct {
	locksOut, frees bool
	refusesStill    bool
	wasBanned       bool
	wasSpent        bool
	isUnasked       bool // a probe has not reached the bucket
}

func (c *change) add(before, after model.Result) {
	switch {
	case before.Bucket == "" && after.Bucket == "":
		c.isUnasked = true
	case refuses(after) && !refuses(before):
		c.locksOut = true
	case refuses(before) && !refuses(after):
		c.frees = true
	case refuses(after):
		c.refusesStill = true
	}
	if before.Bucket != "" && before.Limit == 0 {
		c.wasBanned = true
	}
	c.wasSpent = c.wasSpent || before.Remaining == 0
}

// compareEffect compares what a preview says of a bucket with what has happened there.
func (s *schedule) compareEffect(e *preview.Effect, b *model.Bucket, subject model.Subject, seen change) {
	var said preview.Bucket
	if i := slices.IndexFunc(e.Buckets, func(each preview.Bucket) bool { return each.Name == b.Name }); i >= 0 {
		said = e.Buckets[i]
	}
	r := subject.Request()
	hidesShare := seen.wasBanned && b.Kind == model.Window && callsUnknown(e, b.Name)
	seesAll := hasKey(&r, b) && !hidesShare && !s.hasHiddenCounts(b, subject)
	if seen.refusesStill { // so the customer is refused, whatever becomes of its unused counts
		if seesAll {
			s.same("that the preview calls the customer refused", e.Customer.Refused, true)
		}
		return
	}
	if seen.locksOut {
		s.same("that the preview warns of "+b.Name, said.LockedOut > 0 || warnsOf(e, b.Name), true)
	}
	listsUnprobed := b.Report && s.hasUnfilledCount(b)
	if !seesAll || seen.isUnasked || listsUnprobed {
		return
	}
	if guessesPlan := seen.wasSpent && b.Plans != nil && !b.Report; guessesPlan && said.LockedOut > 0 {
		return // the count suggests that requests bring a flag, and the preview calls its answer assumed
	}
	s.same("that "+b.Name+" locks out", said.LockedOut > 0, seen.locksOut)
	s.same("that "+b.Name+" frees", said.Freed > 0, seen.frees)
}

// warnsOf reports whether a preview says that a bucket refuses the customer after the change, or that it cannot know.
func warnsOf(e *preview.Effect, bucket string) bool {
	isRefused := slices.ContainsFunc(e.Changes, func(c preview.Change) bool { return c.Bucket == bucket && c.After.Refuses })
	isUnchecked := slices.ContainsFunc(e.Unchecked, func(text string) bool { return strings.HasPrefix(text, bucket+":") })
	return isRefused || isUnchecked || e.Customer.Unknown
}

// callsUnknown reports whether a preview says that it does not know a count in the bucket.
func callsUnknown(e *preview.Effect, bucket string) bool {
	return slices.ContainsFunc(e.Changes, func(c preview.Change) bool { return c.Bucket == bucket && c.Unknown })
}

// hasHiddenCounts reports whether an account has used a bearer token of an application. weir finds such counts only with report.
func (s *schedule) hasHiddenCounts(b *model.Bucket, subject model.Subject) bool {
	isHidden := func(r model.Request) bool { return r.Caller.Account == subject.Value && isOfApplication(r.Caller) }
	return !b.Report && slices.Contains(b.Key, "caller") && slices.ContainsFunc(s.senders, isHidden)
}

// probe is a peek at one unit of a bucket.
type probe struct {
	bucket  string
	request model.Request
}

// probesOf returns a probe for each sender with the subject, in each bucket that counts by it.
func (s *schedule) probesOf(subject model.Subject) (probes []probe) {
	for _, b := range s.policy.Buckets {
		if !b.CountsBy(subject) {
			continue
		}
		r := subject.Request()
		requests := s.senders
		if hasKey(&r, &b) {
			requests = s.withEachCredential(r, &b)
		}
		for _, r := range requests {
			if r.Caller.Account == subject.Value || r.Params[subject.Param] == subject.Value {
				probes = append(probes, probe{b.Name, r})
			}
		}
	}
	return probes
}

func (s *schedule) peekAtEach(probes []probe) (results []model.Result) {
	for _, p := range probes {
		result, _ := s.peekAt(p.request, p.bucket)
		results = append(results, result)
	}
	return results
}

// previewEdit makes an edit if its preview is harmless, and compares the next requests before and after it.
func (s *schedule) previewEdit() {
	namespace := s.anyNamespace(s.policy.Files)
	next := s.parse(s.written.With(namespace, s.editRoutesOrBuckets(s.policy.Files[namespace])))
	if next == nil || s.model.MayRefill(next.inForce) {
		return
	}
	s.letNamesSettle()
	for _, subject := range subjects {
		s.settleShares(subject)
	}
	passing := slices.DeleteFunc(s.nextRequests(), func(r model.Request) bool { return !s.passes(r) })
	effect := s.product.next().CustomerService().Previewer.OfPolicy(s.t.Context(), next.loaded)
	if !effect.IsHarmless() {
		return
	}
	s.load(next)
	for _, r := range passing {
		s.same("that the request still passes", s.passes(r) || warnsOfLack(effect, s.last.Invalid), true)
	}
}

// warnsOfLack reports whether a preview warns of requests that name a route, and leave out a param of its path.
func warnsOfLack(e *preview.Effect, field string) bool {
	return field != "" && slices.ContainsFunc(e.Warnings, func(text string) bool { return strings.Contains(text, "must send "+field) })
}

// nextRequests returns a peek for each route and sender. Those of reported buckets have the plan of their last take.
func (s *schedule) nextRequests() (requests []model.Request) {
	for _, route := range s.policy.Routes {
		for _, r := range s.senders {
			r.Action = model.Peek
			r.Namespace = route.Namespace
			r.Route = route.Name
			requests = append(requests, r)
		}
	}
	return requests
}

// passes peeks with the product and with the model, in which a peek can also move a share.
func (s *schedule) passes(r model.Request) bool {
	if !slices.ContainsFunc(s.policy.Files[r.Namespace].Routes, func(route model.Route) bool { return route.Name == r.Route }) {
		return false // the model knows no error for that
	}
	s.decide(r)
	return s.last.Reason == "" && s.last.Invalid == ""
}

// editRoutesOrBuckets returns a file with one change. It lets no file grow much beyond six buckets.
func (d dice) editRoutesOrBuckets(p model.Policy) model.Policy {
	if p.Routes == nil {
		return d.edit(p)
	}
	next := d.editRoutes(p)
	if d.oneIn(2) || len(p.Buckets) > 6 {
		return d.edit(p)
	}
	return next
}

// editRoutes returns the policy with another cost, list or name of a route, or with a new bucket on one.
func (d dice) editRoutes(p model.Policy) model.Policy {
	p.Routes = slices.Clone(p.Routes)
	route := &p.Routes[d.below(len(p.Routes))]
	addBucket := func() {
		b := d.bucket(d.name(fmt.Sprint("new", len(p.Buckets))), d.kind())
		b.Shadow = !d.oneIn(4)
		p.Buckets = slices.Insert(slices.Clone(p.Buckets), 1, b)
		route.Buckets = append(slices.Clone(route.Buckets), b.Name)
	}
	pick(d,
		func() { route.Costs = map[string]int64{route.Buckets[0]: d.routeCost()} },
		func() { route.Buckets, route.Costs = d.someBuckets(p), nil },
		func() { route.Name += "s" },
		addBucket,
		addBucket,
	)()
	return p
}
