package properties

import (
	"flag"
	"fmt"
	"math/bits"
	"slices"
	"strings"
	"testing"
	"time"

	"go.uber.org/goleak"
	"pgregory.net/rapid"

	"weir/internal/testkit/model"
	"weir/policy"
	"weir/policy/file"
	"weir/ring"
)

var clusterEvery = flag.Int("cluster-every", 20, "run one in so many schedules on three nodes, which takes five times as long")

func TestMain(m *testing.M) {
	for name, value := range map[string]string{"seed": "1", "checks": "120", "steps": "100", "nofailfile": "true"} {
		flag.Set("rapid."+name, value) // the command line can override it
	}
	goleak.VerifyTestMain(m)
}

func TestLimiterAnswersLikeTheModel(t *testing.T) {
	alone, three := viewOf(1), viewOf(3)
	rapid.Check(t, func(t *rapid.T) {
		seed, steps := drawSeeds(t)
		d, view := newDice(seed, seed), alone
		if d.oneIn(*clusterEvery) {
			view = three
		}
		rapid.SyncTest(t, func(t *rapid.T) {
			s := startSchedule(t, view, d)
			for _, step := range steps {
				s.dice = newDice(seed, step)
				s.step()
			}
			s.compareUsage()
		})
	})
}

// drawSeeds returns the seed of a schedule's policy, and one for each step. Rapid favours small numbers, so it takes
// two of them to get many different policies.
func drawSeeds(t *rapid.T) (seed uint64, steps []uint64) {
	seed = rapid.Uint64().Draw(t, "low") ^ bits.Reverse64(rapid.Uint64().Draw(t, "high"))
	t.Repeat(map[string]func(*rapid.T){
		"step": func(t *rapid.T) { steps = append(steps, rapid.Uint64().Draw(t, "seed")) },
	})
	return seed, steps
}

// schedule does each step with the model and with the product.
type schedule struct {
	dice
	t       *rapid.T
	model   *model.Weir
	product *product
	log     []string

	now      time.Time
	policy   model.Policy
	history  []model.Policy
	customer model.Request  // who sends the next requests
	last     model.Decision // its waits suggest pauses
	taken    []receipt

	holds map[string]string // the product's by the model's
}

// receipt is an allowed take that can be settled or released.
type receipt struct {
	request  model.Request
	decision model.Decision
}

func startSchedule(t *rapid.T, view *ring.View, d dice) *schedule {
	s := &schedule{t: t, dice: d, holds: make(map[string]string)}
	var loaded *policy.Policy
	for loaded == nil {
		s.policy = d.policy()
		loaded = s.parse(s.policy)
	}
	s.now = pick(d, starts...)
	s.note("at %s, start %d nodes with\n%s", s.now.Format(time.RFC3339Nano), len(view.Members()), fileOf(s.policy))
	s.model = model.New(s.policy, s.now)
	s.product = startProduct(t, view, loaded, s.now)
	s.customer = d.customer(s.policy)
	return s
}

func (s *schedule) step() {
	steps := slices.Concat(
		slices.Repeat([]func(){s.ask}, 14),
		slices.Repeat([]func(){s.pause}, 6),
		slices.Repeat([]func(){s.askList, s.settle, s.changeCustomer, s.setOverride, s.editPolicy}, 2),
		[]func(){s.removeOverride, s.compareUsage},
	)
	pick(s.dice, steps...)()
}

func (s *schedule) note(format string, args ...any) {
	s.log = append(s.log, fmt.Sprintf(format, args...))
}

// same fails with the schedule so far, unless the product's value looks like the model's.
func (s *schedule) same(what string, got, want any) {
	if s.model.Unsure() {
		s.t.Skip("the manual allows several answers")
	}
	if g, w := fmt.Sprintf("%+v", got), fmt.Sprintf("%+v", want); g != w {
		s.t.Fatalf("%s differs\n\n%s\n\nlimiter: %s\nmodel:   %s", what, strings.Join(s.log, "\n"), g, w)
	}
}

// parse returns nil if weir refuses the policy. The model must agree, and the error must name a remedy.
func (s *schedule) parse(p model.Policy) *policy.Policy {
	loaded, _, err := file.Parse("policy.yaml", []byte(fileOf(p)))
	if want := p.Check(); (err == nil) != (want == nil) {
		s.t.Fatalf("%s\nlimiter: %v\nmodel:   %v", fileOf(p), err, want)
	}
	if err != nil && !namesRemedy(err) {
		s.t.Fatalf("%s\nthe error names no remedy: %v", fileOf(p), err)
	}
	if err != nil || slices.ContainsFunc(p.Buckets, overstatesBlocks) {
		return nil
	}
	return loaded
}

