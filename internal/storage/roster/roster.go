package roster

import (
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// AwaitAtLeast is how long a node awaits members even if their counts expire sooner.
const AwaitAtLeast = time.Hour

// maxMet bounds the number of members that a roster remembers having met. It forgets the earliest first.
const maxMet = 1024

// A Roster is one node's list of the cluster's members: which of them it sees, which it has met, and which it still awaits. A
// member is met once it has been seen active, or need not return. A Roster is safe for concurrent use.
type Roster struct {
	self   string      // self is the name of this node.
	awaits atomic.Bool // awaits says that awaited is not empty. It can be read without mu.

	mu      sync.Mutex // mu protects the fields below.
	members []string   // members has the names of all other members in the view, including failed ones.
	// awaited maps the ID of each member that has not returned to its name, or to "" if that is unknown. None of these IDs is in met.
	awaited map[uint32]string
	// met has the IDs of the members that this node or another one has met, the latest last. It includes those that need not return.
	met     []uint32
	renamed bool // renamed says that this node's disk is that of an awaited member, but does not say of which.
	// until is when the counts of the awaited members will have expired, on the clock that Expire is given. It is 0 until Expire sets it.
	until time.Duration
}

// Member is another member of a view.
type Member struct {
	Name    string
	Decides bool // Decides says that the member is active, so the others get the counts of its disk.
}

// New returns the roster of a node that awaits no member.
func New(self string) *Roster { return &Roster{self: self, awaited: make(map[uint32]string)} }

// Saved returns what the node's disk needs for [Roster.Resume]: all members that it sees or awaits.
func (r *Roster) Saved() Saved {
	r.mu.Lock()
	defer r.mu.Unlock()
	s := Saved{Self: r.self, Members: slices.Clone(r.members)}
	for id, name := range r.awaited {
		if name == "" {
			s.Unnamed = append(s.Unnamed, id)
		} else {
			s.Members = append(s.Members, name)
		}
	}
	slices.Sort(s.Members)
	slices.Sort(s.Unnamed)
	s.Members = slices.Compact(s.Members)
	return s
}

// Saved is a roster as a disk stores it. A disk that has only IDs yields only Unnamed, which then includes that disk's own node.
type Saved struct {
	Self    string   `json:"self"`
	Members []string `json:"members,omitempty"`
	Unnamed []uint32 `json:"unnamed,omitempty"`
}

// Resume makes a starting node await the members of its disk.
func (r *Roster) Resume(s Saved) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, id := range s.Unnamed {
		r.awaited[id] = ""
	}
	for _, name := range s.Members {
		r.awaited[ID(name)] = name
	}
	delete(r.awaited, ID(r.self))
	switch {
	case s.Self == "":
		r.renamed = !slices.Contains(s.Unnamed, ID(r.self))
	case s.Self != r.self:
		r.meet(ID(s.Self)) // The node was renamed, and has the counts of its former name.
	}
	r.review(nil)
}

// See notes the other members of a new view.
func (r *Roster) See(members []Member) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.members = r.members[:0]
	for _, m := range members {
		r.members = append(r.members, m.Name)
		if m.Decides {
			r.meet(ID(m.Name))
		}
	}
	r.review(nil)
}

// Arrive notes that this node is active, so that its attendance lists it as met. Another node that first sees this one leaving
// could not know otherwise whether it hands its counts over, or was stopped while it started.
func (r *Roster) Arrive() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.meet(ID(r.self))
}

// Learn adds what other nodes know to the roster: the members that they have met, and the members that they await.
func (r *Roster) Learn(others []Attendance) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, other := range others {
		for _, id := range other.Met {
			r.meet(id)
		}
	}
	for _, other := range others {
		for _, id := range other.Awaited {
			if id != ID(r.self) && !slices.Contains(r.met, id) {
				r.awaited[id] = max(r.awaited[id], other.Names[id])
			}
		}
	}
	r.review(others)
}

// Forget stops awaiting a member, and reports whether that member was awaited.
func (r *Roster) Forget(name string) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if _, awaited := r.awaited[ID(name)]; !awaited {
		return false
	}
	r.meet(ID(name))
	r.review(nil)
	return true
}

// Dismiss stops awaiting all members.
func (r *Roster) Dismiss() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.dismiss()
}

// Expire dismisses the awaited members once their counts have expired. Call it regularly while [Roster.Awaits] is true. now is a
// reading of a steady clock, and countsLast is how long counts last from now on.
func (r *Roster) Expire(now, countsLast time.Duration) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.until == 0 {
		r.until = now + countsLast
	}
	if now >= r.until {
		r.dismiss()
	}
}

// Awaits reports whether the node awaits a member. It takes no lock.
func (r *Roster) Awaits() bool { return r.awaits.Load() }

// Attendance returns what the node reports to the others.
func (r *Roster) Attendance() Attendance {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.attendance()
}

func (r *Roster) attendance() Attendance {
	a := Attendance{Met: slices.Clone(r.met), Renamed: r.renamed}
	if len(r.awaited) > 0 {
		a.Awaited = slices.Sorted(maps.Keys(r.awaited))
		a.Names = maps.Clone(r.awaited)
	}
	return a
}

// meet notes that no node needs to wait for a member any more. The caller must hold mu.
func (r *Roster) meet(id uint32) {
	delete(r.awaited, id)
	if slices.Contains(r.met, id) {
		return
	}
	if len(r.met) == maxMet {
		r.met = r.met[1:]
	}
	r.met = append(r.met, id)
}

// review ends the wait if no member is absent. Any members that are still awaited are then the former names of renamed nodes. The
// caller must hold mu.
func (r *Roster) review(others []Attendance) {
	if len(Absent(append(slices.Clip(others), r.attendance()))) == 0 {
		r.dismiss()
		return
	}
	r.awaits.Store(len(r.awaited) > 0)
}

func (r *Roster) dismiss() {
	for id := range r.awaited {
		r.meet(id)
	}
	r.renamed = false
	r.until = 0
	r.awaits.Store(false)
}
