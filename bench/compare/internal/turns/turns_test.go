package turns

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"weir/bench/internal/load"
)

func TestEachRoundHasEverySideInAnyOrder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var order []byte
		var sides []Side
		for _, name := range []byte("abc") {
			run := func() (*load.Result, error) {
				order = append(order, name)
				return &load.Result{Calls: int64(name)}, nil
			}
			sides = append(sides, Side{Run: run, CPU: func() (time.Duration, error) { return 0, nil }})
		}
		all, err := Take(t.Context(), 500, sides...)
		if err != nil || len(all[1]) != 500 || all[1][499].Calls != 'b' {
			t.Fatal(err, all)
		}
		var seen []string
		for round := range slices.Chunk(order, 3) {
			seen = append(seen, string(round))
		}
		slices.Sort(seen)
		if seen = slices.Compact(seen); !slices.Equal(seen, []string{"abc", "acb", "bac", "bca", "cab", "cba"}) {
			t.Error(seen)
		}
	})
}

func TestTurnEndsWhenItsServersRest(t *testing.T) {
	const ms = time.Millisecond
	for deferred, want := range map[time.Duration]time.Duration{0: 50 * ms, 200 * ms: 250 * ms, time.Hour: 2000 * ms} {
		synctest.Test(t, func(t *testing.T) {
			began := time.Now()
			_, err := Take(t.Context(), 1, Side{
				Run: func() (*load.Result, error) { return new(load.Result), nil },
				CPU: func() (time.Duration, error) { return min(time.Since(began), deferred), nil },
			})
			if got := time.Since(began); err != nil || got != want {
				t.Errorf("with %s of deferred work: %s, %v; want %s", deferred, got, err, want)
			}
		})
	}
}

func TestFiguresAreThoseOfAllTurnsTogether(t *testing.T) {
	side := []*load.Result{
		{Calls: 30, Seconds: 1, DecisionsPerSecond: 30, ServerCPU: 10, ClientCPU: 1, Latencies: []float64{1, 2, 5, 6}},
		{Calls: 10, Seconds: 4, DecisionsPerSecond: 2.5, ServerCPU: 50, ClientCPU: 9, Latencies: []float64{90}},
	}
	for want, figure := range map[float64]Figure{8: Decisions, 20: ServerCPU, 3: ClientCPU, 5: P50, 90: P99} {
		if got := figure(side).Value(); got != want {
			t.Errorf("got %v, want %v", got, want)
		}
	}
}
