// Package activity keeps a history of the decisions of a whole cluster: ten minutes, in
// steps of five seconds.
//
// Other programs may not rely on this package: any release may change it.
//
// Each node records its own decisions and regularly fetches those of the others, so the
// history of a node outlives it. The package has no network. Its user carries the messages:
// the [Recorder.Request] of one node, the [Recorder.Reply] of another, which the first one
// passes to [Recorder.Merge].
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

// Steps is the length of the history.
const Steps = 120

// stepOf returns the number of the step that contains t.
func stepOf(t time.Time) int64 { return t.UnixNano() / int64(Step) }

// Config configures a recorder.
type Config struct {
	Name    string                     // of the node
	Now     func() time.Time           // wall clock
	Refused func() map[string]uint64   // refusals by bucket since the start of the node
	Shadow  func() map[string]uint64   // the same for refusals that shadow mode has left out; may be nil
	Dropped func() uint64              // takes dropped since the start of the node; may be nil
	Account func(caller uint64) string // of a caller that was just refused, or ""; may be nil

	// Since the start of the node. Both may be nil together.
	Rejected func() []Rejection
	Decided  func() map[string]uint64 // by bucket
}

// Recorder holds the history of its own node, and copies of the others. It is safe for
// concurrent use.
type Recorder struct {
	Calls Durations // of calls for decisions

	config   Config
	allowed  atomic.Uint64 // since the start
	refused  atomic.Uint64 // since the start
	degraded atomic.Uint64
	draw     atomic.Uint64 // chooses the requests of the sample
	sampled  atomic.Uint64
	sample   sample
	callers  callers
	keys     callers
	unlisted callers
	seed     maphash.Seed

	shadowCallers, shadowKeys, skipped callers // see shadow.go

	mu      sync.Mutex
	calls   [len(bounds) + 1]uint64 // at the last update
	buckets map[string]uint64       // refusals at the last update
	shadow  map[string]uint64       // the same in shadow mode
	dropped uint64                  // takes at the last update
	current int64                   // step of the last update
	since   int64                   // first step for which this node has the histories of all; see earlier.go
	own     history
	peers   map[string]*peer

	lastAllowed, lastRefused uint64 // requests at the last update; mu protects them

	// See rejections.go. mu protects them too.
	rejected, served map[string]uint64 // at the last update
	watched          map[string]bool   // buckets
}

// New returns a recorder with an empty history.
func New(config Config) *Recorder {
	now := stepOf(config.Now())
	return &Recorder{
		config: config, seed: maphash.MakeSeed(), current: now, since: now,
		peers: make(map[string]*peer), watched: make(map[string]bool),
	}
}

// Record counts a decision. The caller is a hash, or 0 if there is none.
func (r *Recorder) Record(caller uint64, allowed, degraded bool) {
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

// Requests returns how many decisions [Recorder.Record] has counted since the start.
func (r *Recorder) Requests() (allowed, refused uint64) { return r.allowed.Load(), r.refused.Load() }

// RecordCall counts the duration of a call.
func (r *Recorder) RecordCall(took time.Duration) { r.Calls.Add(took) }

// RecordParams counts a refusal by a bucket whose key has these params.
func (r *Recorder) RecordParams(params string) {
	r.keys.add(maphash.String(r.seed, params), []byte(params))
}

// RecordUnlisted counts a request for a route that the policy does not list.
func (r *Recorder) RecordUnlisted(route []byte) { r.unlisted.add(maphash.Bytes(r.seed, route), route) }

// Update moves the counts since the last update to the history. They belong to the step
// of the last update, because an update follows soon after each step begins. If the
// process was paused in between, it decided nothing either.
func (r *Recorder) Update() {
	r.mu.Lock()
	defer r.mu.Unlock()
	s := r.own.at(r.current)
	allowed, refused := r.Requests()
	s.Allowed += allowed - r.lastAllowed
	s.Refused += refused - r.lastRefused
	r.lastAllowed = allowed
	r.lastRefused = refused
	s.Degraded += r.degraded.Swap(0)
	for i := range r.calls {
		n := r.Calls.counts[i].Load()
		s.addCalls(i, n-r.calls[i])
		r.calls[i] = n
	}
	r.buckets = s.Buckets.addGrowth(r.buckets, r.config.Refused())
	if r.config.Shadow != nil {
		r.shadow = s.Shadow.addGrowth(r.shadow, r.config.Shadow())
	}
	if r.config.Dropped != nil {
		dropped := r.config.Dropped()
		s.Dropped += dropped - r.dropped
		r.dropped = dropped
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
		r.since = min(r.since, step) // the clock may have been set back
		maps.DeleteFunc(r.peers, func(_ string, p *peer) bool { return p.until < step-Steps })
		for _, h := range r.histories() {
			h.eraseBefore(step - Steps)
		}
	}
}
