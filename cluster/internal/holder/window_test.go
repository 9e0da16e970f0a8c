package holder

import (
	"testing"
	"time"
)

// Most rows have a base of 24 ms, so the window aims at round trips of 28 ms. An unconfirmed base expires from 500 ms on. The
// peers with a base of 1 or 2 ms are near. All times are milliseconds.
func TestWindowFollowsItsAnswers(t *testing.T) {
	type answers []struct{ at, trip, load int64 }
	for _, c := range []struct {
		rule, purpose string
		answers       answers
		at            int64
		priority      priority
		size          int
		base          int64
	}{
		{
			"no queue", "the window doubles, to fill an idle link soon",
			answers{{0, 24, 8000}}, 0, bulk, 16_000 + 512, 24,
		},
		{
			"short queue", "the window grows by the unused share of the allowed queue, and does not creep",
			answers{{0, 24, 100}, {30, 27, 9000}}, 30, bulk, 12_000 + 512, 24,
		},
		{
			"long queue", "the window shrinks to the bytes that would have arrived in time",
			answers{{0, 24, 100}, {60, 56, 8000}}, 60, bulk, 4000 + 512, 24,
		},
		{
			"fairStep", "on a full link each window gains the same bytes, so a small one catches up",
			answers{{0, 24, 100}, {30, 28, 3000}}, 30, bulk, 3000 + 512, 24,
		},
		{
			"max filter", "one late answer of a busy peer does not shrink the window",
			answers{{0, 24, 8000}, {110, 56, 8000}}, 110, bulk, 16_512, 24,
		},
		{
			"madeLate", "changes may fill the window twice, because a crash loses those that wait",
			answers{{0, 24, 100}, {60, 35, 5000}}, 60, current, 2 * 4512, 24,
		},
		{
			"madeLate", "after a late answer they may not, or heartbeats would stay late",
			answers{{0, 24, 100}, {60, 56, 8000}}, 60, current, 4512, 24,
		},
		{
			"madeLate", "an answer that is late only by distance does not hold changes back",
			answers{{0, 56, 2000}}, 0, current, 2 * 4512, 56,
		},
		{
			"drained", "a near peer's base is measured with too few bytes to form a queue",
			answers{{0, 2, 100}, {490, 30, 8000}}, 500, bulk, 256, 2,
		},
		{
			"drained", "an idle window has no queue to drain",
			answers{{0, 2, 100}}, 500, bulk, 2048, 2,
		},
		{
			"drained", "a distant peer's base need not be exact, so more may flow meanwhile",
			answers{{0, 24, 100}, {490, 56, 8000}}, 500, bulk, 2048, 24,
		},
		{
			"least", "an answer as quick as any confirms the base, which saves a drain",
			answers{{0, 24, 100}, {490, 24, 3000}}, 500, bulk, 6512, 24,
		},
		{
			"least", "a raised base may include a queue, so it cannot confirm itself",
			answers{{0, 24, 100}, {600, 48, 100}, {990, 48, 3000}}, 1000, bulk, 2048, 48,
		},
		{
			"least", "a slow first answer does not set the standard",
			answers{{0, 48, 100}, {50, 24, 100}, {490, 48, 8000}}, 500, bulk, 2048, 24,
		},
		{
			"baseStep", "a tiny base can more than double, so the drain ends after one answer",
			answers{{0, 1, 100}, {600, 7, 256}}, 600, bulk, 2048, 7,
		},
		{
			"baseStep", "one stalled answer cannot raise the base far, and the drain goes on",
			answers{{0, 1, 100}, {600, 30, 256}}, 600, bulk, 256, 7,
		},
		{
			"long drain", "the window does not forget its size, and need not grow again",
			answers{{0, 24, 100}, {490, 35, 10_000}, {560, 35, 5000}, {640, 35, 5000}, {720, 35, 5000}, {790, 24, 2048}}, 790, bulk, 8512, 24,
		},
		{
			"long drain", "the bytes of the prolonged period do not pass for a quicker link",
			answers{{0, 2, 100}, {490, 30, 30_000}, {550, 30, 10_000}, {610, 30, 10_000}, {670, 2, 256}}, 670, bulk, 9600, 2,
		},
		{
			"delivery rate", "the burst of a token bucket does not pass for a quick link",
			answers{{0, 2, 10_000}}, 0, bulk, 3200, 2,
		},
		{
			"calm", "timely answers under load need no drain",
			answers{{0, 2, 100}, {490, 15, 10_000}}, 500, bulk, 3200, 2,
		},
	} {
		t.Run(c.rule+": "+c.purpose, func(t *testing.T) {
			var w sendWindow
			for _, a := range c.answers {
				trip := time.Duration(a.trip * ms)
				w.measure(firstTime+a.at*ms, sample{trip: trip, took: trip, load: int(a.load), freed: int(a.load)}, late)
			}
			expect(t, "size", w.size(firstTime+c.at*ms, c.priority), c.size)
			expect(t, "base", w.base, time.Duration(c.base*ms))
		})
	}
}
