// Package activity keeps a history of the decisions of a whole cluster: ten minutes, in
// steps of five seconds.
//
// Other programs may not rely on this package: any release may change it.
//
// Each node counts its own decisions and regularly fetches the steps of the other nodes, so a node's history outlives the node.
// The package does no networking. Its user sends the [Tracker.Request] of one node to another, and passes that node's
// [Tracker.Reply] to [Tracker.Merge].
package activity

import (
	"hash/maphash"
	"maps"
	"sync"
	"sync/atomic"
	"time"
)

// Step is the length of a step. Steps begin at the same time on all nodes.
const Step = 5 * time.Second

// Steps is the number of steps in the history.
const Steps = 120

// stepOf returns the number of the step that contains t.
func stepOf(t time.Time) int64 { return t.UnixNano() / int64(Step) }

// Config configures a Tracker.
type Config struct {
	Name    string                   // Name is the name of the node.
	Now     func() time.Time         // Now is the wall clock.
	Refused func() map[string]uint64 // Refused returns the refusals by bucket since the start of the node.
	// Shadow is like Refused for the requests that buckets in shadow mode would have refused. It may be nil.
	Shadow  func() map[string]uint64
	Dropped func() uint64              // Dropped returns the takes dropped since the start of the node. It may be nil.
	Account func(caller uint64) string // Account returns the account of a caller that was just refused, or "". It may be nil.

	// Rejected returns the invalid requests since the start of the node, and Decided returns the decisions by bucket. Either both
	// are nil, or neither is.
	Rejected func() []Rejection
	Decided  func() map[string]uint64
}

// Tracker holds the history of its own node, and copies of the other nodes' histories. It is safe for concurrent use.
type Tracker struct {
	Calls Durations // Calls has the durations of all calls for decisions since the start.

	config        Config
	started       time.Time
	allowed       atomic.Uint64 // allowed counts the allowed decisions since the start.
	refused       atomic.Uint64 // refused counts the refusals since the start.
	degraded      atomic.Uint64 // degraded counts the degraded decisions since the last update.
	requestNumber atomic.Uint64 // requestNumber numbers the requests for routes, so that isSampled can choose among them.
	sampled       atomic.Uint64 // sampled counts the requests in sample.
	sample        sample
	callers       topCounter // callers counts the refusals since the last update by caller.
	keys          topCounter // keys counts the same refusals by the params of the bucket's key.
	unlisted      topCounter // unlisted counts the requests since the last update for routes that the policy does not list.
	seed          maphash.Seed

	// shadowCallers and shadowKeys are like callers and keys, for the requests that buckets in shadow mode would have refused.
	// skipped counts the requests that lacked a field for such a bucket.
	shadowCallers, shadowKeys, skipped topCounter

	// mu protects all fields below. Those whose names begin with last keep a total as of the last update, which Update subtracts
	// to get the growth in a step.
	mu                  sync.Mutex
	lastCalls           [len(bounds) + 1]uint64 // lastCalls has the counts of Calls at the last update.
	lastRefusedByBucket map[string]uint64       // lastRefusedByBucket has the result of Config.Refused at the last update.
	lastShadowByBucket  map[string]uint64       // lastShadowByBucket has the result of Config.Shadow at the last update.
	lastDropped         uint64                  // lastDropped is the result of Config.Dropped at the last update.
	current             int64                   // current is the number of the step of the last update.
	// since is the first step for which this node has the histories of all nodes. After a start, backfills from other nodes lower
	// it.
	since int64
	own   history
	peers map[string]*peer // peers has the copies of the other nodes' histories, by name.

	lastAllowed, lastRefused uint64 // lastAllowed and lastRefused are allowed and refused at the last update.

	// lastRejected and lastServed have the totals of Config.Rejected and Config.Decided at the last update.
	lastRejected, lastServed map[string]uint64
	// watched has the buckets for which some node has rejected requests. Each step keeps the number of their decisions, even if
	// they are not among the busiest.
	watched map[string]bool
}

// New returns a Tracker with an empty history.
func New(config Config) *Tracker {
	now := stepOf(config.Now())
	return &Tracker{
		config: config, started: config.Now().UTC(), seed: maphash.MakeSeed(), current: now, since: now,
		peers: make(map[string]*peer), watched: make(map[string]bool),
	}
}

// ObserveTake counts a decision. The caller is a hash, or 0 if there is none.
func (r *Tracker) ObserveTake(caller uint64, allowed, degraded bool) {
	if degraded {
		r.degraded.Add(1)
	}
	if allowed {
		r.allowed.Add(1)
		return
	}
	r.refused.Add(1)
	if caller != 0 {
		r.callers.add(caller, nil)
	}
}

// Requests returns how many decisions [Tracker.ObserveTake] has counted since the start.
func (r *Tracker) Requests() (allowed, refused uint64) { return r.allowed.Load(), r.refused.Load() }

// ObserveCall counts the duration of a call.
func (r *Tracker) ObserveCall(took time.Duration) { r.Calls.Add(took) }

// ObserveParams counts a refusal by a bucket whose key has these params.
func (r *Tracker) ObserveParams(params string) {
	r.keys.add(maphash.String(r.seed, params), []byte(params))
}

// ObserveUnlisted counts a request for a route that the policy does not list.
func (r *Tracker) ObserveUnlisted(route []byte) { r.unlisted.add(maphash.Bytes(r.seed, route), route) }

// Update moves the counts since the last update to the history. It adds them to the step of the last update, because an update
// follows soon after each step begins. A longer gap means that the process was paused, and then it has decided nothing either.
func (r *Tracker) Update() {
	r.mu.Lock()
	defer r.mu.Unlock()
	s := r.own.at(r.current)
	allowed, refused := r.Requests()
	s.Allowed += allowed - r.lastAllowed
	s.Refused += refused - r.lastRefused
	r.lastAllowed = allowed
	r.lastRefused = refused
	s.Degraded += r.degraded.Swap(0)
	for i := range r.lastCalls {
		n := r.Calls.counts[i].Load()
		s.addCalls(i, n-r.lastCalls[i])
		r.lastCalls[i] = n
	}
	r.lastRefusedByBucket = s.Buckets.addGrowth(r.lastRefusedByBucket, r.config.Refused())
	if r.config.Shadow != nil {
		r.lastShadowByBucket = s.Shadow.addGrowth(r.lastShadowByBucket, r.config.Shadow())
	}
	if r.config.Dropped != nil {
		dropped := r.config.Dropped()
		s.Dropped += dropped - r.lastDropped
		r.lastDropped = dropped
	}
	r.updateRejections(s)
	s.Sampled += r.sampled.Swap(0) * sampleEvery
	r.sample.drain(s)
	r.drainRefused(&r.callers, s, &s.Callers)
	r.keys.drain(func(_ uint64, params []byte, n uint64) { s.Keys.add(string(params), n) })
	r.unlisted.drain(func(_ uint64, route []byte, n uint64) { s.Unlisted.add(string(route), n) })
	r.drainRefused(&r.shadowCallers, s, &s.ShadowCallers)
	r.shadowKeys.drain(func(_ uint64, params []byte, n uint64) { s.ShadowKeys.add(string(params), n) })
	r.skipped.drain(func(_ uint64, name []byte, n uint64) { s.Skipped.add(string(name), n) })
	if step := stepOf(r.config.Now()); step != r.current {
		s.trim()
		r.current = step
		r.since = min(r.since, step) // The clock may have been set back.
		maps.DeleteFunc(r.peers, func(_ string, p *peer) bool { return p.until < step-Steps })
		for _, h := range r.histories() {
			h.eraseBefore(step - Steps)
		}
	}
}
