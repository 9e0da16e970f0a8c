package calendar

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"time"
	_ "time/tzdata" // for machines and images without a zone database
)

// Error says which part of a period's description is wrong.
type Error struct {
	Field string // Field is period, zone or starts.
	Text  string
}

func (e *Error) Error() string { return e.Field + ": " + e.Text }

func errorf(field, format string, args ...any) error {
	return &Error{field, fmt.Sprintf(format, args...)}
}

const maxLength = 366 * day

var units = map[string]time.Duration{"minute": time.Minute, "hour": time.Hour, "day": day, "week": week, "month": month}

// Parse returns the period minute, hour, day, week or month, or that of a duration such as 15m or 30d.
// zone is an IANA name, UTC if empty. starts is the first day of a week or month; if empty, Monday or 1.
// Errors are of type *Error.
func Parse(period, zone, starts string) (p Period, err error) {
	if p.length = units[strings.ToLower(period)]; p.length == 0 {
		p.length, err = parseDuration(period)
	} else {
		p.zone, err = loadZone(zone)
	}
	switch {
	case err != nil:
		return Period{}, err
	case p.zone == nil && !isUTC(zone):
		return Period{}, errorf("zone", "a period of %s is aligned to the Unix epoch; a zone needs hour, day, week or month", p)
	case p.is(week):
		return p.onWeekday(starts)
	case p.is(month) && starts == "":
		return p.OnDay(1)
	case p.is(month):
		n, err := strconv.Atoi(starts)
		if err != nil {
			return Period{}, errorf("starts", "%.64q is no day of the month; write 1 to 31", starts)
		}
		return p.OnDay(n)
	case starts != "":
		return Period{}, errorf("starts", "only a week or a month has a first day, and the period is %s", p)
	}
	return p, nil
}

// is reports whether p is that unit of the calendar, rather than a duration.
func (p Period) is(unit time.Duration) bool { return p.zone != nil && p.length == unit }

// OnDay returns the month that starts on a day of 1 to 31, or on the last day of a shorter month.
func (p Period) OnDay(n int) (Period, error) {
	switch {
	case !p.is(month):
		return Period{}, errorf("starts", "only a month has a billing day, and the period is %s", p)
	case n < 1 || n > 31:
		return Period{}, errorf("starts", "%d is no day of the month; write 1 to 31", n)
	}
	p.starts = n
	return p, nil
}

// Billed returns the period for a caller with a billing day of 1 to 31, or 0 for none. Only months have one.
func (p Period) Billed(day int) Period {
	if day != 0 && p.is(month) {
		p.starts = day
	}
	return p
}

func (p Period) onWeekday(name string) (Period, error) {
	for d := range time.Weekday(7) {
		if name == "" && d == time.Monday || strings.EqualFold(name, d.String()) || strings.EqualFold(name, d.String()[:3]) {
			p.starts = int(d)
			return p, nil
		}
	}
	return Period{}, errorf("starts", "%.64q is no weekday; write a name such as sunday", name)
}

func parseDuration(text string) (length time.Duration, err error) {
	if number, ok := strings.CutSuffix(text, "d"); ok {
		var days uint64
		days, err = strconv.ParseUint(number, 10, 16)
		length = time.Duration(days) * day
	} else {
		length, err = time.ParseDuration(text)
	}
	switch {
	case err != nil:
		return 0, errorf("period", "%.64q is not minute, hour, day, week, month or a duration such as 15m "+
			"(durations are counted from 1 January 1970, so 365d is no calendar year)", text)
	case length < time.Second || length > maxLength || length%time.Second != 0:
		return 0, errorf("period", "%.64q is not a whole number of seconds between 1s and 366d", text)
	}
	return length, nil
}

var (
	// zoneName matches the usual spelling of a zone. It excludes other paths to the same file, which would fill the cache zones.
	zoneName = regexp.MustCompile(`^[A-Z][\w+-]{0,31}(/[A-Z][\w+-]{0,31}){0,2}$`)
	// zones caches each *time.Location by its name.
	zones sync.Map
)

func isUTC(zone string) bool { return zone == "" || strings.EqualFold(zone, "UTC") }

func loadZone(name string) (*time.Location, error) {
	if isUTC(name) {
		return time.UTC, nil
	}
	if zone, ok := zones.Load(name); ok {
		return zone.(*time.Location), nil
	}
	if name != "Local" && zoneName.MatchString(name) { // Local differs between nodes.
		name := strings.Clone(name)
		if loaded, err := time.LoadLocation(name); err == nil {
			zone, _ := zones.LoadOrStore(name, loaded)
			return zone.(*time.Location), nil
		}
	}
	return nil, errorf("zone", "unknown time zone %.64q; write an IANA name such as America/Los_Angeles", name)
}

// String returns the period as Parse reads it, without its zone and first day.
func (p Period) String() string {
	for name, unit := range units {
		if p.is(unit) {
			return name
		}
	}
	switch {
	case p.length%day == 0:
		return fmt.Sprintf("%dd", p.length/day)
	case p.length%time.Hour == 0:
		return fmt.Sprintf("%dh", p.length/time.Hour)
	case p.length%time.Minute == 0:
		return fmt.Sprintf("%dm", p.length/time.Minute)
	}
	return fmt.Sprintf("%ds", p.length/time.Second)
}

// Zone returns the name of the period's time zone.
func (p Period) Zone() string { return p.zone.String() }

// Starts returns the first day of a week or month as Parse reads it, and "" for other periods.
func (p Period) Starts() string {
	switch {
	case p.is(week):
		return strings.ToLower(time.Weekday(p.starts).String())
	case p.is(month):
		return strconv.Itoa(p.starts)
	}
	return ""
}
