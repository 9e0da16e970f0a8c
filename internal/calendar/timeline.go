package calendar

import (
	"slices"
	"time"
)

// Timeline labels the periods of a bucket whose calendar was edited. A period is counted under its label, which is usually its
// end. An edit gives the running period the end that the new calendar has for the instant of the edit, and leaves its label
// alone. So no count ever moves.
type Timeline struct {
	byDay  [32][]era   // byDay has the eras of each billing day, the earliest first. Day 0 stands for none.
	edited []time.Time // edited has the sorted labels of the periods that were running during edits.
}

// era is the time from one change of a [History] to the next.
type era struct {
	since      time.Time
	period     Period
	label, end time.Time // label and end describe the period that was running at the change. They are zero in the first era.
}

// Timeline returns the timeline of a history that is not empty.
func (h History) Timeline() *Timeline {
	t := new(Timeline)
	for day := range t.byDay {
		eras := make([]era, 0, len(h))
		for _, c := range h {
			e := era{since: time.Unix(0, c.Since), period: c.Period.Billed(day)}
			if len(eras) > 0 {
				e.label, _ = locate(eras, e.since)
				e.end = e.period.End(e.since)
				t.edited = append(t.edited, e.label)
			}
			eras = append(eras, e)
		}
		t.byDay[day] = eras
	}
	slices.SortFunc(t.edited, time.Time.Compare)
	return t
}

// Period returns the label and the end of the period that contains an instant. The billing day is 1 to 31, or 0 for none.
func (t *Timeline) Period(at time.Time, billingDay int) (label, end time.Time) {
	eras := t.byDay[billingDay]
	n := len(eras)
	for n > 1 && at.Before(eras[n-1].since) {
		n--
	}
	label, end = locate(eras[:n], at)
	for ; n < len(eras) && eras[n].since.Before(end); n++ {
		end = eras[n].end
	}
	return label, end
}

// locate returns the label and the end of the period that contains an instant of the last era.
func locate(eras []era, at time.Time) (label, end time.Time) {
	last := &eras[len(eras)-1]
	if at.Before(last.end) {
		return last.label, last.end
	}
	end = last.period.End(at)
	// A period that an edit has cut short may have this end as its label, and its counters may still exist. The new period then
	// gets the next free second. That is safe, because no calendar that can be edited has ends a few seconds apart.
	label = end
	for slices.ContainsFunc(eras, func(e era) bool { return e.label.Equal(label) }) {
		label = label.Add(time.Second)
	}
	return label, end
}

// agrees reports whether both timelines give the same label to the period of an instant, and to the next one, for every billing
// day.
func (t *Timeline) agrees(other *Timeline, at time.Time) bool {
	for day := range t.byDay {
		at := at
		for range 2 {
			label, end := t.Period(at, day)
			if otherLabel, _ := other.Period(at, day); !label.Equal(otherLabel) {
				return false
			}
			at = end
		}
	}
	return true
}

// Extension says that a period which was to end at From ends at To, which is later.
type Extension struct{ From, To time.Time }

// Extensions returns how edits have extended periods that have not ended yet, with any billing day.
func (h History) Extensions(now time.Time) (all []Extension) {
	if !h.Edited() || h.isPast(now) {
		return nil
	}
	t := h.Timeline()
	for day, eras := range t.byDay {
		for i := 1; i < len(eras); i++ {
			x := Extension{From: eras[i-1].period.End(eras[i].since)}
			_, x.To = t.Period(eras[i].since, day)
			if x.To.After(x.From) && x.To.After(now) && !slices.Contains(all, x) {
				all = append(all, x)
			}
		}
	}
	return all
}
