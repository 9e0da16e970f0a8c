package activity

import (
	"fmt"
	"testing"
	"time"

	"weir/tests/kit/pin"
)

func TestHistoryBetweenNodesNeverChanges(t *testing.T) {
	pin.JSON[reply](t, `{"state":{"replication_lag":0.5,"moving":1},"until":2,"steps":[{"step":3}],`+
		`"earlier":{"from":4,"steps":{"n1":[{"step":5}]}},"started":"2027-01-01T00:00:00Z"}`)
	pin.JSON[step](t, `{"step":1,"allowed":2,"refused":3,"degraded":4,"calls":[5],"buckets":{"a":6},"shadow":{"a":7},"callers":{"a":8},`+
		`"keys":{"a":9},"unlisted":{"a":10},"shadow_callers":{"a":11},"shadow_keys":{"a":12},"skipped":{"a":13},"rejected":{"a":14},`+
		`"served":{"a":15},"dropped":16,"sampled":17,"busy":{"a":18},"networks":{"a":19},"anonymous":{"a":20},`+
		`"accounts":{"a":"b"},"addresses":{"a":"c"}}`)
	pin.Equal(t, "the key of a request's own beginning", sinceKey, "")
	pin.Equal(t, "the time that a step's number counts", Step, 5*time.Second)
	pin.Equal(t, "the durations that the positions in calls stand for", fmt.Sprint(bounds),
		"[25µs 50µs 100µs 250µs 500µs 1ms 2.5ms 5ms 10ms 25ms 50ms 100ms 250ms]")
}
