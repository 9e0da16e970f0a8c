// Package ring implements membership and placement: which nodes there are, and which of them
// owns each partition.
//
// Other programs may rely only on the names that tests/testdata/go-names.txt lists.
//
// A [View] is the membership at one moment, with the owner of each partition and its replica,
// the member that would own the partition if the owner were gone. If both are in one availability
// zone, a member outside it is the replica instead. A View is a pure function of the members, so
// nodes that know the same members agree without asking each other.
//
// A [Ring] is one node's part in the gossip. It announces this node, and builds a new View a
// moment after members have changed. It never stops trying to reach seeds and members that it
// misses, because gossip alone never heals a split. Members with another protocol, and those
// whose name is in use at another address, are refused by both sides.
//
// Gossip is by hashicorp/memberlist, which only gossip.go, delegate.go, acks.go and unfinished.go import. Placement is by
// buraksezer/consistent, which only placement.go imports.
package ring