// overstatesBlocks reports whether the limiter still adds a line to the wait of a block in that bucket.
func overstatesBlocks(b model.Bucket) bool { return b.Kind == model.Window && b.BlockFor != nil }

func (s *schedule) ask() { s.decide(s.request(s.policy, s.customer)) }

// askList sends a list, which is answered as if its requests had come one after another.
func (s *schedule) askList() {
	customer := s.customer
	if customer.Caller.Flags == nil && s.has(isReported) { // weir remembers a plan only after the list
		customer.Caller.Flags = []string{}
	}
	var requests []model.Request
	for range 2 + s.below(4) {
		if len(requests) > 0 && s.oneIn(2) {
			requests = append(requests, requests[len(requests)-1])
		} else {
			requests = append(requests, s.request(s.policy, customer))
		}
	}
	if !s.has(func(b model.Bucket) bool { return racesInList(b, s.overlap(requests)) }) {
		s.decide(requests...)
	}
}

// racesInList reports whether the answers of a bucket to a list may differ from those to single requests.
func racesInList(b model.Bucket, overlap bool) bool {
	switch {
	case b.Kind == model.Hold:
		return true
	case b.Kind == model.Period && b.Shadow && b.BlockFor != nil: // what a block would refuse counts after the list
		return true
	}
	dependsOnOrder := b.Notify != nil || b.BlockFor != nil
	return overlap && dependsOnOrder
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
	switch {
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

// decide compares the answers to a list of requests, and their notices.
func (s *schedule) decide(requests ...model.Request) {
	sent := slices.Clone(requests)
	for i, r := range requests {
		sent[i].Hold = s.holds[r.Hold]
	}
	got := s.product.decide(sent)
	var refused []model.Request
	for i, r := range requests {
		s.note("%d/%d %s", i+1, len(requests), toJSON(r))
		want := s.model.Decide(r)
		if want.Hold != "" && got[i].Hold != "" {
			s.holds[want.Hold] = got[i].Hold
			got[i].Hold = want.Hold
		}
		if s.overlap(requests) {
			s.same("the verdict", got[i].Reason == "", want.Reason == "")
		} else {
			s.same("the decision", specified(r, got[i]), specified(r, want))
		}
		s.last = want
		if want.Hold != "" || !want.ReservedAt.IsZero() {
			s.taken = append(s.taken, receipt{r, want})
		}
		if r.Action == model.Take && want.Reason != "" {
			r.Action = model.Peek
			refused = append(refused, r)
		}
	}
	s.compareNotices()
	// A share moves to another window with the next request. The manual leaves open whether that includes the
	// buckets behind a refusal, so a peek settles it.
	for _, r := range refused {
		s.decide(r)
	}
}

// overlap reports whether a node works on the requests of a list at the same time. In mode all it admits the same
// ones, but their results may show the counts at another moment.
func (s *schedule) overlap(requests []model.Request) bool {
	takesAll := func(r model.Request) bool { return s.policy.ModeAll || r.Mode == "all" || r.CanWait }
	return len(requests) > 1 && len(s.policy.Buckets) > 1 && slices.ContainsFunc(requests, takesAll)
}

// specified clears the waits that the manual leaves open: those of a reservation's period, which may have ended, and
// those of a ban, except that of its refusal.
func specified(request model.Request, d model.Decision) model.Decision {
	d.Results = slices.Clone(d.Results)
	for i := range d.Results {
		r := &d.Results[i]
		if r.Limit > 0 && request.ReservedAt.IsZero() {
			continue
		}
		r.ResetAfter = 0
		if r.Allowed {
			r.RetryAfter = 0
		}
	}
	return d
}

func (s *schedule) compareNotices() {
	s.same("a notice", s.product.takeNotices(), s.model.Notices())
}

func (s *schedule) compareUsage() {
	if !s.has(isReported) {
		return
	}
	s.note("list the usage")
	s.same("the usage", sorted(s.product.usage(false)), sorted(s.model.Usage()))
	s.same("the previous usage", sorted(s.product.usage(true)), sorted(s.model.PreviousUsage()))
}

func sorted(rows []model.Usage) []model.Usage {
	slices.SortFunc(rows, func(a, b model.Usage) int {
		return strings.Compare(fmt.Sprint(a.Bucket, a.Key), fmt.Sprint(b.Bucket, b.Key))
	})
	return rows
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
	if s.hasKind(model.Period) {
		s.advance(time.Minute)
	}
}

func (s *schedule) changeCustomer() {
	s.letNamesSettle()
	s.customer = s.dice.customer(s.policy)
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
	s.note("edit the policy:%s", changedLines(fileOf(s.policy), fileOf(next)))
	s.product.load(loaded)
	s.model.Load(next)
	s.history = append(s.history, s.policy)
	s.policy = next
	s.taken = nil // their buckets may be gone
}
