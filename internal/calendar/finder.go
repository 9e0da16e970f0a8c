package calendar

import (
	"slices"
	"sync/atomic"
	"time"
)

// Finder finds the periods of one bucket. It is safe for concurrent use.
type Finder struct {
	own      Period                        // own is the bucket's own calendar.
	timeline *Timeline                     // timeline is nil unless the history departs from own.
	last     [32]atomic.Pointer[periodEnd] // last caches the end that Period has last computed, by billing day.
	starts   [32]atomic.Pointer[periodEnd] // starts caches the result of Start in the same way, as the end of the period before.
}

// periodEnd is the end of the period that contains a second of Unix time.
type periodEnd struct {
	second     int64
	billingDay int
	end        time.Time
}

// Departs reports whether a bucket with this history counts by another calendar than its own, or has done so.
func (h History) Departs(own Period) bool { return h.Edited() || len(h) == 1 && h[0].Period != own }

// Finder returns the finder for a bucket with this history, which may be empty, and its own calendar.
func (h History) Finder(own Period) *Finder {
	f := &Finder{own: own}
	if h.Departs(own) {
		f.timeline = h.Timeline()
	}
	return f
}

// Period returns the label and the end of the period that contains an instant. The billing day is 1 to 31, or 0 for none.
func (f *Finder) Period(at time.Time, billingDay int) (label, end time.Time) {
	if f.timeline != nil {
		return f.timeline.Period(at, billingDay)
	}
	cached := &f.last[uint(billingDay)%uint(len(f.last))]
	last := cached.Load()
	if last == nil || last.second != at.Unix() || last.billingDay != billingDay {
		last = &periodEnd{at.Unix(), billingDay, f.own.Billed(billingDay).End(at)}
		cached.Store(last)
	}
	return last.end, last.end
}

// Edited reports whether the bucket counts by another calendar than its own, or has done so.
func (f *Finder) Edited() bool { return f.timeline != nil }

// NearEdit reports whether a label lies within that distance of the label of a period that was running during an edit.
func (f *Finder) NearEdit(label time.Time, within time.Duration) bool {
	if f.timeline == nil {
		return false
	}
	edited := f.timeline.edited
	i, _ := slices.BinarySearchFunc(edited, label.Add(-within), time.Time.Compare)
	return i < len(edited) && !edited[i].After(label.Add(within))
}

// PeriodIn is [Finder.Period] for a customer with a zone of its own, to whom edits of the bucket's calendar do not apply. With an
// empty zone, it equals Period. For an unknown zone, it uses the zone of the bucket's own calendar.
func (f *Finder) PeriodIn(at time.Time, billingDay int, zone string) (label, end time.Time) {
	if zone == "" {
		return f.Period(at, billingDay)
	}
	p := f.own.Billed(billingDay)
	if location, err := loadZone(zone); err == nil && p.HasZone() {
		p.zone = location
	}
	end = p.End(at)
	return end, end
}

// LongestShift bounds by how much a change of clocks can make a period exceed its nominal length, with a margin of at least an
// hour.
const LongestShift = 3 * time.Hour

// Start returns the start of the period of [Finder.PeriodIn].
func (f *Finder) Start(at time.Time, billingDay int, zone string) time.Time {
	if zone != "" {
		return f.findStart(at, billingDay, zone)
	}
	cached := &f.starts[uint(billingDay)%uint(len(f.starts))]
	last := cached.Load()
	if last == nil || last.second != at.Unix() || last.billingDay != billingDay {
		last = &periodEnd{at.Unix(), billingDay, f.findStart(at, billingDay, "")}
		cached.Store(last)
	}
	return last.end
}

// findStart walks from a much earlier instant through the ends of periods, up to the period that contains at.
func (f *Finder) findStart(at time.Time, billingDay int, zone string) time.Time {
	start := at.Add(-2*f.own.length - min(f.own.length, LongestShift)) // An edit can nearly double a period.
	for {
		_, end := f.PeriodIn(start, billingDay, zone)
		if end.After(at) {
			return start
		}
		start = end
	}
}
