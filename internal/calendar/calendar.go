// Package calendar computes when periods such as "a day in Los Angeles" end. It reads no clock.
//
// A day begins at the first instant that has its date. So it may have 23 or 25 hours, and begin at
// 01:00 where clocks skip midnight.
//
// Operators can edit the calendar of a bucket while a period runs. A [History] lists such edits, and nodes agree on histories by
// exchanging a [Book]. A [Timeline] gives each period its label: the instant that identifies the period's counters, and that no
// edit changes.
package calendar

import "time"

const (
	day   = 24 * time.Hour
	week  = 7 * day
	month = 31 * day

	daySeconds = int64(day / time.Second)
)

// Period divides time into consecutive periods. Use [Parse] to make one.
type Period struct {
	length time.Duration  // length is the nominal length of a period. It is 0 for no period.
	zone   *time.Location // zone is nil for a duration, which is aligned to the Unix epoch.
	starts int            // starts is the time.Weekday on which a week starts, or the day on which a month does.
}

// IsZero reports whether p is no period.
func (p Period) IsZero() bool { return p.length == 0 }

// Length returns the nominal length of a period: 24 hours for a day, and 31 days for a month.
func (p Period) Length() time.Duration { return p.length }

// IsMonth reports whether p can have a billing day.
func (p Period) IsMonth() bool { return p.is(month) }

// HasZone reports whether p is a unit of the calendar, which has a zone, rather than a duration.
func (p Period) HasZone() bool { return p.zone != nil }

// Zoned reports whether p is a day, a week or a month whose end depends on a zone database.
func (p Period) Zoned() bool { return p.zone != nil && p.zone != time.UTC && p.length >= day }

// End returns the end of the period that contains now. It is the first instant of the next one.
func (p Period) End(now time.Time) time.Time {
	at := now.Unix()
	offset := p.offset(at)
	if p.zone == nil || p.length < day {
		length := int64(p.length / time.Second)
		return time.Unix(at+length-((at+offset)%length+length)%length, 0)
	}
	return time.Unix(p.instant(p.nextStart(at+offset), at), 0)
}

// nextStart returns the midnight at which the next period starts. Both times are local: seconds
// since the zone's clocks showed 1970.
func (p Period) nextStart(local int64) int64 {
	today, days := time.Unix(local, 0).UTC(), 1
	switch p.length {
	case week:
		days += (p.starts - int(today.Weekday()) + 6) % 7
	case month:
		y, m, d := today.Date()
		last := daysIn(y, m)
		if days = min(p.starts, last) - d; days <= 0 {
			days = last - d + min(p.starts, daysIn(y, m+1))
		}
	}
	return (local/daySeconds + int64(days)) * daySeconds
}

func daysIn(year int, m time.Month) int { return time.Date(year, m+1, 0, 0, 0, 0, 0, time.UTC).Day() }

// instant returns the first Unix time after now at which the zone's clocks reach a local time.
// time.Date does not say which instant it picks for a time that is skipped or repeated.
func (p Period) instant(local, now int64) int64 {
	before := p.offset(local - daySeconds)
	if at := local - before; at > now && p.offset(at) == before {
		return at
	}
	after := p.offset(local + daySeconds)
	if at := local - after; p.offset(at) == after {
		return at
	}
	skippedAt, _ := time.Unix(local-before, 0).In(p.zone).ZoneBounds()
	return skippedAt.Unix()
}

// offset returns by how many seconds the zone is ahead of UTC at a Unix time.
func (p Period) offset(at int64) int64 {
	if p.zone == nil || p.zone == time.UTC {
		return 0
	}
	_, offset := time.Unix(at, 0).In(p.zone).Zone()
	return int64(offset)
}
