package ask

import (
	"testing"
	"time"
)

func TestNoteStatesDebtAndEndOfPeriod(t *testing.T) {
	now := time.Date(2026, 1, 1, 12, 0, 0, 3e6, time.Local)
	for want, b := range map[string]bucket{
		"in debt by about 3, free again in 40s": {Limit: 1, Debt: 3, RetryAfter: 40, ResetAfter: 40},
		"":                                      {Limit: 100, RetryAfter: 1800, ResetAfter: 3600},
		"7 used, all back by 2026-01-02 00:00:00 " + now.Format("MST"): {Limit: 10, Used: new(int64(7)), ResetAfter: 43200},
	} {
		if got := b.note(now); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
