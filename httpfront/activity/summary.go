package activity

import (
	"cmp"
	"slices"
	"time"
)

// Activity is the history of all nodes together. Its lists begin with the oldest step.
type Activity struct {
	Step     int64      `json:"step"` // Step is the length of a step in seconds.
	End      int64      `json:"end"`  // End is the Unix time at which the last step ends.
	Allowed  []uint64   `json:"allowed"`
	Refused  []uint64   `json:"refused"`
	Degraded []uint64   `json:"degraded"` // Degraded counts the degraded decisions, whether allowed or refused.
	P50      []*float64 `json:"p50"`      // P50 is the median duration of calls in seconds, or null without calls.
	P99      []*float64 `json:"p99"`
	Minute   Minute     `json:"minute"`
	Members  []Member   `json:"members"` // Members has the nodes that have just answered.
	Missing  []string   `json:"missing"` // Missing names the nodes that have not answered.

	Dropped map[string]uint64 `json:"dropped_takes,omitempty"` // Dropped counts the dropped takes of all steps, by node.
	Broken  []Rejection       `json:"broken,omitempty"`        // Broken is the result of [Tracker.Broken].
}

// Minute has the quantiles of the last minute's calls, in seconds, and the number of requests that shadow mode would have
// refused.
type Minute struct {
	P50    *float64 `json:"p50"`
	P99    *float64 `json:"p99"`
	Shadow uint64   `json:"shadow,omitzero"`
}

// Member is the state of one node.
type Member struct {
	Name    string `json:"name"`
	Decided uint64 `json:"decided"` // Decided counts the decisions of the last minute.
	State
}

const minute = int64(time.Minute / Step)

// Activity returns the history of all nodes, including those that are gone. Its Members are this node, with the given state, and
// the nodes named in others. Call Update first.
func (r *Tracker) Activity(state State, others []string) *Activity {
	r.mu.Lock()
	defer r.mu.Unlock()
	a := &Activity{Step: int64(Step / time.Second), End: r.current * int64(Step/time.Second), Missing: []string{}}
	histories := r.histories()
	var last step
	for number := r.current - Steps; number < r.current; number++ {
		var s step
		for _, h := range histories {
			s.add(h.at(number))
		}
		a.Allowed = append(a.Allowed, s.Allowed)
		a.Refused = append(a.Refused, s.Refused)
		a.Degraded = append(a.Degraded, s.Degraded)
		a.P50 = append(a.P50, quantile(0.50, s.Calls))
		a.P99 = append(a.P99, quantile(0.99, s.Calls))
		if number >= r.current-minute {
			last.add(&s)
		}
	}
	a.Minute = Minute{quantile(0.50, last.Calls), quantile(0.99, last.Calls), shadowed(histories, r.current)}
	a.Dropped = r.droppedTakes()
	a.Broken = r.broken()
	a.Members = []Member{{r.config.Name, r.decided(&r.own), state}}
	for _, name := range others {
		if p := r.peers[name]; p != nil {
			a.Members = append(a.Members, Member{name, r.decided(&p.history), p.state})
		}
	}
	slices.SortFunc(a.Members, func(a, b Member) int { return cmp.Compare(a.Name, b.Name) })
	return a
}

func (r *Tracker) histories() []*history {
	all := []*history{&r.own}
	for _, p := range r.peers {
		all = append(all, &p.history)
	}
	return all
}

// steps yields the finished steps of all nodes.
func (r *Tracker) steps(yield func(*step) bool) {
	for _, h := range r.histories() {
		for number := r.first(); number < r.current; number++ {
			if !yield(h.at(number)) {
				return
			}
		}
	}
}

// droppedTakes returns the takes that each node has dropped. For this node it includes the current step.
func (r *Tracker) droppedTakes() (byNode counts) {
	for number := r.current - Steps; number <= r.current; number++ {
		byNode.add(r.config.Name, r.own.at(number).Dropped)
		for name, p := range r.peers {
			byNode.add(name, p.history.at(number).Dropped)
		}
	}
	return byNode
}

