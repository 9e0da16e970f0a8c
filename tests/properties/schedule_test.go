package properties

import (
	"flag"
	"fmt"
	"math/bits"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"go.uber.org/goleak"
	"pgregory.net/rapid"

	"weir/ring"
	"weir/tests/kit/effort"
	"weir/tests/kit/model"
)

var (
	clusterEvery = flag.Int("cluster-every", 20, "run one in so many schedules on three nodes, which takes five times as long")
	folderEvery  = flag.Int("folder-every", 4, "also run one in so many seeds with a folder of policies")
)

func TestMain(m *testing.M) {
	for name, value := range map[string]string{"seed": "1", "checks": fmt.Sprint(effort.Rounds(110)), "steps": "100", "nofailfile": "true"} {
		flag.Set("rapid."+name, value) // the command line can override it
	}
	goleak.VerifyTestMain(m)
}

func TestLimiterAnswersLikeTheModel(t *testing.T) {
	effort.Long(t)
	alone, three := viewOf(1), viewOf(3)
	check(t, func(t *rapid.T, draw layout, seed uint64, steps []uint64) {
		d, view := newDice(seed, seed), alone
		if d.oneIn(*clusterEvery) {
			view = three
		}
		s := startSchedule(t, view, draw, d)
		s.takesLeases = d.oneIn(2)
		for _, step := range steps {
			s.dice = newDice(seed, step)
			s.step()
		}
		s.compareUsage()
	})
}

// check runs schedules in virtual time, and logs how many have ended early. Rapid draws others in their place.
// Each seed runs with a single file, and some run with a folder, too.
func check(t *testing.T, run func(t *rapid.T, draw layout, seed uint64, steps []uint64)) {
	var begun, ended int
	rapid.Check(t, func(t *rapid.T) {
		seed, steps := drawSeeds(t)
		begun++
		rapid.SyncTest(t, func(t *rapid.T) { run(t, dice.singleFile, seed, steps) })
		ended++
		if newDice(seed, ^seed).oneIn(*folderEvery) {
			begun++
			rapid.SyncTest(t, func(t *rapid.T) { run(t, dice.folder, seed, steps) })
			ended++
		}
	})
	t.Logf("%d of %d schedules have ended early", begun-ended, begun)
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

	now       time.Time
	written   model.Folder  // the files as their authors have left them
	policy    *model.Joined // the versions that are in force
	history   []*model.Joined
	regular   model.Request
	customer  model.Request              // who sends the next requests
	last      model.Decision             // has the operators' names; its waits suggest pauses
	senders   []model.Request            // all so far, without their plans
	refused   map[string][]model.Request // peeks like the takes that each bucket has refused; for "", an operator's block
	taken     []receipt
	isPlain   bool // requests bring no flags, limits or billing days
	isHurried bool // no minute passes before a change
	// takesLeases makes half of the takes promise renewals. Such a schedule often ends early.
	takesLeases bool

	holds map[string]string // the product's holds and receipts by the model's
}

// receipt is an allowed take that can be settled or released.
type receipt struct {
	request  model.Request
	decision model.Decision
}

func startSchedule(t *rapid.T, view *ring.View, draw layout, d dice) *schedule {
	s := &schedule{t: t, dice: d, holds: make(map[string]string), refused: make(map[string][]model.Request)}
	var first *version
	for first == nil {
		first = s.parse(draw(d))
	}
	s.written = first.written
	s.policy = first.inForce
	s.now = pick(d, starts...)
	s.note("at %s, start %d nodes with\n%s", s.now.Format(time.RFC3339Nano), len(view.Members()), textOf(s.written))
	s.model = model.New(s.written, s.now)
	s.product = startProduct(t, view, first.loaded, s.now)
	s.regular = d.regular()
	s.customer = s.newCustomer()
	return s
}

