package calendar

import (
	"testing"
	"time"
)

func TestFinderKeepsBillingDaysAndSecondsApart(t *testing.T) {
	monthly, err := Parse("month", "", "")
	if err != nil {
		t.Fatal(err)
	}
	f := History(nil).Finder(monthly)
	last := time.Date(2026, 1, 14, 23, 59, 59, 0, time.UTC)
	for _, c := range []struct {
		at   time.Time
		day  int
		want string
	}{
		{last, 0, "2026-02-01"}, {last, 15, "2026-01-15"}, {last, 31, "2026-01-31"}, {last, 0, "2026-02-01"},
		{last.Add(time.Second), 15, "2026-02-15"}, {last, 15, "2026-01-15"},
	} {
		if _, end := f.Period(c.at, c.day); end.UTC().Format(time.DateOnly) != c.want {
			t.Errorf("day %d at %s: got %s, want %s", c.day, c.at, end, c.want)
		}
	}
}

func TestFinderKeepsStartsApart(t *testing.T) {
	monthly, err := Parse("month", "", "")
	if err != nil {
		t.Fatal(err)
	}
	f := History(nil).Finder(monthly)
	last := time.Date(2026, 1, 14, 23, 59, 59, 0, time.UTC)
	for _, c := range []struct {
		at         time.Time
		day        int
		zone, want string
	}{
		{last, 0, "", "2026-01-01 00:00:00"}, {last, 15, "", "2025-12-15 00:00:00"}, {last, 15, "Asia/Tokyo", "2026-01-14 15:00:00"},
		{last, 15, "", "2025-12-15 00:00:00"}, {last.Add(time.Second), 15, "", "2026-01-15 00:00:00"},
	} {
		if got := f.Start(c.at, c.day, c.zone).UTC().Format(time.DateTime); got != c.want {
			t.Errorf("day %d in %q at %s: got %s, want %s", c.day, c.zone, c.at, got, c.want)
		}
	}
}
