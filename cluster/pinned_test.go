package cluster

import (
	"testing"

	"weir/tests/kit/pin"
)

func TestQueriesNeverChange(t *testing.T) {
	pin.Query(t, blocksQuery, "blocks", "entries", "entries")
	pin.Query(t, dismissQuery, "dismiss", "", "3")
	pin.Query(t, forgetQuery, "forget", "n1", "forgotten")
	pin.Query(t, dropQuery, "junk", `{"up_to":1,"last":{"age":2,"lot":3},"salt":4,"purge":true,"dry_run":true}`, "5")
	pin.Query(t, statusQuery, "status", "", `{"live_buckets":1,"faults":[{"kind":"full","text":"x","since":"2027-01-01T00:00:00Z"}],`+
		`"clock":"2027-01-02T00:00:00Z","slow":["n2"],"unreachable":{"n3":"refused"},"one_way":["n4"],`+
		`"loss":{"partitions":2,"at":"2027-01-03T00:00:00Z","until":"2027-01-04T00:00:00Z"},`+
		`"attendance":{"awaited":[3],"met":[4],"renamed":true,"names":{"3":"n5"}},"restoring":true,"unmerged":5,"files_intact":true,`+
		`"headroom_unknown":true,"large_partition":"y","memory":6,"lacks_storage":true}`)
	pin.Equal(t, "the answer of a node that has forgotten a member", forgotten, "forgotten")
	pin.Equal(t, "the parts of a status", [...]string{clockOnly, attendanceOnly}, [...]string{"clock", "attendance"})
}
