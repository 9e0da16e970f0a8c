package cluster

// A node finds out with its [roster.Roll] whether the cluster has restarted without a member. This file connects the
// roll to the view, the disk and the other nodes.

import (
	"context"
	"time"

	"github.com/go-json-experiment/json"

	"weir/internal/roster"
	"weir/ring"
)

// awaitAtLeast is how long a node awaits members even if their counts expire sooner.
const awaitAtLeast = time.Hour

// seeMembers shows the roll a new view.
func (c *Cluster) seeMembers(view *ring.View) {
	var others []roster.Member
	for _, m := range view.Members() {
		if m.Name != c.self.Name {
			others = append(others, roster.Member{Name: m.Name, Decides: m.State == ring.Active || m.State == ring.Leaving})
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

// saveRoll adds the roll to the change log, unless that has it already. The caller must hold disk.mu.
func (c *Cluster) saveRoll(frame []byte) error {
	text, err := json.Marshal(c.roll.Saved())
	if err != nil || string(text) == c.disk.roll {
		return err
	}
	c.disk.roll = string(text) // the writer keeps a frame until the disk has it
	return c.disk.writer.Append(rollFrame, append(frame, text...))
}

// savedRoll returns the roll of a disk. A snapshot without its change log has only the roster, as do the files of
// release 0.5 and earlier.
func (s *stored) savedRoll() (saved roster.Saved) {
	if json.Unmarshal(s.roll, &saved) != nil {
		return roster.Saved{Unnamed: s.roster}
	}
	return saved
}
