package limiter

import (
	"testing"
	"time"

	"weir/limiter/engine"
)

func same[T comparable](t testing.TB, what string, got, want T) {
	t.Helper()
	if got != want {
		t.Errorf("%s: got %v, want %v", what, got, want)
	}
}

// The delay is rounded up, so a client that waits as long is admitted.
func TestDelaysAreRoundedUp(t *testing.T) {
	const day = 24 * time.Hour
	for _, c := range []struct {
		delay      time.Duration
		seconds    string // retry_after, reset_after, X-RateLimit-Reset-After
		retryAfter string // Retry-After
	}{
		{0, "0", "1"},
		{1, "0.001", "1"},
		{time.Microsecond, "0.001", "1"},
		{time.Millisecond - 1, "0.001", "1"},
		{time.Millisecond, "0.001", "1"},
		{time.Millisecond + 1, "0.002", "1"},
		{9 * time.Millisecond, "0.009", "1"},
		{10 * time.Millisecond, "0.01", "1"},
		{20 * time.Millisecond, "0.02", "1"},
		{50_200 * time.Microsecond, "0.051", "1"},
		{100 * time.Millisecond, "0.1", "1"},
		{166_666_666, "0.167", "1"},
		{166_666_667, "0.167", "1"},
		{167 * time.Millisecond, "0.167", "1"},
		{500 * time.Millisecond, "0.5", "1"},
		{999 * time.Millisecond, "0.999", "1"},
		{999_000_001, "1", "1"},
		{time.Second - 1, "1", "1"},
		{time.Second, "1", "1"},
		{time.Second + 1, "1.001", "2"},
		{time.Second + time.Millisecond, "1.001", "2"},
		{1010 * time.Millisecond, "1.01", "2"},
		{1100 * time.Millisecond, "1.1", "2"},
		{8_333_333_334, "8.334", "9"},
		{10 * time.Second, "10", "10"},
		{59_999_999_999, "60", "60"},
		{100 * time.Second, "100", "100"},
		{1000 * time.Second, "1000", "1000"},
		{time.Hour, "3600", "3600"},
		{day - 1, "86400", "86400"},
		{day, "86400", "86400"},
		{day + 1, "86400.001", "86401"},
		{366*day - time.Millisecond, "31622399.999", "31622400"},
		{366 * day, "31622400", "31622400"},
	} {
		m := ceilMillis(c.delay)
		same(t, c.delay.String(), string(m.appendSeconds(nil)), c.seconds)
		same(t, c.delay.String(), string(m.appendSeconds([]byte("x"))), "x"+c.seconds)
		same(t, c.delay.String()+" as Retry-After", m.wholeSeconds(), c.retryAfter)
	}
}

// The second in which a bucket will be empty is the floor of now and the delay,
// and always one to come.
func TestResetIsAlwaysALaterSecond(t *testing.T) {
	const beginning = 1_767_225_600
	var now time.Time
	l := &Limiter{engine: &engine.Engine{Config: engine.Config{Now: func() time.Time { return now }}}}
	for _, c := range []struct {
		since time.Duration // since the beginning, a whole second
		delay millis
		want  int64
	}{
		{0, 0, 1_767_225_601},
		{0, 1, 1_767_225_601},
		{0, 999, 1_767_225_601},
		{0, 1000, 1_767_225_601},
		{0, 1999, 1_767_225_601},
		{0, 2000, 1_767_225_602},
		{999 * time.Millisecond, 0, 1_767_225_601},
		{999 * time.Millisecond, 1, 1_767_225_601},
		{999_999_999, 1, 1_767_225_601},
		{999_999_999, 1001, 1_767_225_602},
		{500 * time.Millisecond, 1499, 1_767_225_601},
		{500 * time.Millisecond, 1500, 1_767_225_602},
		{0, 86_400_000, 1_767_312_000},
		{0, 31_622_400_000, 1_798_848_000},
	} {
		now = time.Unix(beginning, int64(c.since))
		if got := l.resetSecond(c.delay); got != c.want {
			t.Errorf("%s and %d ms: %d, want %d", c.since, c.delay, got, c.want)
		}
	}
}

func TestInstantsHaveUpToThreeDecimals(t *testing.T) {
	for nanoseconds, want := range map[int]string{
		0: "11:00:00Z", 999_999: "11:00:00Z", 120_000_000: "11:00:00.12Z", 999_999_999: "11:00:00.999Z",
	} {
		same(t, "instant", formatInstant(time.Date(2026, 1, 1, 12, 0, 0, nanoseconds, time.FixedZone("", 3600))), "2026-01-01T"+want)
	}
}
