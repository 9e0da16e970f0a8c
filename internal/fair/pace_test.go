package fair

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestPacerRestsLongerWhileTheCoresAreBusy(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const ms = time.Millisecond
		var p Pacer
		for i, step := range []struct{ work, late, rest time.Duration }{
			{0, 0, 0}, {ms, 0, 0}, {ms, 0, ms}, {ms, 0, 0}, {19 * ms, 0, 10 * ms}, {time.Second, 0, 200 * ms},
			{2 * ms, ms, 2 * ms}, {2 * ms, 3 * ms, 8 * ms}, {100 * ms, 5 * ms, 200 * ms},
		} {
			p.sleep = func(d time.Duration) { time.Sleep(d + step.late) }
			time.Sleep(step.work)
			began := time.Now()
			p.Rest()
			if rest := time.Since(began); rest != step.rest {
				t.Errorf("step %d: rested %v, want %v", i, rest, step.rest)
			}
		}
	})
}
