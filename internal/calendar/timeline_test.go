package calendar

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"
)

const layout = "01-02T15:04:05"

// instant reads a prefix of the layout, such as 01-10 or 01-31T23, as a time of 2026.
func instant(text string) time.Time {
	return must(time.Parse("2006-"+layout, "2026-"+text+"01-01T00:00:00"[len(text):]))
}

func show(t time.Time) string { return strings.TrimSuffix(t.UTC().Format(layout), "T00:00:00") }

// history reads changes such as "01-01 month, 01-10 month UTC 15".
func history(text string) (h History) {
	for change := range strings.SplitSeq(text, ", ") {
		if at, period, ok := strings.Cut(change, " "); ok {
			h = append(h, Change{instant(at).UnixNano(), parseText(period)})
		}
	}
	return h
}

func TestEditKeepsTheNameAndMovesTheEnd(t *testing.T) {
	const (
		berlin  = "01-01 month, 01-10 month Europe/Berlin"
		shorter = "01-01 month, 01-10 month UTC 15"
		longer  = "01-01 month, 01-20 month UTC 15"
		collide = "01-01 month UTC 28, 01-29 month UTC 31"
	)
	for _, c := range []struct {
		history, at string
		day         int
		want        string // name and end
	}{
		{"01-01 month", "01-10", 0, "02-01 02-01"},
		{berlin, "01-10", 0, "02-01 01-31T23:00:00"},
		{berlin, "01-31T22:59:59", 0, "02-01 01-31T23:00:00"},
		{berlin, "01-31T23", 0, "02-28T23:00:00 02-28T23:00:00"},
		{berlin, "01-12", 20, "01-20 01-19T23:00:00"},
		{berlin, "01-04", 5, "01-05 01-05"},
		{shorter, "01-14", 0, "02-01 01-15"},
		{shorter, "01-15", 0, "02-15 02-15"},
		{shorter, "01-12", 15, "01-15 01-15"},
		{longer, "01-05", 0, "02-01 02-15"}, // a reservation before the edit
		{longer, "02-14", 0, "02-01 02-15"},
		{longer, "02-15", 0, "03-15 03-15"},
		{longer + ", 02-10 month UTC 20", "01-05", 0, "02-01 02-20"},
		{longer + ", 02-10 month UTC 20", "02-19", 0, "02-01 02-20"},
		{longer + ", 01-21 month", "01-22", 0, "02-01 02-01"},
		{longer + ", 02-20 month", "02-01", 0, "02-01 02-15"},
		{longer + ", 02-20 month", "02-21", 0, "03-15 03-01"},
		{collide, "01-30", 0, "02-28 01-31"},
		{collide, "01-31", 0, "02-28T00:00:01 02-28"},
		{collide + ", 02-02 month", "02-03", 0, "02-28T00:00:01 03-01"},
		{"01-01 day Asia/Tokyo, 01-10T12 24h", "01-10T20", 7, "01-10T15:00:00 01-11"},
		{"01-01 31d, 01-10 month", "01-11", 20, "02-07 01-20"},
		{"01-01 week, 01-07 week UTC friday", "01-08", 0, "01-12 01-09"},
		{"01-01 hour, 01-10T12:40 hour Asia/Kolkata", "01-10T13:10", 0, "01-10T13:00:00 01-10T13:30:00"},
	} {
		name, end := history(c.history).Timeline().Period(instant(c.at), c.day)
		if got := show(name) + " " + show(end); got != c.want {
			t.Errorf("%s; at %s with day %d: got %s, want %s", c.history, c.at, c.day, got, c.want)
		}
	}
}

func TestExtensionsListEachFormerEnd(t *testing.T) {
	for _, c := range []struct{ history, now, want string }{
		{"01-01 month, 01-10 month UTC 15", "01-10", ""},
		{"01-01 month, 01-20 month UTC 15", "02-14", "02-01>02-15 "},
		{"01-01 month, 01-20 month UTC 15", "02-15", ""},
		{"01-01 month, 01-10 month UTC 15, 01-12 month UTC 5", "01-12", "02-01>02-05 01-15>02-05 "},
	} {
		got := ""
		for _, x := range history(c.history).Extensions(instant(c.now)) {
			got += show(x.From) + ">" + show(x.To) + " "
		}
		if got != c.want {
			t.Errorf("%s; at %s: got %q, want %q", c.history, c.now, got, c.want)
		}
	}
	if got := len(history("01-01 month, 01-10T12 month America/New_York").Extensions(instant("01-10T12"))); got != 31 {
		t.Errorf("a later zone extends the periods of %d billing days", got)
	}
}

// randomMonth prefers the days that can end a period at the same time.
func randomMonth(r *rand.Rand) Period {
	zones, days := []string{"UTC", "Europe/London", "Europe/Berlin", "America/Los_Angeles"}, []int{1, 15, 28, 30, 31}
	return must(Parse("month", zones[r.IntN(len(zones))], fmt.Sprint(days[r.IntN(len(days))])))
}

// A caller is refilled exactly when the announced end has come, and gets a counter that it has never had.
// Reservations find their counter later.
func TestNamesChangeOnlyAtTheEndAndNeverReturn(t *testing.T) {
	for seed := range uint64(150) {
		r := rand.New(rand.NewPCG(seed, 0))
		now, day, period := instant("01-01"), r.IntN(2)*r.IntN(32), randomMonth(r)
		h := History{}.with(period, now)
		timeline := h.Timeline()
		name, end := timeline.Period(now, day)
		used, reserved := []time.Time{name}, map[time.Time]time.Time{}
		for range 30 {
			next := now.Add(time.Duration(r.Int64N(int64(10 * 24 * time.Hour))))
			if next.After(end) {
				next = end
			}
			now = next
			got, _ := timeline.Period(now, day)
			if now.Equal(end) == slices.Contains(used, got) {
				t.Fatalf("seed %d: at %s the name is %s after %v; the end was %s", seed, now, got, used, end)
			}
			if name, used = got, append(used, got); r.IntN(3) == 0 && len(h) < maxHistory {
				period = randomMonth(r)
				h = h.with(period, now)
				timeline = h.Timeline()
			}
			if got, end = timeline.Period(now, day); !got.Equal(name) || !end.Equal(period.Billed(day).End(now)) {
				t.Fatalf("seed %d: at %s the period %s became %s, and ends at %s", seed, now, name, got, end)
			}
			reserved[now] = name
		}
		for at, want := range reserved {
			if got, _ := timeline.Period(at, day); !got.Equal(want) {
				t.Fatalf("seed %d: a reservation at %s finds %s, want %s", seed, at, got, want)
			}
		}
	}
}

func TestPeriodKeepsItsNameThroughMoreEditsThanAHistoryHolds(t *testing.T) {
	r, h, now := rand.New(rand.NewPCG(1, 0)), history("01-01 month"), instant("01-10T12")
	for i := range 3 * maxHistory {
		now = now.Add(time.Minute)
		h = h.with(randomMonth(r), now)
		if name, _ := h.Timeline().Period(now, 0); show(name) != "02-01" || len(h) > maxHistory {
			t.Fatalf("after %d edits the name is %s, with %d changes", i+1, show(name), len(h))
		}
	}
}
