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

// maxMembers limits what a peer can make a node remember: members, and runs that have left. A View can hold 32,767 members.
const maxMembers = 1024

// memberTable has the other members that gossip has reported. Each [View] is made from it. The library calls its methods while it
// holds its own lock, so they must not wait.
type memberTable struct {
	// mu protects all fields except alone and changed.
	mu sync.Mutex
	// members has the living and the failed members, by name. It lacks this node.
	members map[string]Member
	// failed has the time of death of each member in the state Failed, by name. Such a member is forgotten after rememberFor.
	failed map[string]time.Time
	// left has the time at which each run, or process of a member, has left, so that late gossip cannot bring it back. forget
	// adds a backdated entry, which lasts only for forgetTime.
	left map[run]time.Time
	// missing has the failures of the last attempt to join the seeds and members that this node does not see. Operators see them,
	// and they show that a node without living members may be cut off.
	missing []*JoinError
	// orderly says that the last living member has left in good order, or that the last member was forgotten. This node is then not
	// alone, whichever seeds it misses. A living member clears it.
	orderly bool
	// alone is the answer of [Ring.Alone]: this node sees no living member, misses a seed or a failed member, and orderly is
	// false. judge sets it under mu, and readers take no lock.
	alone atomic.Bool
	// changed holds a signal while a new View is due.
	changed chan struct{}

	// unfinished has the names of the leaving members that could not hand everything over. Their end counts as a failure.
	unfinished map[string]bool
}

// run identifies one run of a member, from a start of its process to the end.
type run struct {
	name string
	// boot is a random number that the process has chosen at its start. It distinguishes the runs of one member.
	boot uint64
}

func newMemberTable() *memberTable {
	return &memberTable{
		members: make(map[string]Member),
		failed:  make(map[string]time.Time),
		left:    make(map[run]time.Time),
		changed: make(chan struct{}, 1),

		unfinished: make(map[string]bool),
	}
}

// alive adds or updates a living member. If the table is full, it forgets the member that failed first. If none has failed, it
// ignores the new member.
func (t *memberTable) alive(m Member) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if _, known := t.members[m.Name]; !known && len(t.members) >= maxMembers {
		if len(t.failed) == 0 {
			return
		}
		delete(t.members, removeOldest(t.failed))
	}
	if m.State != Leaving {
		delete(t.unfinished, m.Name) // The member has started again.
	}
	t.members[m.Name] = m
	delete(t.failed, m.Name)
	t.orderly = false
	t.update()
}

// hasLeft reports whether this run of the member has left for good, although a node that was cut off may still gossip that it is
// alive. It returns false during the first deadGossip: the library itself still knows of the departure then, and a member that
// was declared dead too early may refute that.
func (t *memberTable) hasLeft(m Member, now time.Time) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	since, left := t.left[run{m.Name, m.Boot}]
	return left && now.Sub(since) >= deadGossip
}

// gone removes a member that was leaving, and marks any other one as failed.
func (t *memberTable) gone(name string, now time.Time) {
	t.mu.Lock()
	defer t.mu.Unlock()
	m, known := t.members[name]
	switch {
	case !known || m.State == Failed:
		return
	case m.State == Leaving && !t.unfinished[name]:
		delete(t.members, name)
		t.orderly = !t.hasLiving()
		if len(t.left) >= maxMembers {
			removeOldest(t.left)
		}
		t.left[run{name, m.Boot}] = now
	default:
		delete(t.unfinished, name)
		m.State = Failed
		t.members[name] = m
		t.failed[name] = now
	}
	t.update()
}

// forgetTime is how long gossip cannot bring a forgotten run back. A member that was paused may still believe that the run is
// alive, but notices its death within seconds.
const forgetTime = time.Minute

// forget removes a failed member for good, and reports whether there was one with the name.
func (t *memberTable) forget(name string, now time.Time) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	if _, failed := t.failed[name]; !failed {
		return false
	}
	if len(t.left) >= maxMembers {
		removeOldest(t.left)
	}
	t.left[run{name, t.members[name].Boot}] = now.Add(forgetTime - rememberFor)
	delete(t.failed, name)
	delete(t.members, name)
	t.orderly = t.orderly || len(t.members) == 0
	t.update()
	return true
}

// removeOldest removes and returns the key with the earliest time. There must be one.
func removeOldest[K comparable](times map[K]time.Time) K {
	oldest := slices.MinFunc(slices.Collect(maps.Keys(times)), func(a, b K) int { return times[a].Compare(times[b]) })
	delete(times, oldest)
	return oldest
}

// forgetOld removes members that failed or left long ago.
func (t *memberTable) forgetOld(now time.Time) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for name, since := range t.failed {
		if now.Sub(since) > rememberFor {
			delete(t.failed, name)
			delete(t.members, name)
			t.update()
		}
	}
	maps.DeleteFunc(t.left, func(_ run, since time.Time) bool { return now.Sub(since) > rememberFor })
}

// all returns all members.
func (t *memberTable) all() []Member {
	t.mu.Lock()
	defer t.mu.Unlock()
	return slices.Collect(maps.Values(t.members))
}

// lastDeath returns when the last of the failed members died. It returns zero if there is none, or if no member lives that could
// have reported the death.
func (t *memberTable) lastDeath() (last time.Time) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if !t.hasLiving() {
		return time.Time{}
	}
	for _, at := range t.failed {
		if at.After(last) {
			last = at
		}
	}
	return last
}

// anyAlive reports whether there is a member that has not failed.
func (t *memberTable) anyAlive() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.hasLiving()
}

// hasLiving is anyAlive for callers that hold the lock.
func (t *memberTable) hasLiving() bool { return len(t.members) > len(t.failed) }

// setMissing stores why the seeds and members that this node does not see could not be joined. An address that has failed before
// keeps its Since.
func (t *memberTable) setMissing(missing []*JoinError, now time.Time) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, e := range missing {
		e.Since = now
		if i := slices.IndexFunc(t.missing, func(before *JoinError) bool { return before.Address == e.Address }); i >= 0 {
			e.Since = t.missing[i].Since
		}
	}
	t.missing = missing
	t.judge()
}

// joinErrors returns why seeds and failed members could not be joined.
func (t *memberTable) joinErrors() []*JoinError {
	t.mu.Lock()
	defer t.mu.Unlock()
	errs := slices.Clone(t.missing)
	for _, m := range t.members {
		if m.State != Failed { // The member has arrived since the last attempt.
			errs = slices.DeleteFunc(errs, func(e *JoinError) bool { return e.Address == m.Gossip })
		}
	}
	for name := range t.failed {
		address := t.members[name].Gossip
		if !slices.ContainsFunc(errs, func(e *JoinError) bool { return e.Address == address }) {
			errs = append(errs, &JoinError{address, errNoAnswer, t.failed[name]}) // It has died since the last attempt.
		}
	}
	slices.SortFunc(errs, func(a, b *JoinError) int { return strings.Compare(a.Address, b.Address) })
	return errs
}

// update follows each change of members: it decides whether this node is alone, and makes a new View due. The caller must hold mu.
func (t *memberTable) update() {
	t.judge()
	t.touch()
}

// judge finds out whether this node is alone. The caller must hold the lock.
func (t *memberTable) judge() {
	t.alone.Store(!t.hasLiving() && !t.orderly && len(t.failed)+len(t.missing) > 0)
}

// touch makes a new View due.
func (t *memberTable) touch() {
	select {
	case t.changed <- struct{}{}:
	default:
	}
}