// shadowed returns how many requests shadow mode would have refused in the minute before the step current.
func shadowed(histories []*history, current int64) (sum uint64) {
	for _, h := range histories {
		for number := current - minute; number < current; number++ {
			for _, n := range h.at(number).Shadow {
				sum += n
			}
		}
	}
	return sum
}

// decided returns the number of decisions in the last minute.
func (r *Tracker) decided(h *history) (n uint64) {
	for number := r.current - minute; number < r.current; number++ {
		n += h.at(number).Allowed + h.at(number).Refused
	}
	return n
}

// Top lists the callers and buckets with the most refusals.
type Top struct {
	Seconds  int64    `json:"seconds"` // Seconds is the length of the history.
	Callers  []Caller `json:"callers"`
	Buckets  []Bucket `json:"buckets"`
	Shadow   []Bucket `json:"shadow,omitempty"` // Shadow has the buckets in shadow mode that would have refused the most.
	Keys     []Key    `json:"keys,omitempty"`
	Unlisted []Route  `json:"unlisted,omitempty"` // Unlisted has the busiest routes that the policy does not list.

	Since time.Time `json:"since,omitzero"` // Since is when the lists begin. It is zero if they cover all Seconds.

	Rejected []Rejection `json:"rejected,omitempty"`

	ShadowCallers []Caller `json:"shadow_callers,omitempty"` // ShadowCallers has the callers that shadow mode would have refused.
	ShadowKeys    []Key    `json:"shadow_keys,omitempty"`
	ShadowSkipped []Skip   `json:"shadow_skipped,omitempty"`

	Busiest  *Busiest          `json:"busiest,omitzero"`   // Busiest is set by [Tracker.AddBusiest].
	Accounts map[string]string `json:"accounts,omitempty"` // Accounts has the listed callers' accounts by hash, if nodes show them.
}

// Key counts the refusals for one combination of params in a bucket's key.
type Key struct {
	Params  string `json:"params"` // such as org=acme&model=large
	Refused uint64 `json:"refused"`
}

// Route has the requests of one route that the policy does not list.
type Route struct {
	Route    string `json:"route"`
	Requests uint64 `json:"requests"`
}

// Caller has the refusals of one caller.
type Caller struct {
	Hash    string `json:"caller_hash"`
	Refused uint64 `json:"refused"`
	Account string `json:"account,omitzero"` // Account is set while the caller is blocked, if weir knows it.
}

// Bucket has the refusals by one bucket.
type Bucket struct {
	Name    string `json:"bucket"`
	Refused uint64 `json:"refused"`
}

// Top returns the first 20 entries of each list, over all nodes. The
// counts may be too low, because each step keeps only its own top entries.
func (r *Tracker) Top() *Top {
	r.mu.Lock()
	defer r.mu.Unlock()
	var callers, buckets, shadow, keys, unlisted, rejected counts
	for s := range r.steps {
		callers.addAll(s.Callers)
		buckets.addAll(s.Buckets)
		shadow.addAll(s.Shadow)
		keys.addAll(s.Keys)
		unlisted.addAll(s.Unlisted)
		rejected.addAll(s.Rejected)
	}
	t := &Top{Seconds: int64(Steps * Step / time.Second), Callers: []Caller{}, Buckets: []Bucket{}}
	if r.since > r.current-Steps {
		t.Since = time.Unix(0, r.since*int64(Step)).UTC()
	}
	for _, hash := range callers.ranked(20) {
		t.Callers = append(t.Callers, Caller{Hash: hash, Refused: callers[hash]})
	}
	for _, name := range buckets.ranked(20) {
		t.Buckets = append(t.Buckets, Bucket{name, buckets[name]})
	}
	for _, name := range shadow.ranked(20) {
		t.Shadow = append(t.Shadow, Bucket{name, shadow[name]})
	}
	for _, params := range keys.ranked(20) {
		t.Keys = append(t.Keys, Key{params, keys[params]})
	}
	for _, route := range unlisted.ranked(20) {
		t.Unlisted = append(t.Unlisted, Route{route, unlisted[route]})
	}
	t.Rejected = listRejections(rejected, 20)
	r.listShadows(t)
	r.listAccounts(t)
	return t
}
