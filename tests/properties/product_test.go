package properties

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"math"
	"math/rand/v2"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"testing/synctest"
	"time"

	"weir/cluster"
	"weir/leaky"
	"weir/limiter"
	"weir/limiter/customers"
	"weir/limiter/customers/preview"
	"weir/policy"
	"weir/ring"
	"weir/rpc"
	"weir/tests/kit/fabric"
	"weir/tests/kit/model"
	"weir/tests/kit/testclock"
)

// product is a cluster of limiters in a bubble of synctest. It takes and returns the types of the model. Decisions
// read a clock that stands still, while the nodes do their periodic work in the bubble's time.
type product struct {
	t         test
	clock     *testclock.Clock
	clusters  []*cluster.Cluster
	limiters  []*limiter.Limiter
	turn      int
	notices   []model.Notice // since the last look
	noticeIDs []string
}

// test is a *testing.T or a *rapid.T.
type test interface {
	Context() context.Context
	Cleanup(func())
	Fatalf(format string, args ...any)
}

// fixedMembers is a membership that never changes.
type fixedMembers struct{ view *ring.View }

func (m fixedMembers) View() *ring.View            { return m.view }
func (fixedMembers) Changed() <-chan struct{}      { return nil }
func (fixedMembers) Refresh(string)                {}
func (fixedMembers) Alone() bool                   { return false }
func (fixedMembers) JoinErrors() []*ring.JoinError { return nil }
func (fixedMembers) Forget(string) bool            { return false }

// viewOf returns the view of so many nodes. Placing the partitions takes longer than a schedule, so make it once.
func viewOf(nodes int) *ring.View {
	var members []ring.Member
	for i := range nodes {
		name := "node" + strconv.Itoa(i)
		members = append(members, ring.Member{Name: name, Boot: 1, State: ring.Active, RPC: name + ":1"})
	}
	return ring.NewView(members)
}

func startProduct(t test, view *ring.View, first *policy.Policy, now time.Time) *product {
	p := &product{t: t, clock: testclock.New()}
	p.clock.Advance(now.Sub(p.clock.Now()))
	network := fabric.New()
	for _, m := range view.Members() {
		c := cluster.New(cluster.Config{
			RPC:     rpc.Config{Self: rpc.Node{Name: m.Name, Boot: 1}, Clock: p.clock.Nanoseconds, Dial: network.Dialer(m.Name)},
			Members: fixedMembers{view}, Wall: p.clock.Now,
		})
		l, err := limiter.New(limiter.Config{
			Policy: first, Keys: policy.NewKeys([16]byte{}, ring.Partitions), Cluster: c, Now: p.clock.Now, Notify: p.notify,
		})
		p.must(err)
		c.Open(network.Listen(m.RPC))
		t.Cleanup(func() { c.Close() })
		p.clusters = append(p.clusters, c)
		p.limiters = append(p.limiters, l)
	}
	for i, c := range p.clusters {
		p.must(c.AwaitOwn(t.Context()))
		p.limiters[i].Engine().LearnCalendars(t.Context())
	}
	return p
}

func (p *product) must(err error) {
	if err != nil {
		p.t.Fatalf("%v", err)
	}
}

// next returns each node in turn. Before that, what the manual allows to take a moment has happened: all nodes have
// the names of periods, and none repeats a refusal from memory.
func (p *product) next() *limiter.Limiter {
	for _, c := range p.clusters {
		c.FlushNotes(p.t.Context())
		c.ForgetRefusals()
	}
	p.turn++
	return p.limiters[p.turn%len(p.limiters)]
}

func (p *product) advance(d time.Duration) {
	p.next()
	synctest.Wait()
	p.clock.Advance(d)
	for _, c := range p.clusters {
		c.Records().Sweep() // of expired names
	}
}

// sweep lets the nodes drop all counts that have expired.
func (p *product) sweep() { time.Sleep(11 * time.Second) }

func (p *product) policy() *policy.Policy { return p.limiters[0].Policy() }

func (p *product) load(next *policy.Policy) {
	for _, l := range p.limiters {
		l.SetPolicy(next)
	}
}

func overrideOf(o model.Override) limiter.Override {
	return limiter.Override{
		Subject: limiter.Subject(o.Subject), Name: o.Name, Flags: o.Flags, Limits: o.Limits, Extra: o.Extra,
		BillingDay: o.BillingDay, Zone: o.Zone, Blocked: o.Blocked, Until: o.Until,
	}
}

// accepts reports whether weir has accepted an override. Any other error fails the test.
func (p *product) accepts(err error) bool {
	if _, invalid := errors.AsType[*limiter.OverrideError](err); invalid {
		return false
	}
	p.must(err)
	return true
}

