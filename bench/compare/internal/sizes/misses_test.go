package sizes

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestNoCostIsPrintedAfterAMiss(t *testing.T) {
	const figures, omitted = "100 µs; 150 bytes", "omitted: nodes stalled"
	for _, call := range []struct {
		took, ago time.Duration
		degraded  bool
		want      string
	}{
		{49 * time.Millisecond, 0, false, figures},
		{50 * time.Millisecond, 0, false, omitted},
		{0, 9 * time.Second, true, omitted},
		{0, 10 * time.Second, true, figures},
	} {
		synctest.Test(t, func(t *testing.T) {
			var m misses
			m.noteCall(time.Now().Add(-call.took), call.degraded)
			time.Sleep(call.ago)
			phase := usage{seconds: 1, cpu: 1, bytes: 150 * customers, missed: m.since(time.Now())}
			if got := phase.costBeyond(usage{}).String(); got != call.want {
				t.Errorf("%+v: got %s", call, got)
			}
		})
	}
}
