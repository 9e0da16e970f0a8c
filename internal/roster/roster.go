// Package roster finds the members that a cluster had before a restart, and that have not returned. Their disks may have
// later counts than all others.
package roster

import "slices"

// Attendance is what one node knows. Members are hashes of their names.
type Attendance struct {
	Awaited []uint32 `json:"awaited,omitempty"` // in the roster of its disk, but not seen since its start
	Met     []uint32 `json:"met,omitempty"`     // seen since its start
	Renamed bool     `json:"renamed,omitzero"`  // its disk is that of an awaited member
}

// Absent returns the number of awaited members that no node has seen. A member that a running node has seen has left
// its counts with the others.
func Absent(nodes []Attendance) int {
	absent, renamed := make(map[uint32]bool), 0
	for _, n := range nodes {
		for _, member := range n.Awaited {
			if !slices.ContainsFunc(nodes, func(other Attendance) bool { return slices.Contains(other.Met, member) }) {
				absent[member] = true
			}
		}
		if n.Renamed {
			renamed++
		}
	}
	return max(len(absent)-renamed, 0)
}
