// Package cluster decides groups of checks on the nodes that hold their partitions.
//
// Other programs may rely only on the names that tests/testdata/go-names.txt lists.
//
// # The way of a group
//
// The checks of a group share a partition, and its holder decides them together. Read decide.go
// and send.go along with these steps:
//
//  1. The store of [Cluster.NewStore] decides the groups whose partitions this node owns and holds.
//     It returns if there are no others.
//  2. It sends all other groups to the owners of their partitions, with one call to each node.
//  3. The owner is nearly always the holder, and decides. Otherwise it returns the name of the
//     holder, and this node calls that one.
//  4. If a node does not answer, this node calls the replica. If the owner had named the silent
//     node, it calls the owner again instead. The call says which node has failed. If it reaches
//     the replica, and the replica agrees, the replica takes over.
//  5. If owner and replica answer, but do not know the holder, this node asks all others for it. That
//     happens when both have just joined.
//  6. If no node decides the group, its reply says so, and [txn.OnUnreachable] determines what happens.
//
// There are no other retries and no sleeps, so the time of a call is bounded. holder.Path chooses
// the nodes. It skips an owner that is silent or slow, which heartbeats have shown before.
//
// A node that gets a group by step 3 or 4 may find that the partition has moved on. Then it passes
// the group on itself, or lets it wait until the move is complete. This is in route.go.
//
// # Order
//
// The groups of a call go to their nodes at the same time. Each node decides its groups in the
// order of the call, at one reading of the clock. So groups about the same count get the same
// results as if they came one after another.
//
// # Other parts
//
// Package holder decides which node holds a partition. It is a state machine without I/O. This
// package gives it clocks, locks and connections: beat.go ticks it, and peer.go sends its messages.
//
// The disk, the replicated records and backups are packages under internal/. parts.go creates them, and has the adapters through
// which they use a Cluster.
//
// # Costs
//
// No node owns more than 1.25 times its share of the partitions. Each node sends 20 heartbeats a second to each other
// node, so with 50 nodes, allow each 80 kB/s besides the traffic of its requests:
//
//	WEIR_TEST_EFFORT=full go test -v -run TestGrowth ./cluster -growth.nodes 50 -timeout 20m
//
// A batch waits for its slowest holder. Without billing days, all reported customers begin a period at the same
// instant, and every node gets each name. If a node is silent for 100 ms, the others keep a journal of their counters,
// and copy it to the replicas for ten seconds.
//
// An exhausted window without costs or wait hardly needs its holder: each node repeats the refusal from memory for up
// to a tenth of a second. Other kinds always ask the holder.
package cluster
