package policy

import (
	"slices"
	"time"
)

// WithSaved adds the calendars and former windows of another cluster, given as a result of
// [Policy.EncodeWindows], so that the counts of that cluster apply. The policy's own former windows come first.
func (p *Policy) WithSaved(text string, now time.Time) *Policy {
	history, _ := decodeWindows([]byte(p.EncodeWindows(0)))
	saved, periods := decodeWindows([]byte(text))
	for id, windows := range saved {
		for _, window := range windows {
			if !slices.Contains(history[id], window) {
				history[id] = append(history[id], window)
			}
		}
	}
	book, _ := decodePeriods(periods)
	with := p.after(history).WithCalendars(p.calendars.Merge(book, now))
	with.noteChanges(nil, nil) // they were reported when the policy was loaded
	return with
}
