package ring

import (
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

// rememberFor is how long a dead member is listed, and its address tried.
const rememberFor = time.Hour

// maxMembers limits what a peer can make a node remember: members, and runs that have left. A View
// has room for 32,767.
const maxMembers = 1024

// roster is the list of the other members that gossip has reported, from which each [View] is made. Gossip calls its methods
// while it holds its own lock, so they only copy.
type roster struct {
	// mu protects all fields except alone and changed.
	mu sync.Mutex
	// members has the living and the failed members, by name. It lacks this node.
	members map[string]Member
	// failed has the time of death of each member in the state Failed, by name.
	failed map[string]time.Time
	// left has the time at which each run has left, so that late gossip cannot bring it back. forget adds a backdated entry, which
	// lasts only for forgetTime.
	left map[run]time.Time
	// missing has the failures of the last attempt to join the seeds and members that this node does not see.
	missing []*JoinError
	// orderly says that the last living member has left in good order, or that the last member was forgotten. This node is then not
	// alone, whichever seeds it misses. A living member clears it.
	orderly bool
	// alone is the answer of [Ring.Alone]. judge sets it under mu, and readers take no lock.
	alone atomic.Bool
	// changed holds a signal while a new View is due.
	changed chan struct{}

	// unfinished has the names of the leaving members that could not hand everything over. Their end counts as a failure.
	unfinished map[string]bool
}

// run identifies one run of a member, from a start of its process to the end.
type run struct {
	name string
	boot uint64
}

func newRoster() *roster {
	return &roster{
		members: make(map[string]Member),
		failed:  make(map[string]time.Time),
		left:    make(map[run]time.Time),
		changed: make(chan struct{}, 1),

		unfinished: make(map[string]bool),
	}
}

// alive adds or updates a living member. If there are too many, it forgets the member that failed
// first, or else ignores the new one.
func (r *roster) alive(m Member) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if _, known := r.members[m.Name]; !known && len(r.members) >= maxMembers {
		if len(r.failed) == 0 {
			return
		}
		delete(r.members, removeOldest(r.failed))
	}
	if m.State != Leaving {
		delete(r.unfinished, m.Name) // it has started again
	}
	r.members[m.Name] = m
	delete(r.failed, m.Name)
	r.orderly = false
	r.update()
}

// hasLeft reports whether this run of the member has left for good. A node that was cut off
// meanwhile may still take it for alive. For the first deadGossip gossip itself knows better,
// and a member that was taken for dead too early may contradict.
func (r *roster) hasLeft(m Member, now time.Time) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	since, left := r.left[run{m.Name, m.Boot}]
	return left && now.Sub(since) >= deadGossip
}

// gone removes a member that was leaving, and marks any other one as failed.
func (r *roster) gone(name string, now time.Time) {
	r.mu.Lock()
	defer r.mu.Unlock()
	m, known := r.members[name]
	switch {
	case !known || m.State == Failed:
		return
	case m.State == Leaving && !r.unfinished[name]:
		delete(r.members, name)
		r.orderly = !r.hasLiving()
		if len(r.left) >= maxMembers {
			removeOldest(r.left)
		}
		r.left[run{name, m.Boot}] = now
	default:
		delete(r.unfinished, name)
		m.State = Failed
		r.members[name] = m
		r.failed[name] = now
	}
	r.update()
}

// forgetTime is how long gossip cannot bring a forgotten run back. A member that was paused may
// still take it for alive, but notices its death within seconds.
const forgetTime = time.Minute

// forget removes a failed member for good, and reports whether there was one with the name.
func (r *roster) forget(name string, now time.Time) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if _, failed := r.failed[name]; !failed {
		return false
	}
	if len(r.left) >= maxMembers {
		removeOldest(r.left)
	}
	r.left[run{name, r.members[name].Boot}] = now.Add(forgetTime - rememberFor)
	delete(r.failed, name)
	delete(r.members, name)
	r.orderly = r.orderly || len(r.members) == 0
	r.update()
	return true
}

// removeOldest removes and returns the key with the earliest time. There must be one.
func removeOldest[K comparable](times map[K]time.Time) K {
	oldest := slices.MinFunc(slices.Collect(maps.Keys(times)), func(a, b K) int { return times[a].Compare(times[b]) })
	delete(times, oldest)
	return oldest
}

// forgetOld removes members that failed or left long ago.
func (r *roster) forgetOld(now time.Time) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for name, since := range r.failed {
		if now.Sub(since) > rememberFor {
			delete(r.failed, name)
			delete(r.members, name)
			r.update()
		}
	}
	maps.DeleteFunc(r.left, func(_ run, since time.Time) bool { return now.Sub(since) > rememberFor })
}

// all returns all members.
func (r *roster) all() []Member {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Collect(maps.Values(r.members))
}

// lastDeath returns when the last of the failed members died. It is zero if there is none, or if no member lives
// that could have reported it.
func (r *roster) lastDeath() (last time.Time) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if !r.hasLiving() {
		return time.Time{}
	}
	for _, at := range r.failed {
		if at.After(last) {
			last = at
		}
	}
	return last
}

// anyAlive reports whether there is a member that has not failed.
func (r *roster) anyAlive() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.hasLiving()
}

// hasLiving is anyAlive for callers that hold the lock.
func (r *roster) hasLiving() bool { return len(r.members) > len(r.failed) }

// setMissing records why the seeds and members that this node does not see could not be joined.
func (r *roster) setMissing(missing []*JoinError, now time.Time) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, e := range missing {
		e.Since = now
		if i := slices.IndexFunc(r.missing, func(before *JoinError) bool { return before.Address == e.Address }); i >= 0 {
			e.Since = r.missing[i].Since
		}
	}
	r.missing = missing
	r.judge()
}

// joinErrors returns why seeds and failed members could not be joined.
func (r *roster) joinErrors() []*JoinError {
	r.mu.Lock()
	defer r.mu.Unlock()
	errs := slices.Clone(r.missing)
	for _, m := range r.members {
		if m.State != Failed { // it has arrived since the last attempt
			errs = slices.DeleteFunc(errs, func(e *JoinError) bool { return e.Address == m.Gossip })
		}
	}
	for name := range r.failed {
		address := r.members[name].Gossip
		if !slices.ContainsFunc(errs, func(e *JoinError) bool { return e.Address == address }) {
			errs = append(errs, &JoinError{address, errNoAnswer, r.failed[name]}) // it has just died
		}
	}
	slices.SortFunc(errs, func(a, b *JoinError) int { return strings.Compare(a.Address, b.Address) })
	return errs
}

// update follows each change of members: it decides whether this node is alone, and makes a new View due. The caller must hold mu.
func (r *roster) update() {
	r.judge()
	r.touch()
}

// judge finds out whether this node is alone. The caller must hold the lock.
func (r *roster) judge() {
	r.alone.Store(!r.hasLiving() && !r.orderly && len(r.failed)+len(r.missing) > 0)
}

// touch makes a new View due.
func (r *roster) touch() {
	select {
	case r.changed <- struct{}{}:
	default:
	}
}
