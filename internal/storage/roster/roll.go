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

// maxMet bounds the members that a roll remembers to have met. It forgets the earliest first.
const maxMet = 1024

// Roll is what one node knows about the members. It is safe for concurrent use.
type Roll struct {
	self   string
	awaits atomic.Bool // awaited is not empty

	mu      sync.Mutex
	members []string          // all others in the view, also failed ones
	awaited map[uint32]string // with their names, where known; none of them is in met
	met     []uint32          // by this node or by another one, the latest last; also those that need not return
	renamed bool              // see Attendance.Renamed
	until   time.Duration     // when the counts of the awaited will have expired; 0 until Expire sets it
}

// Member is another member of a view.
type Member struct {
	Name    string
	Decides bool // it is active, so the others get the counts of its disk
}

// NewRoll returns the roll of a node that awaits nobody.
func NewRoll(self string) *Roll { return &Roll{self: self, awaited: make(map[uint32]string)} }

// Saved returns what the node's disk needs for [Roll.Resume]: all members that it sees or awaits.
func (r *Roll) Saved() Saved {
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

// Saved is a roll on a disk. A disk without names has only Unnamed, with its own node among them.
type Saved struct {
	Self    string   `json:"self"`
	Members []string `json:"members,omitempty"`
	Unnamed []uint32 `json:"unnamed,omitempty"`
}

// Resume makes a starting node await the members of its disk.
func (r *Roll) Resume(s Saved) {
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
		r.meet(ID(s.Self)) // this node has its counts
	}
	r.review(nil)
}

// See notes the other members of a new view.
func (r *Roll) See(members []Member) {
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

// Arrive notes that this node decides, and so reports that to the others. A node that first sees it leaving cannot
// know whether it hands its counts over, or was stopped while it started.
func (r *Roll) Arrive() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.meet(ID(r.self))
}

// Learn takes over whom other nodes have met, and whom they await.
func (r *Roll) Learn(others []Attendance) {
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

// Forget stops awaiting a member, and reports whether the node did.
func (r *Roll) Forget(name string) bool {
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
func (r *Roll) Dismiss() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.dismiss()
}

// Expire dismisses the awaited members once their counts have expired. Call it regularly while the node [Roll.Awaits]
// any, with a steady clock and the time for which counts last from now on.
func (r *Roll) Expire(now, countsLast time.Duration) {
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
func (r *Roll) Awaits() bool { return r.awaits.Load() }

// Attendance returns what the node tells the others.
func (r *Roll) Attendance() Attendance {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.attendance()
}

func (r *Roll) attendance() Attendance {
	a := Attendance{Met: slices.Clone(r.met), Renamed: r.renamed}
	if len(r.awaited) > 0 {
		a.Awaited = slices.Sorted(maps.Keys(r.awaited))
		a.Names = maps.Clone(r.awaited)
	}
	return a
}

func (r *Roll) meet(id uint32) {
	delete(r.awaited, id)
	if slices.Contains(r.met, id) {
		return
	}
	if len(r.met) == maxMet {
		r.met = r.met[1:]
	}
	r.met = append(r.met, id)
}

// review ends the wait if nobody is absent. The members that are left are then the former names of renamed nodes.
func (r *Roll) review(others []Attendance) {
	if len(Absent(append(slices.Clip(others), r.attendance()))) == 0 {
		r.dismiss()
		return
	}
	r.awaits.Store(len(r.awaited) > 0)
}

func (r *Roll) dismiss() {
	for id := range r.awaited {
		r.meet(id)
	}
	r.renamed = false
	r.until = 0
	r.awaits.Store(false)
}
