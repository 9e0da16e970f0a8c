// Package limiter decides requests by the policy in force. It is weir without a protocol:
// fronts read requests, ask a [Limiter] and write its answers, and an API server that
// embeds a node asks it directly.
//
// There are four kinds of questions. [Limiter.Decide] is about requests of an API, whose
// limits the policy knows by route. [Limiter.Operate] is about an operation inside a
// handler, such as a login. [Limiter.Check] is about limits that the caller brings along.
// [Limiter.DecideDescriptors] is about a request that a gateway such as Envoy describes.
//
// Each of them plans a transaction, runs it (run.go), renders its answer and records it (record.go).
// [Limiter.DecideBatch] shows these steps, and periods.go explains how a request finds its period.
package limiter

import (
	"cmp"
	"context"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"weir/cluster"
	"weir/internal/audit"
	"weir/internal/effect"
	"weir/internal/names"
	"weir/internal/txn"
	"weir/leaky"
	"weir/policy"
)

// Config configures a Limiter.
type Config struct {
	Policy  *policy.Policy
	Keys    policy.Keys
	Cluster *cluster.Cluster
	Now     func() time.Time // wall clock of X-RateLimit-Reset; default: time.Now

	// Changed is called after a new policy, and after an edit of a calendar by any node. The notices
	// say what that does to counts. It may be nil, and must not change the policy.
	Changed func([]Notice)

	Log *slog.Logger // of changes to overrides, notices, and warnings about requests; default: none

	// Notify is called when a count reaches a threshold, on the path of the request. It may be nil, and must not wait.
	Notify func(Event)
}

// Limiter decides requests. It is safe for concurrent use.
type Limiter struct {
	keys     policy.Keys
	cluster  *cluster.Cluster
	now      func() time.Time
	texts    catalogue
	log      *slog.Logger
	names    names.Index
	notified func(Event)

	executors sync.Pool // of *txn.Executor
	store     txn.Store // only for Lacks; each executor has its own
	observer  atomic.Pointer[Observer]

	changed  func([]Notice)
	changing sync.Mutex // guards stores to inForce, and the next two fields
	notices  []Notice   // see Notices
	compared time.Time  // when the calendars were last learned or compared; zero before

	inForce atomic.Pointer[inForce]
	reloads Reloads
	checks  Outcomes
	blocked atomic.Uint64
	journal *journal

	overrides overrides
	effects   *effect.Node
	history   *audit.Log

	longPeriods atomic.Bool

	reservedAt lastInstant
}

// New returns a limiter that decides by the policy.
func New(config Config) (*Limiter, error) {
	texts, err := loadCatalogue()
	if err != nil {
		return nil, err
	}
	l := &Limiter{keys: config.Keys, cluster: config.Cluster, now: config.Now, changed: config.Changed, texts: texts, journal: newJournal()}
	if l.now == nil {
		l.now = time.Now
	}
	l.log = cmp.Or(config.Log, slog.New(slog.DiscardHandler))
	l.notified = config.Notify
	l.watchNames()
	l.openHistory()
	l.store = l.cluster.NewStore()
	l.executors.New = func() any { return txn.NewExecutor(l.cluster.NewStore()) }
	l.inForce.Store(newInForce(config.Policy, nil))
	l.overrides.watch(l.cluster, config.Log)
	l.watchEffects()
	l.cluster.Room().SetRefuse(config.Policy.OnFull == policy.FullRefuse)
	return l, nil
}

// Policy returns the policy in force.
func (l *Limiter) Policy() *policy.Policy { return l.inForce.Load().Policy }

// Caller returns the hash by which operators see a caller.
func (l *Limiter) Caller(c *policy.Caller) (uint64, error) { return l.Policy().Caller(l.keys, c) }

// Reloads counts the attempts to change the policy.
type Reloads struct {
	Applied atomic.Uint64
	Refused atomic.Uint64 // the new policy was invalid, and the last one stayed in force
}

// Reloads returns the counters of attempts to change the policy.
func (l *Limiter) Reloads() *Reloads { return &l.reloads }