func (p *product) setOverride(o model.Override) bool {
	_, err := p.next().SetOverrides(p.t.Context(), "", overrideOf(o))
	return p.accepts(err)
}

// previewOverride returns nil if weir refuses the override.
func (p *product) previewOverride(o model.Override) *preview.Effect {
	effect, err := p.next().PreviewOverrides(p.t.Context(), overrideOf(o))
	if !p.accepts(err) {
		return nil
	}
	return effect
}

// examine asks about the params of a request, and about its account or else its address.
func (p *product) examine(r model.Request) limiter.Findings {
	q := limiter.Question{IP: r.Caller.IP}
	for name, value := range r.Params {
		q.Subjects = append(q.Subjects, limiter.Subject{Param: name, Value: value})
	}
	if r.Caller.Account != "" {
		q.Subjects = append(q.Subjects, limiter.Subject{Value: r.Caller.Account})
	}
	found, err := p.next().Examine(p.t.Context(), q)
	p.must(err)
	return found
}

// refusals returns the recent refusals of a request's caller, or else those of its organisation.
func (p *product) refusals(r model.Request) []customers.Refusal {
	l, org := p.next(), r.Params["org"]
	if r.Caller.Account == "" && r.Caller.IP == "" {
		return l.CustomerService().Search(p.t.Context(), customers.Search{Values: []uint64{l.CustomerService().Value("org", org)}})
	}
	return l.CustomerService().Refusals(p.t.Context(), l.CustomerService().Owner(&policy.Caller{Account: r.Caller.Account, IP: r.Caller.IP}))
}

func (p *product) setOverrideUntilPeriodEnd(o model.Override) (time.Time, bool) {
	o.Until = limiter.PeriodEnd()
	if !p.setOverride(o) {
		return time.Time{}, false
	}
	stored := p.next().Overrides(limiter.Subject(o.Subject))
	return stored[slices.IndexFunc(stored, func(s limiter.Override) bool { return s.Name == o.Name })].Until.UTC(), true
}

func (p *product) removeOverride(s model.Subject, name string) {
	_, _, err := p.next().RemoveOverride(p.t.Context(), "", limiter.Subject(s), name)
	p.must(err)
}

func (p *product) blockCaller(c model.Caller, d time.Duration) {
	var caller policy.Caller
	p.must(json.Unmarshal([]byte(toJSON(c)), &caller))
	hash, err := p.next().CustomerService().Caller(&caller)
	p.must(err)
	p.block(hash, d)
}

func (p *product) blockNetwork(address string, d time.Duration) {
	p.block(p.next().CustomerService().Subnet(netip.MustParseAddr(address)), d)
}

// block blocks the caller or the network with that hash. A duration of 0 ends its block.
func (p *product) block(hash uint64, d time.Duration) {
	c := p.clusters[p.turn%len(p.clusters)]
	if d == 0 {
		c.Unblock(p.t.Context(), hash)
		return
	}
	_, err := c.Block(p.t.Context(), cluster.Block{Caller: hash, Rest: d})
	p.must(err)
}

// decide sends the requests as one list, in JSON.
func (p *product) decide(requests []model.Request) (decisions []model.Decision) {
	var batch limiter.Batch
	for _, r := range requests {
		request := policy.Request{Namespace: r.Namespace}
		p.must(json.Unmarshal([]byte(toJSON(r)), &request))
		if r.Try.Renews {
			request.Try.Ticket = leaky.TicketFrom(rand.Uint64(), true)
		}
		batch.Add(&request)
	}
	p.next().DecideBatch(p.t.Context(), &batch)
	for _, item := range batch.Items() {
		if item.Err != nil {
			decisions = append(decisions, model.Decision{Invalid: p.fieldOf(item.Err)})
			continue
		}
		decisions = append(decisions, p.read(item.Decision.AppendJSON(nil)))
	}
	return decisions
}

// operate takes one unit from an operation.
func (p *product) operate(namespace, name, account string) model.OperationOutcome {
	request := policy.OperationRequest{Namespace: namespace, Subject: policy.Subject{Account: account, Phone: account, Ticket: account}}
	d, err := p.next().Operate(p.t.Context(), name, &request)
	if err != nil {
		return model.OperationOutcome{Outcome: model.Outcome{Invalid: p.fieldOf(err)}}
	}
	r := d.Results[len(d.Results)-1]
	rule, hasPrefix := strings.CutPrefix(r.Bucket, name+"/")
	if !hasPrefix {
		p.t.Fatalf("the operation %s of %q calls its rule %s", name, namespace, r.Bucket)
	}
	outcome := model.Outcome{Allowed: d.Allowed(), Limit: r.Limit, Remaining: r.Remaining}
	return model.OperationOutcome{Outcome: outcome, Rule: rule, Wait: p.read(d.AppendJSON(nil)).RetryAfter}
}