func (s *schedule) step() {
	steps := slices.Concat(
		slices.Repeat([]func(){s.ask}, 12),
		slices.Repeat([]func(){s.pause}, 6),
		slices.Repeat([]func(){s.askList, s.settle, s.changeCustomer, s.setOverride, s.editPolicy}, 2),
		[]func(){s.removeOverride, s.compareUsage, s.block},
	)
	if s.hasNamespaces() {
		steps = append(steps, slices.Repeat([]func(){s.changeNamespace}, 4)...)
		steps = append(steps, s.askAstray, s.askOutside)
	}
	if s.takesLeases && s.hasKind(model.Hold) {
		steps = append(steps, slices.Repeat([]func(){s.runJob}, 4)...)
	}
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

// decide compares the answers to a list of requests, and their notices. It returns those of the product.
func (s *schedule) decide(requests ...model.Request) []model.Decision {
	for i := 0; s.isPlain && i < len(requests); i++ {
		requests[i].Caller.Flags = nil
		requests[i].Limits = nil
		requests[i].BillingDay = 0
	}
	for i := 0; s.takesLeases && i < len(requests); i++ {
		requests[i].Try.Renews = s.oneIn(2)
	}
	sent := slices.Clone(requests)
	for i, r := range requests {
		sent[i].Hold = s.holds[r.Hold]
		sent[i].Receipts = nil
		for _, receipt := range r.Receipts {
			sent[i].Receipts = append(sent[i].Receipts, s.holds[receipt])
		}
	}
	got := s.product.decide(sent)
	var refused []model.Request
	for i, r := range requests {
		s.note("%d/%d in %s: %s %+v", i+1, len(requests), fileName(r.Namespace), toJSON(r), r.Try)
		want := s.model.Decide(r)
		if want.Hold != "" && got[i].Hold != "" {
			s.holds[want.Hold] = got[i].Hold
			got[i].Hold = want.Hold
		}
		for n := range min(len(want.Refundable), len(got[i].Refundable)) {
			s.holds[want.Refundable[n].Receipt] = got[i].Refundable[n].Receipt
			got[i].Refundable[n].Receipt = want.Refundable[n].Receipt
		}
		if s.overlap(requests) {
			s.same("the verdict", got[i].Reason == "", want.Reason == "")
		} else {
			s.same("the decision", specified(r, got[i]), specified(r, want))
		}
		s.last = s.qualified(r, want)
		if want.Hold != "" || !want.ReservedAt.IsZero() || want.Refundable != nil {
			s.taken = append(s.taken, receipt{r, want})
		}
		if r.Action == model.Take && want.Reason != "" {
			r.Action = model.Peek
			refused = append(refused, r)
			s.noteRefusal(r, s.qualified(r, got[i]))
		}
	}
	s.compareNotices()
	// A share moves to another window with the next request. Behind a refusal the manual lets it move or
	// stay, so a peek settles it.
	for _, r := range refused {
		s.decide(r)
	}
	return got
}

// qualified returns the answer to a request with the names by which operators know its buckets.
func (s *schedule) qualified(r model.Request, d model.Decision) model.Decision {
	d.Results = slices.Clone(d.Results)
	for i, result := range d.Results {
		d.Results[i].Bucket = s.policy.Files.Qualify(r.Namespace, result.Bucket)
	}
	return d
}

// noteRefusal keeps a refused request without its costs.
func (s *schedule) noteRefusal(r model.Request, d model.Decision) {
	r.Cost = nil
	r.Costs = nil
	if d.Reason == "blocked" {
		s.refused[""] = appendNew(s.refused[""], r)
	}
	for _, result := range d.Results {
		if refuses(result) {
			s.refused[result.Bucket] = appendNew(s.refused[result.Bucket], r)
		}
	}
}

func appendNew(requests []model.Request, r model.Request) []model.Request {
	if slices.ContainsFunc(requests, func(known model.Request) bool { return reflect.DeepEqual(known, r) }) {
		return requests
	}
	return append(requests, r)
}

// overlap reports whether a node works on the requests of a list at the same time. In mode all it admits the same
// ones, but their results may show the counts at another moment.
func (s *schedule) overlap(requests []model.Request) bool {
	takesAll := func(r model.Request) bool {
		return s.policy.Files[r.Namespace].TakesAll(s.policy.BucketsOf(r)) || r.Mode == "all" || r.CanWait
	}
	return len(requests) > 1 && len(s.policy.Buckets) > 1 && slices.ContainsFunc(requests, takesAll)
}

// specified clears the waits that the manual says to ignore: those of a reservation's period, which may have ended, and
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
		return strings.Compare(fmt.Sprint(a), fmt.Sprint(b))
	})
	return rows
}
