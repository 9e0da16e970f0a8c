package preview_test

import (
	"testing"
	"time"

	"weir/internal/customers/preview"
	"weir/internal/engine"
	"weir/internal/testkit/limitertest"
)

func TestLossSparesOnlyPeriodsThatBeganAfterIt(t *testing.T) {
	day := func(text string) time.Time {
		at, _ := time.Parse(time.DateOnly, "2026-"+text)
		return at
	}
	limitertest.WithBuckets(t, "  m: {limit: 5, period: month, key: [params.org], report: true}", func(t *testing.T, s *limitertest.Nodes) {
		for _, c := range []struct {
			what, first, until, at string
			previous, want         bool
		}{
			{"its own month", "01-29", "03-01", "01-31", false, false},
			{"the next month", "01-29", "03-01", "02-01", false, true},
			{"its own month as the previous one", "01-29", "03-01", "02-01", true, false},
			{"the next month, while the loss lasts as long as other counts", "01-29", "03-04", "03-01", true, true},
			{"the month of a second loss", "01-29", "04-01", "02-10", false, false},
			{"its own month, from a release whose losses end with it", "02-05", "03-01", "02-10", false, false},
		} {
			periods := engine.Selection{Previous: c.previous}
			got := preview.Spares(t.Context(), s.Next().Effects(), periods, day(c.at), day(c.first), day(c.until))
			same(t, c.what, got, c.want)
		}
	})
}
