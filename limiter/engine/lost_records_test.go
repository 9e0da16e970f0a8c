package engine_test

import (
	"fmt"
	"testing"
	"time"

	"weir/internal/records"
	"weir/limiter/engine"
	"weir/tests/kit/limitertest"
)

// lacksRecordsAfterLoss lets a node review the loss record of a peer that had a record from that instant, and has saved a second
// later.
func lacksRecordsAfterLoss(n *limitertest.Nodes, e *engine.Engine, newest time.Time) string {
	n.Clock.Advance(time.Minute)
	e.NoteLostRecords(newest, newest.Add(time.Second))
	time.Sleep(time.Second)
	e.ReviewLostRecords()
	return fmt.Sprint(e.LacksRecords())
}

func TestRunningNodeThatHasMissedTheLostRecordsKeepsTheLossRecord(t *testing.T) {
	limitertest.WithBuckets(t, "  "+reportedQuota, func(t *testing.T, n *limitertest.Nodes) {
		n.Ask("monthly", "acme", "")
		time.Sleep(time.Second)
		e := n.Next().Engine()
		e.ReviewLostRecords()
		n.Clock.Advance(time.Minute) // the node hangs, or is cut off, while its peer writes a record
		same(t, "it lacks records", lacksRecordsAfterLoss(n, e, n.Clock.Now()), "true")
	})
}

func TestNodeWhoseNewestRecordHasExpiredLacksNone(t *testing.T) {
	limitertest.WithBuckets(t, "  "+reportedQuota, func(t *testing.T, n *limitertest.Nodes) {
		e := n.Next().Engine()
		n.Ask("monthly", "acme", "")
		time.Sleep(time.Second)
		newest := e.Cluster.Records().NewestChange()
		n.Clock.Advance(100 * 24 * time.Hour)
		time.Sleep(2 * time.Minute)
		same(t, "the names", fmt.Sprint(e.Cluster.Records().Size(records.Names).Records), "0")
		same(t, "the record is there", fmt.Sprint(e.Cluster.Records().HasChangeBetween(newest, newest)), "false")
		e.ReviewLostRecords()
		same(t, "it lacks records", lacksRecordsAfterLoss(n, e, time.Unix(0, newest)), "false")
	})
}