// check takes one unit from a key of /v1/check.
func (p *product) check(c model.Check) model.Outcome {
	var limit policy.Limit
	fields := map[string]any{"key": c.Key, "limit": c.Limit, "cost": 1, string(c.Kind): c.Span.String()}
	p.must(json.Unmarshal([]byte(toJSON(fields)), &limit))
	checks := limiter.Checks{Namespace: c.Namespace, Limits: []policy.Limit{limit}}
	if err := p.next().Check(p.t.Context(), &checks); err != nil {
		return model.Outcome{Invalid: p.fieldOf(err)}
	}
	var answer struct{ Checks []model.Outcome }
	p.must(json.Unmarshal(checks.AppendJSON(nil), &answer))
	return answer.Checks[0]
}

// fieldOf returns the field that an error is about. Any other error fails the test.
func (p *product) fieldOf(err error) string {
	invalid, ok := errors.AsType[*policy.FieldError](err)
	if !ok {
		p.must(err)
	}
	return invalid.Field
}

// seconds is a duration in an answer.
type seconds float64

func (s seconds) duration() time.Duration {
	return time.Duration(math.Round(float64(s)*1000)) * time.Millisecond
}

// read decodes the answer of POST /v1/decide.
func (p *product) read(text []byte) model.Decision {
	var answer struct {
		Reason, Hold string
		Degraded     bool
		Headers      map[string]string
		Effects      []string
		Delay        seconds
		HoldFor      seconds   `json:"hold_for"`
		ReservedAt   time.Time `json:"reserved_at"`
		Body         struct {
			RetryAfter seconds `json:"retry_after"`
		}
		Refundable []struct {
			Bucket   string
			Statuses []string
			Within   seconds
			Receipt  string
		}
		Buckets []struct {
			Bucket                       string
			Allowed, Never, Unlimited    bool
			Enforced                     *bool
			Limit, Remaining, Used, Debt int64
			RetryAfter                   seconds `json:"retry_after"`
			ResetAfter                   seconds `json:"reset_after"`
		}
	}
	p.must(json.Unmarshal(text, &answer))
	header := strconv.Itoa(max(int(math.Ceil(float64(answer.Body.RetryAfter))), 1))
	if answer.Degraded || header != cmp.Or(answer.Headers["Retry-After"], "1") {
		p.t.Fatalf("the answer is degraded, or Retry-After is not its wait in whole seconds: %s", text)
	}
	d := model.Decision{
		Reason: answer.Reason, RetryAfter: answer.Body.RetryAfter.duration(), Delay: answer.Delay.duration(),
		Effects: answer.Effects, ReservedAt: answer.ReservedAt, Hold: answer.Hold, HoldFor: answer.HoldFor.duration(),
	}
	for _, r := range answer.Refundable {
		d.Refundable = append(d.Refundable, model.Refundable{Bucket: r.Bucket, Statuses: r.Statuses, Within: r.Within.duration(), Receipt: r.Receipt})
	}
	for _, b := range answer.Buckets {
		d.Results = append(d.Results, model.Result{
			Bucket: b.Bucket, Allowed: b.Allowed, Never: b.Never, Shadow: b.Enforced != nil, Unlimited: b.Unlimited,
			Limit: b.Limit, Remaining: b.Remaining, Used: b.Used, Debt: b.Debt,
			RetryAfter: b.RetryAfter.duration(), ResetAfter: b.ResetAfter.duration(),
		})
	}
	return d
}

// notify fails if a receiver would drop the notice as a repeat.
func (p *product) notify(e limiter.Event) {
	if slices.Contains(p.noticeIDs, e.ID) {
		p.t.Fatalf("a notice has the ID of an earlier one: %+v", e)
	}
	p.noticeIDs = append(p.noticeIDs, e.ID)
	p.notices = append(p.notices, model.Notice{
		Bucket: e.Bucket, Key: e.Key, Threshold: e.Threshold, Used: e.Used, Limit: e.Limit, Ends: e.Ends,
	})
}

// takeNotices returns the notices since the last call.
func (p *product) takeNotices() []model.Notice {
	notices := p.notices
	p.notices = nil
	return notices
}

func (p *product) usage(previous bool) (rows []model.Usage) {
	list, err := p.next().Usage(p.t.Context(), limiter.UsageQuery{Previous: previous})
	p.must(err)
	for i := range list.Len() {
		u, _ := list.At(i)
		rows = append(rows, model.Usage{
			Bucket: u.Bucket, Key: u.Key, Used: u.Used, Limit: u.Limit, Unlimited: u.Unlimited, Starts: u.Starts, Ends: u.Ends,
		})
	}
	return rows
}

func toJSON(v any) string {
	text, err := json.Marshal(v)
	if err != nil {
		panic(err)
	}
	return string(text)
}
