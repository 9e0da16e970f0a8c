package calendar

import (
	"compress/gzip"
	"encoding/csv"
	"os"
	"strconv"
	"strings"
	"testing"
	"time"
)

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func TestEndsEqualThoseOfZoneinfo(t *testing.T) {
	f := must(os.Open("testdata/ends.csv.gz"))
	defer f.Close()
	cases := must(csv.NewReader(must(gzip.NewReader(f))).ReadAll())
	if len(cases) != 10_000 {
		t.Fatalf("%d cases", len(cases))
	}
	for _, c := range cases {
		now, left := must(strconv.ParseInt(c[3], 10, 64)), must(strconv.ParseInt(c[4], 10, 64))
		if got := must(Parse(c[0], c[1], c[2])).End(time.Unix(now, 999_999_999)).Unix() - now; got != left {
			t.Errorf("%v: ends after %d s", c, got)
		}
	}
}

func TestEnd(t *testing.T) {
	for name, c := range map[string][5]string{
		"23 hours":      {"day", "America/Los_Angeles", "", "2024-03-10T00:00:00-08:00", "2024-03-11T00:00:00-07:00"},
		"25 hours":      {"day", "America/Los_Angeles", "", "2024-11-03T00:00:00-07:00", "2024-11-04T00:00:00-08:00"},
		"no midnight":   {"day", "America/Santiago", "", "2024-09-07T12:00:00-04:00", "2024-09-08T01:00:00-03:00"},
		"two midnights": {"day", "America/Havana", "", "2024-11-02T12:00:00-04:00", "2024-11-03T00:00:00-04:00"},
		"skipped day":   {"day", "Pacific/Apia", "", "2011-12-29T12:00:00-10:00", "2011-12-31T00:00:00+14:00"},
		"29 February":   {"month", "", "31", "2028-01-31T00:00:00Z", "2028-02-29T00:00:00Z"},
		"back to 31":    {"month", "", "31", "2028-02-29T00:00:00Z", "2028-03-31T00:00:00Z"},
		"Monday":        {"Week", "utc", "", "2024-01-01T00:00:00Z", "2024-01-08T00:00:00Z"},
		"minute":        {"minute", "", "", "2024-01-01T00:00:59Z", "2024-01-01T00:01:00Z"},
		"duration":      {"15m", "", "", "2024-01-01T00:15:00Z", "2024-01-01T00:30:00Z"},
		"seven days":    {"7d", "", "", "2024-01-01T00:00:00Z", "2024-01-04T00:00:00Z"},
	} {
		p, now := must(Parse(c[0], c[1], c[2])), must(time.Parse(time.RFC3339, c[3]))
		if got := p.End(now); !got.Equal(must(time.Parse(time.RFC3339, c[4]))) {
			t.Errorf("%s: got %s, want %s", name, got, c[4])
		}
		if n := testing.AllocsPerRun(10, func() { p.End(now) }); n != 0 {
			t.Errorf("%s: %v allocations", name, n)
		}
	}
}

func TestParseNamesTheCause(t *testing.T) {
	for _, c := range [][4]string{
		{"daily", "", "", `period: "daily" is not minute`},
		{"1500ms", "", "", `period: "1500ms" is not a whole number`},
		{"367d", "", "", `period: "367d" is not a whole number`},
		{"24h", "Europe/Berlin", "", "zone: a period of 1d is aligned"},
		{"day", "Mars/Olympus", "", "zone: unknown time zone"},
		{"day", "Local", "", "zone: unknown time zone"},
		{"day", "Europe//Berlin", "", "zone: unknown time zone"},
		{"day", "", "1", "starts: only a week or a month"},
		{"week", "", "1", `starts: "1" is no weekday`},
		{"month", "", "monday", `starts: "monday" is no day`},
		{"month", "", "32", "starts: 32 is no day"},
	} {
		if _, err := Parse(c[0], c[1], c[2]); err == nil || !strings.HasPrefix(err.Error(), c[3]) {
			t.Errorf("%q: got %v", c, err)
		}
	}
}

func FuzzParse(f *testing.F) {
	f.Add("month", "Asia/Tokyo", "31", uint32(1_800_000_000))
	f.Add("week", "", "sun", uint32(1_800_000_000))
	f.Add("1h30m", "", "", uint32(0))
	f.Fuzz(func(t *testing.T, period, zone, starts string, at uint32) {
		p, err := Parse(period, zone, starts)
		if err != nil {
			return
		}
		if again, err := Parse(p.String(), p.Zone(), p.Starts()); again != p {
			t.Errorf("%#v reads back as %#v, %v", p, again, err)
		}
		if now := time.Unix(int64(at), 0); !p.End(now).After(now) {
			t.Errorf("at %s the period ends at %s", now, p.End(now))
		}
	})
}
