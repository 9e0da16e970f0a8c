package node

import (
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"time"

	"weir/tests/kit/apitest"
	"weir/tests/kit/testclock"
)

func TestUnseenPrimaryIsLoggedOnceAfterAMinute(t *testing.T) {
	for primary, want := range map[string]string{"limiter-1": "[0 1 1]", "a": "[0 0 0]", "": "[0 0 0]"} {
		t.Run(primary, func(t *testing.T) {
			t.Parallel()
			var log apitest.Log
			clock := testclock.New()
			n, err := openAlone(t, Config{Name: "a", Primary: primary, Now: clock.Now, Log: slog.New(slog.NewTextHandler(&log, nil))})
			if err != nil {
				t.Fatal(err)
			}
			n.checkTimer.stop()
			var warnings []int
			for _, step := range []time.Duration{59 * time.Second, time.Second, time.Hour} {
				clock.Advance(step)
				n.checkFaults(t.Context())
				warnings = append(warnings, strings.Count(log.String(), `level=WARN msg="no member has the name in --primary`))
			}
			same(t, "warnings", fmt.Sprint(warnings), want)
		})
	}
}
