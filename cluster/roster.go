package cluster

// A node's [roster.Roster] lists the members that it knows, including those from before its start. With it, the node finds out
// whether the cluster has restarted without a member. This file connects the roster to the view and to the other nodes.
//
// The node that stopped last may have later counts than all others, so the cluster waits for every member. It does not wait for a
// member that was renamed or dismissed, or that left while the others ran on. It does wait for a member that was listed as
// failed, because that node may have been cut off, and gone on counting.

import (
	"context"
	"time"

	"weir/internal/storage/roster"
	"weir/ring"
)

// awaitedMembers wraps the roster, and passes an operator's orders on to the failure detector too. The detector has its own list
// of awaited members, because it awaits a member until this node has seen it, whatever the other nodes have seen.
type awaitedMembers struct {
	// Roster lists the members that this node knows, and which of those from before its start have not returned.
	*roster.Roster
	// c is the cluster, whose failure detector gets the orders to stop awaiting members.
	c *Cluster
}

// Forget stops awaiting a member, and reports whether that member was awaited.
func (a awaitedMembers) Forget(name string) bool {
	// The detector comes first, because a change of the roster saves both lists.
	inDetector := a.c.peers.ForgetAwaited(a.c.now(), name)
	inRoster := a.Roster.Forget(name)
	if inDetector {
		a.c.tick(a.c.now(), func(int) bool { return true }) // Tick now, so that the next answer is not degraded.
	}
	return inDetector || inRoster
}

// Dismiss stops awaiting all members.
func (a awaitedMembers) Dismiss() {
	a.c.peers.DismissAwaited(a.c.now())
	a.Roster.Dismiss()
}

// seeMembers passes the members of a new view to the roster.
func (c *Cluster) seeMembers(view *ring.View) {
	var others []roster.Member
	for _, m := range view.Members() {
		if m.Name != c.self.Name {
			others = append(others, roster.Member{Name: m.Name, Decides: m.State == ring.Active})
		} else if m.State == ring.Active {
			c.roster.Arrive()
		}
	}
	c.roster.See(others)
}

// reviewRoster asks the other nodes whether they have met the members that this node awaits. It gives those members up once their
// counts have expired.
func (c *Cluster) reviewRoster() {
	if !c.roster.Awaits() {
		return
	}
	lasts := roster.AwaitAtLeast
	if c.config.CountsLast != nil {
		lasts = max(lasts, c.config.CountsLast())
	}
	c.roster.Expire(time.Duration(c.now()), lasts)
	ctx, cancel := context.WithTimeout(context.Background(), sendTimeout)
	defer cancel()
	c.learnAttendance(c.statusOfOthers(ctx, attendanceOnly))
}

func (c *Cluster) learnAttendance(others map[string]MemberStatus) {
	var all []roster.Attendance
	for _, s := range others {
		all = append(all, s.Attendance)
	}
	c.roster.Learn(all)
}