// SetPolicy decides every later request by the policy. Units that are spent stay spent, see
// [policy.Policy.After]. Only one goroutine may call it at a time.
//
// If the policy has periods, SetPolicy first asks the other nodes for their calendars, and afterwards
// tells them of an edit. It waits up to a second for each.
func (l *Limiter) SetPolicy(p *policy.Policy) {
	ctx := context.Background()
	var peers peerCalendars
	if len(p.Periods()) > 0 {
		peers = l.exchangeCalendars(ctx)
	}
	l.adopt(ctx, peers, true, p.After)
	l.cluster.Room().SetRefuse(p.OnFull == policy.FullRefuse)
	l.cluster.ForgetRefusals()
	l.reloads.Applied.Add(1)
}

// inForce is a policy with the counters of its buckets. Each request uses one of them from
// its beginning to its end, whatever is loaded meanwhile.
type inForce struct {
	*policy.Policy
	counters    []counter            // by bucket index, then the global bucket, then the rules of operations and domains
	descriptors map[string]*Outcomes // those of domains, by name
	warned      []atomic.Int64       // by bucket index, the Unix hour of the latest warning
	render      renderer
	book        string // the calendars, encoded
}

type counter struct {
	name     string // of the bucket, or operation/rule
	isShadow bool   // the policy does not enforce this limit
	*Outcomes
}

// Outcomes counts the results of one bucket.
type Outcomes struct {
	Allowed       atomic.Uint64
	Refused       atomic.Uint64
	ShadowRefused atomic.Uint64 // requests that a limit would have refused if it were enforced
}

func (o *Outcomes) add(r leaky.Result) {
	switch {
	case r.ShadowRefused:
		o.ShadowRefused.Add(1)
	case r.Allowed:
		o.Allowed.Add(1)
	default:
		o.Refused.Add(1)
	}
}

// newInForce keeps the counters of buckets that the previous policy had as well, so that none
// goes backwards.
func newInForce(p *policy.Policy, previous *inForce) *inForce {
	known := make(map[string]*Outcomes)
	if previous != nil {
		for _, c := range previous.counters {
			known[c.name] = c.Outcomes
		}
	}
	f := &inForce{Policy: p, descriptors: make(map[string]*Outcomes), book: p.Calendars().Encode()}
	f.warned, f.render = make([]atomic.Int64, len(p.Buckets)+1), newRenderer(p)
	add := func(name string, isShadow bool) *Outcomes {
		o := cmp.Or(known[name], new(Outcomes))
		f.counters = append(f.counters, counter{name, isShadow, o})
		return o
	}
	for _, b := range p.Buckets {
		add(b.Name, b.Shadow)
	}
	add(policy.GlobalBucket, p.Global != nil && p.Global.Shadow)
	for _, r := range p.OperationRules {
		add(r.Label, false)
	}
	for _, r := range p.DescriptorRules() {
		if f.descriptors[r.Bucket] == nil { // two paths can have the same label
			f.descriptors[r.Bucket] = add(r.Bucket, r.Shadow)
		}
	}
	return f
}

// EachOutcome calls f with the counters of each bucket and each rule of an operation or domain.
// isShadow is true for a limit that the policy does not enforce.
func (l *Limiter) EachOutcome(f func(name string, isShadow bool, o *Outcomes)) {
	p := l.inForce.Load()
	for i, c := range p.counters {
		if i != len(p.Buckets) || p.Global != nil {
			f(c.name, c.isShadow, c.Outcomes)
		}
	}
}

// CheckOutcomes returns the counters of limits that callers bring along.
func (l *Limiter) CheckOutcomes() *Outcomes { return &l.checks }

// ChecksLongPeriods reports whether a caller has brought along a period of a day or more.
func (l *Limiter) ChecksLongPeriods() bool { return l.longPeriods.Load() }

// Blocked returns how many requests were refused because their caller is blocked.
func (l *Limiter) Blocked() uint64 { return l.blocked.Load() }
