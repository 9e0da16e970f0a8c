package engine

import (
	"fmt"
	"slices"
	"time"

	"weir/internal/calendar"
	"weir/policy"
)

// PolicyEdit describes for operators what an edit of the policy does to the counts of a bucket.
type PolicyEdit struct {
	// Kind says whether the bucket starts again from 0, keeps its counts under a new calendar, or follows other nodes' calendar.
	Kind   EditKind
	Bucket string    // Bucket is the name of a bucket, or the label of a rule.
	Text   string    // Text continues a sentence that begins with Bucket.
	At     time.Time // At is when this node made the edit or learned of it, by the wall clock.
}

// EditKind says what happens to the counts.
type EditKind uint8

const (
	Refilled  EditKind = iota // The bucket starts again from 0.
	Kept                      // The running period keeps its counts under a new calendar.
	Overruled                 // The bucket counts by the calendar of other nodes.
)

const (
	editsKept = time.Hour
	maxEdits  = 1000
)

// Edits returns the edits of the last hour, the oldest first. Of the edits of one bucket's calendar, it returns only the latest.
func (e *Engine) Edits() []PolicyEdit {
	e.changing.Lock()
	defer e.changing.Unlock()
	now := e.Now()
	return slices.DeleteFunc(slices.Clone(e.edits), func(edit PolicyEdit) bool { return now.Sub(edit.At) >= editsKept })
}

// announce remembers edits for [Engine.Edits], and passes them to Config.Edited. The caller must hold e.changing.
func (e *Engine) announce(edits []PolicyEdit) {
	edits = edits[:min(len(edits), maxEdits)]
	e.edits = slices.DeleteFunc(e.edits, func(old PolicyEdit) bool {
		return old.Kind != Refilled && slices.ContainsFunc(edits, func(edit PolicyEdit) bool { return edit.Bucket == old.Bucket })
	})
	e.edits = append(e.edits, edits...)
	e.edits = slices.Delete(e.edits, 0, max(0, len(e.edits)-maxEdits))
	if e.Edited != nil {
		e.Edited(edits)
	}
}

// editsBetween returns the edits that lead from one policy in force to the next. loaded says that the policy is new to the node.
func editsBetween(before, after *InForce, loaded bool, now time.Time) (edits []PolicyEdit) {
	refilled := make(map[string]bool)
	if loaded {
		for _, r := range after.Refills() {
			edits = append(edits, PolicyEdit{Refilled, r.Bucket, "begins anew: " + r.Reason, now})
			refilled[r.Bucket] = true
		}
	}
	for _, b := range after.Buckets {
		r, edited := after.Calendar(b)
		if !edited {
			continue
		}
		end := after.PeriodEnd(b, 0, now).UTC().Format("2006-01-02 15:04:05 UTC")
		ends := fmt.Sprintf("ends at %s (%s)", end, describe(r.History.Last().Period))
		switch {
		case loaded && r.Overruled():
			edits = append(edits, PolicyEdit{Overruled, b.Name, "counts by the calendar of other nodes while any of them has it; its running period " + ends, now})
		case !refilled[b.Name] && calendarIsNews(before, after, b, now):
			edits = append(edits, PolicyEdit{Kept, b.Name, "keeps its counts; its running period now " + ends, now})
		}
	}
	return edits
}

// calendarIsNews reports whether a bucket's edited calendar must be announced to operators.
func calendarIsNews(before, after *InForce, b *policy.Bucket, now time.Time) bool {
	was, _ := before.Calendar(b)
	is, _ := after.Calendar(b)
	if !was.Own.IsZero() && was.Own != is.Own { // This node's file was edited.
		return true
	}
	if was.Overruled() && !is.Overruled() {
		return true
	}
	// Another node has made the edit. A node that joins in May need not announce an edit of January.
	last := is.History.Last()
	editedInThisPeriod := after.PeriodEnd(b, 0, now).Equal(after.PeriodEnd(b, 0, time.Unix(0, last.Since)))
	return editedInThisPeriod && last.Period != was.History.Last().Period
}

// describe returns a calendar in the words of the policy file.
func describe(p calendar.Period) string {
	text := fmt.Sprintf("period: %s, zone: %s", p, p.Zone())
	if p.Starts() != "" {
		text += ", starts: " + p.Starts()
	}
	return text
}
