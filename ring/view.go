package ring

import (
	"cmp"
	"encoding/binary"
	"slices"

	"github.com/dchest/siphash"
)

// State is the state of a member.
type State uint8

const (
	Joining State = iota // A joining member owns no partitions yet.
	Active               // An active member owns partitions.
	Leaving              // A leaving member owns no partitions any more, but still answers.
	Failed               // A failed member was found dead, and has not come back.
)

// String returns the state for operators.
func (s State) String() string { return [...]string{"joining", "active", "leaving", "failed"}[s] }

// Member describes one node.
type Member struct {
	// Name identifies the node in the cluster, and determines which partitions it owns.
	Name string
	// Boot is a random number that distinguishes the runs of a node. Each start chooses another one.
	Boot uint64
	// State says whether the node is joining, active, leaving or failed. Only active members own partitions.
	State State
	// Gossip, RPC, HTTP and Admin are the host:port of each listener, as others reach it.
	Gossip string
	RPC    string
	HTTP   string
	Admin  string
	// Version is the release of weir that the node runs, for operators.
	Version string
	// Policy is the hash of the policy that the node uses. It reveals nodes that enforce different limits.
	Policy string
	// Zone is the node's availability zone, or "". Gossip does not carry it, so [View.WithZones] adds it.
	Zone string
}

// View is the membership at one moment, with the placement that follows from it. It is
// immutable.
type View struct {
	// digest is a hash of everything that the placement depends on. Views with the same digest agree on all owners and replicas.
	digest uint64
	// members is sorted by name.
	members []Member
	// primary is the name of the member that owns every partition, or "" if the hash ring places the owners.
	primary string
	// owners has the owner of each partition. Like successors and replicas, it holds indexes into members, or noOwner.
	owners [Partitions]int16
	// successors has the member that owns each partition next if its owner fails.
	successors [Partitions]int16
	// replicas equals successors, except where [View.placeReplicas] has chosen a member outside the owner's zone.
	replicas [Partitions]int16
}

// NewView returns the view of the members, in any order. If two have the same name, the higher boot
// wins.
func NewView(members []Member) *View {
	v := &View{members: slices.Clone(members)}
	slices.SortFunc(v.members, func(a, b Member) int {
		return cmp.Or(cmp.Compare(a.Name, b.Name), cmp.Compare(b.Boot, a.Boot))
	})
	v.members = slices.CompactFunc(v.members, func(a, b Member) bool { return a.Name == b.Name })
	v.digest = digest(v.members)
	v.owners, v.successors = place(v.members)
	v.placeReplicas()
	return v
}

// digest returns a hash of everything that the placement depends on.
func digest(members []Member) uint64 {
	active := binary.BigEndian.AppendUint64(nil, Format)
	for _, m := range members {
		if m.State == Active {
			active = binary.AppendUvarint(active, uint64(len(m.Name)))
			active = append(active, m.Name...)
			active = binary.BigEndian.AppendUint64(active, m.Boot)
			if m.Zone != "" {
				// The 0 separates a zone from the next member, because no name has the length 0.
				active = binary.AppendUvarint(append(active, 0), uint64(len(m.Zone)))
				active = append(active, m.Zone...)
			}
		}
	}
	return siphash.Hash(0, 0, active)
}

// Without returns a view with the same members, in which the named ones own and replicate nothing.
func (v *View) Without(names []string) *View {
	if len(names) == 0 {
		return v
	}
	members := slices.Clone(v.members)
	for i, m := range members {
		if slices.Contains(names, m.Name) {
			members[i].State = Joining
		}
	}
	without := NewView(members).WithPrimary(v.primary)
	without.members = v.members
	return without
}

// WithOtherPolicy returns the active members whose policy differs from that of the named one.
func (v *View) WithOtherPolicy(name string) (others []Member) {
	member, _ := v.Member(name)
	for _, m := range v.members {
		if m.State == Active && m.Policy != member.Policy {
			others = append(others, m)
		}
	}
	return others
}

// Digest identifies the placement: nodes with the same digest agree on all owners and replicas.
func (v *View) Digest() uint64 { return v.digest }

// Members returns all members, sorted by name. The caller must not change them.
func (v *View) Members() []Member { return v.members }

// Member returns the member with the name.
func (v *View) Member(name string) (Member, bool) {
	i, ok := slices.BinarySearchFunc(v.members, name, func(m Member, name string) int { return cmp.Compare(m.Name, name) })
	if !ok {
		return Member{}, false
	}
	return v.members[i], true
}

// Owner returns the index in Members of the partition's owner; ok is false if
// no member is active.
func (v *View) Owner(partition uint32) (i int, ok bool) {
	i = int(v.owners[partition])
	return i, i != noOwner
}

// Replica returns the index in Members of the partition's replica. ok is false if fewer than two
// members are active.
func (v *View) Replica(partition uint32) (i int, ok bool) {
	i = int(v.replicas[partition])
	return i, i != noOwner
}

// Owned returns how many partitions the member owns.
func (v *View) Owned(name string) int { return v.count(&v.owners, name) }

// ReplicasAt returns how many partitions the member is the replica of.
func (v *View) ReplicasAt(name string) int { return v.count(&v.replicas, name) }

func (v *View) count(assigned *[Partitions]int16, name string) int {
	n := 0
	for _, i := range assigned {
		if i != noOwner && v.members[i].Name == name {
			n++
		}
	}
	return n
}
