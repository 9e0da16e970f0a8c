package cluster

// A node finds out with its [roster.Roll] whether the cluster has restarted without a member. This file connects the
// roll to the view and the other nodes.

import (
	"context"
	"time"

	"weir/internal/storage/roster"
	"weir/ring"
)

// awaitAtLeast is how long a node awaits members even if their counts expire sooner.
const awaitAtLeast = time.Hour

// seeMembers shows the roll a new view.
func (c *Cluster) seeMembers(view *ring.View) {
	var others []roster.Member
	for _, m := range view.Members() {
		if m.Name != c.self.Name {
			others = append(others, roster.Member{Name: m.Name, Decides: m.State == ring.Active})
		} else if m.State == ring.Active {
			c.roll.Arrive()
		}
	}
	c.roll.See(others)
}

// reviewRoll asks the other nodes about the members that this one awaits, until their counts have expired.
func (c *Cluster) reviewRoll() {
	if !c.roll.Awaits() {
		return
	}
	lasts := awaitAtLeast
	if c.config.CountsLast != nil {
		lasts = max(lasts, c.config.CountsLast())
	}
	c.roll.Expire(time.Duration(c.now()), lasts)
	ctx, cancel := context.WithTimeout(context.Background(), sendTimeout)
	defer cancel()
	c.learnAttendance(c.statusOfOthers(ctx, attendanceOnly))
}

func (c *Cluster) learnAttendance(others map[string]MemberStatus) {
	var all []roster.Attendance
	for _, s := range others {
		all = append(all, s.Attendance)
	}
	c.roll.Learn(all)
}
