package policy

import (
	"slices"
	"time"
)

// WithSaved returns a copy of the policy that also has the calendars and former windows of another cluster, so that it finds the
// counts in that cluster's backup. text is a result of [Policy.EncodeWindows]. The policy's own former windows come first.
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
	with.noteChanges(nil, nil) // The refills were reported when the policy was loaded.
	return with
}
