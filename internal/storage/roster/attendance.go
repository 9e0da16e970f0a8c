// Package roster finds the members that a cluster had before it stopped, and that have not returned. Their disks may have
// later counts than all others.
//
// Each node saves the members that it knows, and awaits them when it starts again. It stops awaiting a member that it meets, or
// that another node has met. The cluster has then run on without that member, and either has its counts or has reported them as
// lost. A starting node learns which members the others have met, so that knowledge outlives any rolling restart. Only a stop of
// all nodes erases it.
package roster

import (
	"hash/fnv"
	"maps"
	"slices"
)

// ID returns the hash by which snapshots and other nodes know a member.
func ID(name string) uint32 {
	h := fnv.New32a()
	h.Write([]byte(name))
	return h.Sum32()
}

// Attendance is what one node reports to the others about its [Roster]. It identifies members by their [ID].
type Attendance struct {
	Awaited []uint32 `json:"awaited,omitempty"` // Awaited has the members that the node still waits for.
	Met     []uint32 `json:"met,omitempty"`     // Met has the members that no node needs to wait for.
	// Renamed says that the node's disk is that of an awaited member, but does not say of which.
	Renamed bool              `json:"renamed,omitzero"`
	Names   map[uint32]string `json:"names,omitempty"` // Names has the names of the awaited members, as far as a disk has them.
}

// Absent returns the sorted names of the awaited members that no node has met. A name is empty if it is unknown. Each renamed
// node stands for one of the unknown members, which is left out.
func Absent(nodes []Attendance) []string {
	absent := make(map[uint32]string)
	for _, n := range nodes {
		for _, id := range n.Awaited {
			absent[id] = max(absent[id], n.Names[id])
		}
	}
	for _, n := range nodes {
		for _, id := range n.Met {
			delete(absent, id)
		}
	}
	names := slices.Sorted(maps.Values(absent))
	for _, n := range nodes {
		if n.Renamed && slices.Contains(names, "") {
			names = names[1:]
		}
	}
	return names
}
