package model

import (
	"slices"
	"sync"
	"time"
)

// Calendar has the fields of a bucket that say when its periods end.
type Calendar struct {
	Period string // minute, hour, day, week, month, or a duration
	Zone   string // empty for UTC
	Starts int    // a day of the month; or of the week, from 1 for Monday

	editedAt time.Time // when it has replaced
	former   *Calendar // this one, if any
}

// after returns the calendar as the successor of another.
func (c Calendar) after(former Calendar, now time.Time) Calendar {
	if c.Period != former.Period {
		return c
	}
	if c.Zone == former.Zone && c.Starts == former.Starts {
		return former
	}
	c.editedAt = now
	c.former = &former
	return c
}

// HasZone reports whether the period is a unit of the calendar, rather than a duration.
func (c Calendar) HasZone() bool {
	return slices.Contains([]string{"minute", "hour", "day", "week", "month"}, c.Period)
}

// with returns the calendar of a customer who may have a billing day or a zone.
func (c Calendar) with(billingDay int, zone string) Calendar {
	if billingDay != 0 && c.Period == "month" {
		c.Starts = billingDay
	}
	if zone != "" && c.HasZone() {
		c.Zone = zone
		c.former = nil
	}
	if c.former != nil {
		c.former = new(c.former.with(billingDay, ""))
	}
	return c
}

// around returns the start and the end of the period that contains an instant. One that was running during an edit
// has begun by the former calendar.
func (c Calendar) around(t time.Time) (starts, ends time.Time) {
	starts, ends = c.boundaries(t)
	if c.former != nil && !c.editedAt.Before(starts) {
		starts, _ = c.former.around(c.editedAt)
	}
	return starts, ends
}

// regroups reports whether an edit in the running month has changed which billing days end that month together with this
// one, as 30 and 31 do in February. The manual leaves open whether they then share a count.
func (c Calendar) regroups(billingDay int, t time.Time) bool {
	starts, ends := c.with(billingDay, "").boundaries(t)
	if billingDay < 28 || c.former == nil || c.editedAt.Before(starts) {
		return false
	}
	_, formerEnd := c.former.with(billingDay, "").boundaries(c.editedAt)
	for day := 28; day <= 31; day++ {
		_, other := c.with(day, "").boundaries(t)
		_, formerOther := c.former.with(day, "").boundaries(c.editedAt)
		if other.Equal(ends) != formerOther.Equal(formerEnd) {
			return true
		}
	}
	return c.former.regroups(billingDay, c.editedAt)
}

func (c Calendar) boundaries(t time.Time) (starts, ends time.Time) {
	zone := location(c.Zone)
	if length := c.length(); length > 0 {
		_, offset := t.In(zone).Zone()
		sinceEpoch := time.Duration(t.UnixNano()) + time.Duration(offset)*time.Second
		starts = t.Add(-sinceEpoch % length)
		return starts.UTC(), starts.Add(length).UTC()
	}
	year, month, today := t.In(zone).Date()
	midnight := func(day int) time.Time { return time.Date(year, month, day, 0, 0, 0, 0, zone) }
	first, next := today, today+1
	for !c.beginsOn(midnight(first)) {
		first--
	}
	for !c.beginsOn(midnight(next)) {
		next++
	}
	return midnight(first).UTC(), midnight(next).UTC()
}

func (c Calendar) beginsOn(day time.Time) bool {
	starts := max(c.Starts, 1)
	switch c.Period {
	case "week":
		return day.Weekday() == time.Weekday(starts%7)
	case "month":
		isLastDay := day.AddDate(0, 0, 1).Day() == 1
		if isLastDay {
			return starts >= day.Day()
		}
		return starts == day.Day()
	}
	return true
}

// length returns 0 for periods that begin at a midnight.
func (c Calendar) length() time.Duration {
	switch c.Period {
	case "day", "week", "month":
		return 0
	case "minute":
		return time.Minute
	case "hour":
		return time.Hour
	}
	return must(time.ParseDuration(c.Period))
}

// usualLength returns the length of a period without a change of clocks, and for a month that of the longest.
func (c Calendar) usualLength() time.Duration {
	return map[string]time.Duration{"day": day, "week": 7 * day, "month": 31 * day}[c.Period] + c.length()
}

// namesLast returns how long weir keeps a name after its period: longer than any period, even if clocks change in it.
func (c Calendar) namesLast() time.Duration { return c.usualLength() + 3*time.Hour }

var locations sync.Map // by name, because loading one reads a file

func location(name string) *time.Location {
	zone, ok := locations.Load(name)
	if !ok {
		zone = must(time.LoadLocation(name))
		locations.Store(name, zone)
	}
	return zone.(*time.Location)
}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}
