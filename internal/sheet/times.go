package sheet

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"time"
)

// dayAndMonth matches a date whose order depends on the country.
var dayAndMonth = regexp.MustCompile(`^(\d\d?)[/-](\d\d?)[/-](\d{4}|\d\d)\b(.*)$`)

// Order is a set of the orders of day and month that dates such as 1/4/2027 in one file have shown.
type Order uint8

// The orders of a date.
const (
	DayFirst Order = 1 << iota
	MonthFirst
)

// firstYear is the earliest two-digit year that a date can mean. A lower number at the start of a date is not a year.
const firstYear = 26

// OrderOf returns the order of day and month that a date must have, or 0 if the date does not show it.
func OrderOf(text string) Order {
	m := dayAndMonth.FindStringSubmatch(strings.TrimSpace(text))
	if m == nil {
		return 0
	}
	first, _ := strconv.Atoi(m[1])
	second, _ := strconv.Atoi(m[2])
	switch mayBeYear := len(m[3]) == 2 && first >= firstYear; {
	case mayBeYear:
		return 0
	case first > 12:
		return DayFirst
	case second > 12:
		return MonthFirst
	}
	return 0
}

var (
	dateLayouts = []string{"2006-1-2", "2006/1/2", "2.1.2006", "2.1.06", "2 Jan 2006", "2 January 2006", "Jan 2, 2006", "January 2, 2006", "2-Jan-2006", "2-Jan-06"}
	timeLayouts = []string{"", " 15:04", " 15:04:05", "T15:04", "T15:04:05", " 3:04 PM", " 3:04:05 PM"}
	zoneLayouts = []string{"", "Z07:00", " Z07:00", "Z0700", " Z0700", "Z07"}
)

// ParseTime reads a date with an optional time and offset, such as 2027-01-04, 2027-01-04 09:00 or
// 2027-01-04T09:00:00+01:00. A date means its first instant. Without an offset the time is in the zone.
//
// In a date such as 1/4/2027, day and month can be exchanged. ParseTime refuses it, unless the other dates of its file
// have shown exactly one order.
func ParseTime(text string, zone *time.Location, shown Order) (time.Time, error) {
	s := strings.Join(strings.Fields(text), " ")
	if t, err := time.Parse(time.RFC3339, s); err == nil {
		return t, nil
	}
	if before, ok := strings.CutSuffix(s, " UTC"); ok {
		s, zone = before, time.UTC
	}
	s, err := yearFirst(s, shown)
	if err != nil {
		return time.Time{}, err
	}
	for _, offset := range zoneLayouts {
		for _, clock := range timeLayouts {
			for _, date := range dateLayouts {
				if clock == "" && offset != "" {
					break
				}
				t, err := time.ParseInLocation(date+clock+offset, s, time.UTC)
				hasShortYear := !strings.Contains(date, "2006")
				if hasShortYear && t.Year() < 2000 { // Go reads 69 to 99 as years of the last century.
					t = t.AddDate(100, 0, 0)
				}
				switch {
				case err != nil:
				case offset == "":
					return InZone(t, zone), nil
				default:
					return t, nil
				}
			}
		}
	}
	return time.Time{}, fmt.Errorf("%.40q is not a date; write for example 2027-01-04, or 2027-01-04T09:00:00+01:00", text)
}

// yearFirst rewrites a date whose order depends on the country as year-month-day. It returns other texts unchanged.
func yearFirst(text string, shown Order) (string, error) {
	m := dayAndMonth.FindStringSubmatch(text)
	if m == nil {
		return text, nil
	}
	first, _ := strconv.Atoi(m[1])
	second, _ := strconv.Atoi(m[2])
	year := "20"[:4-len(m[3])] + m[3]
	order := OrderOf(text)
	if order == 0 {
		order = shown
	}
	switch {
	case order == DayFirst:
		return fmt.Sprintf("%s-%d-%d%s", year, second, first, m[4]), nil
	case first > 12:
		return "", fmt.Errorf("%.40q has no clear year; write a date as in 2027-01-04", text)
	case order == MonthFirst, first == second:
		return fmt.Sprintf("%s-%d-%d%s", year, first, second, m[4]), nil
	}
	return "", fmt.Errorf("%.40q has two readings; write %s-%02d-%02d or %[2]s-%02[4]d-%02[3]d", text, year, first, second)
}

// InZone converts a wall-clock time, given as if in UTC, to an instant in the zone. That is the first instant at which the zone's
// clocks show that time or a later one. Unlike [time.Date], InZone is exact where summer time skips or repeats an hour, even at
// midnight.
func InZone(wall time.Time, zone *time.Location) time.Time {
	const longestOffset = 15 * time.Hour
	for at := wall.Add(-longestOffset).In(zone); ; {
		_, offset := at.Zone()
		_, end := at.ZoneBounds()
		reached := wall.Add(-time.Duration(offset) * time.Second).In(zone)
		switch {
		case reached.Before(at): // The zone's clocks have skipped that time.
			return at
		case end.IsZero() || reached.Before(end):
			return reached
		}
		at = end
	}
}
