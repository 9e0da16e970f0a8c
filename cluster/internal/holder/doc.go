// Package holder determines which node decides each partition, while nodes join, leave and fail.
//
// Nodes can disagree about the membership for a moment, so the view alone must not determine
// which node serves a partition. Instead, each partition has a lease. The node with the lease
// (the holder) decides, and all others forward calls to it. The holder sends its changes to one
// replica every 50 ms.
//
// Unlike most leases, this one never expires, and the holder does not renew it. The holder keeps
// it until it grants it to another node, or learns of a better claim.
//
// # Planned handover
//
// When the view assigns a partition to another node, the owner, the holder passes the lease on:
//
//  1. It copies the partition to the owner, and keeps deciding.
//  2. When the copy is complete, it revokes the old replica. Then the owner becomes the replica. So
//     there are never two replicas.
//  3. When the owner's own view agrees, the holder stops deciding, and sends the lease together with
//     the last changes. Calls wait for this one round trip. The old holder becomes the replica.
//     If calls overtake the grant for longer than the forward timeout, it takes the lease back.
//  4. The new holder builds a replica where the view wants it, and then lets the others delete
//     their copies.
//
// # Failures
//
// If the holder fails, only its replica may take the lease. It does so when the holder is silent and
// gossip reports it as failed, or when a call to the holder has failed and the replica cannot reach it
// either. The replica increases the epoch of the lease, so the old holder notices when it returns: it
// steps down and offers its copy, which the new holder merges, see package merge. After a network split there may be two
// holders: the lower epoch steps down in the same way.
//
// A node that was paused cannot know whether another one has taken over. Before it decides
// anything, it asks its replica, and if necessary all nodes. It goes on alone only if all others
// are dead or have been silent for three seconds.
//
// If neither the holder nor the replica is known, the owner asks all nodes. It opens the partition
// only when all of them have answered or are dead, with the copies that are left. Calls do not
// wait for slow nodes, but the survey does, and every repeated question backs off. Without a call,
// the owner first gives joining members a moment, because they may become the owner.
//
// # The health of a peer
//
// The [Detector] has these verdicts. The times are those of the default forward timeout, see package
// timing. Those with a star double while either node is overloaded.
//
//	verdict       threshold                                     consequence
//	late          4 heartbeats in a row took 40 ms*, over       it is reported, but keeps its partitions
//	              at least 300 ms*
//	silent        no frame for 150 ms*                          its replica takes over if a survey suggests it
//	slow          late, and 4 heartbeats took 100 ms*. Or late  calls stop waiting for it; lasts until it has
//	              for 10 s, unless it is overloaded             not been late for a second
//	deaf          no answer to a heartbeat for 700 ms           calls stop waiting for it
//	unresponsive  silent, or slow unless it finds this node     it gets no lease; see verdict.go for details
//	              slow too, or this node leaves
//	circuit open  silent or slow, or its connection broke       calls go to its replica first, unless both are slow
//	failed        a call failed, and it is unresponsive or      its replica takes over
//	              has failed the replica's own call
//	unreachable   active, but no answer to a heartbeat for 3 s  another node gets its copies
//	replaced      the view shows a later run of it              it is gone, and surveys say so
//	gone          not alive in the view, and no frame for       its replica takes over without a call, and
//	              100 ms*, or 3 s if it was never in a view     partitions open without its answer
//	missing       Failed by gossip, awaited after a restart,    holders keep a journal for a later merge
//	              slow, or no frame for 100 ms*
//
// If most peers answer late, even once, the node suspects itself. Then it gives up on no slow peer, silence takes 300 ms, and
// its own failed call proves nothing. late.go has the states of a peer and of this node in one diagram, verdict.go what
// follows from both, and pause.go how a node notices its own stalls.
//
// The times allow for two things that are no failure. A CPU limit can stop a process for most of every 100 ms. And Linux
// repeats a lone lost packet after 200 ms, which a node lowers to 50 ms for its own packets from Linux 6.15 on.
//
// # A slow node
//
// The replicas of a slow node decide until it has not been late for a second. They mark their answers as degraded
// until its counts have arrived or it falls silent, or for about half a second if it offers none. In the first half
// second, on_unreachable may decide a few calls. A slow node also sends its own callers' requests to its replicas.
//
// If most nodes are slow, no replica takes over. A start, join, leave or merge then either finishes or causes a fault,
// and from three times the timeout on there is always a fault. From round trips of about a second on, gossip keeps
// reporting nodes as failed. A partition without a holder for five seconds causes the fault "unheld". /readyz ignores
// that fault, so that a rolling restart cannot stall.
//
// If all nodes hang and resume seconds apart, many of the charges of that time may be lost. A resumed holder's first
// answer is degraded if no other node has replied. A node discards calls that a split has held back for two seconds.
// Nodes look for missing nodes every one to two seconds. The release of a slot that the replica does not have yet is
// answered at once.
//
// # Invariants
//
// Each of these holds for every partition. TestRandomSchedules checks 1 to 7 in simulated clusters, see
// check_test.go. The tests in parentheses each pin one case, or search schedules of their own.
//
//  1. The epoch that a running node knows never falls (TestRefusalNeitherLowersAnEpochNorChangesALease).
//  2. While no node or link fails, there is at most one holder (TestRefusedGrantIsNeverAcceptedLater) and at most
//     one replica (TestOldReplicaIsRevokedBeforeTheGrant), however nodes join, leave and restart.
//  3. A crash never makes two nodes decide at the same time (TestNoCallFailsIfOneNodeFails). A split or a
//     slow node can.
//  4. A holder that was replaced during its pause decides nothing more, unless it is also cut off
//     (TestResumedHolderStepsDownBeforeItDecides).
//  5. A handover loses no unit (TestGrantIncludesUpdatesInFlight). A takeover loses none that the replica has
//     acknowledged (TestNoCallFailsIfOneNodeFails).
//  6. A count exceeds its limit, or lacks admitted units, only by what the next section explains
//     (TestCountsEqualTheLedger).
//  7. Once failures end and views agree, the owner is the only holder, the replica is where the view wants it and has
//     the same words, and no other node has a copy (TestLeaseFollowsTheOwner, TestTwoHoldersMergeAfterASplit).
//  8. However slow the answers to a survey are, no node opens a partition whose lease a reachable node has
//     (TestSlowSurveysGiveNoPartitionASecondHolder).
//  9. A call is forwarded at most four times, even if nodes name each other as the holder
//     (TestPassedOnCallEndsAfterFourHops, in package cluster).
//
// # What cannot be guaranteed
//
// If the holder fails, the replica does not know what the holder admitted since the last update
// ([Status].Admitted), so counts may admit that much again. During a network split, each side
// may admit the whole limit. If the holder and the replica are lost together, counts start empty
// until one of them returns with its disk.
//
// # Terms
//
//	run             one life of a node's process. A restart begins a new run with another boot number
//	owner           the node to which the view assigns a partition. It becomes the holder as soon as it can
//	copy            a partition's counts at a node without the lease. Only the replica's copy may take over
//	word            the 64 bits of a count: an instant, or a tally with a number of units
//	counter         a count that keeps a number of units, as the kinds period, fixed and rolling do
//	lineage         the numbered history of a partition's counts, which makes merges exact; see package merge
//	offer           the transfer of a copy to the holder, which merges it
//	survey          the question to all nodes which of them has the partition
//	steady clock    the clock for timeouts, which is never set. Its readings are called now
//	deciding clock  the clock to which the instants in words refer. Its readings are called at
//
// # Reading the code
//
// The package does no I/O and starts no goroutines, so that tests can simulate thousands of
// clusters. A [Partition] is one node's part in one partition: calls, messages and ticks go in,
// and an [Out] with messages and routed calls comes out. Its methods are grouped by the role of
// the node: see lease.go for the holder, grant.go for the handover, copy.go for copies and
// replicas, confirm.go for paused nodes, and survey.go and recovery.go for lost partitions.
// flow.go paces the batches to each peer.
// update.go keeps copies in step with their lineage, merge.go and local.go merge them, journal.go notes
// corrections for that, and unsaved.go feeds the disk.
// [Peers] has what all partitions share: the view and the failure [Detector].
//
// Begin with role.go, which has the roles and their legal changes, and with the conversations in
// testdata: a handover, a crash, a pause and a survey, message by message.
package holder
