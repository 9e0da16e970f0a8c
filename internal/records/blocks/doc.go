// Package blocks implements the replicated set of blocked callers. The last writer wins.
// The package does no I/O and has no clock.
//
// There are few blocks, so every node has all of them, and decides by itself whether a caller is blocked. A set has one [Entry]
// for each caller, with the latest [Change]. Lifting or shortening a block is also a change, and replaces the entry. The set
// keeps that entry until no older block can be in force any more. So a node that missed the change cannot bring the block back.
//
// Nodes exchange their entries, and [Set.Merge] keeps the later change of each caller. All
// nodes end with the same set, in whatever order and how often they exchange. Clocks
// decide which of two changes is later, and they may differ. But a change is always later
// than all changes that its node knew of.
//
// # Time
//
// The end of a block is an instant on the clock of the node that stores the entry. Nodes
// exchange remaining durations. So on the receiver a block ends later by the time that the
// message took, and never earlier. Of two copies of one change the set keeps the earlier
// end, so repeated exchanges do not add up. [Set.Digest] covers which callers are blocked.
// If two nodes disagree about the end of a block, their digests differ as soon as it ends
// on one of them, and the next exchange ends it on the other.
//
// A snapshot does not show how long a node was down, because the wall clock may be wrong
// after a restart. The original entry of any node that kept running therefore replaces a
// restored one. If all nodes were down, the latest end counts. So a clock that is ahead
// ends no block as long as another node's clock is right. A clock that is behind extends a
// block by at most the time that its node was down.
package blocks
