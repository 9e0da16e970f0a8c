package model

import (
	"fmt"
	"time"
)

// Notice says that a count has reached a threshold.
type Notice struct {
	Bucket      string
	Key         map[string]string
	Threshold   int
	Used, Limit int64
	Ends        time.Time
}

// Notices returns the notices since the last call.
func (w *Weir) Notices() []Notice {
	notices := w.notices
	w.notices = nil
	return notices
}

// threshold is what a period knows of one percentage of notify.
type threshold struct {
	told  bool           // the customer has had a notice, and has been at or above the threshold since
	marks map[int64]mark // by limit
}

type mark int

const (
	armed  mark = iota
	warned      // a cost did not fit, although much was left. The notice comes once more
	sent
)

// notify sends the notices that are due after a take or a charge, and returns their effects.
func (w *Weir) notify(c *check) (effects []string) {
	if c.bans() || c.limit.unlimited {
		return nil
	}
	for _, percent := range c.Notify {
		if !c.period.threshold(percent).isDue(c, percent) {
			continue
		}
		w.notices = append(w.notices, Notice{
			Bucket: c.Name, Key: c.count.key.readable(c.Bucket), Threshold: percent,
			Used: c.counter.used(), Limit: c.limit.units, Ends: c.period.ends,
		})
		effects = append(effects, fmt.Sprintf("notify:%s:%d", c.LocalName(), percent))
	}
	return effects
}

func (p *period) threshold(percent int) *threshold {
	if p.thresholds == nil {
		p.thresholds = make(map[int]*threshold)
	}
	if p.thresholds[percent] == nil {
		p.thresholds[percent] = &threshold{marks: make(map[int64]mark)}
	}
	return p.thresholds[percent]
}

// isDue compares a request with the threshold, and updates the marks.
func (t *threshold) isDue(c *check, percent int) bool {
	limit := c.limit.units
	units := ratio(limit*int64(percent), 100).ceil()
	wellBelow := c.before <= units-max(units/5, 2)
	if wellBelow && t.marks[limit] == sent {
		t.marks[limit] = armed
	}

	ranOut := percent == 100 && c.ranOut && !c.Shadow
	if c.counter.used() < units && !ranOut {
		t.told = false
		return false
	}
	if t.told && c.before >= units { // a new limit repeats no notice
		return false
	}

	next := sent
	if ranOut && wellBelow {
		next = warned
	}
	if t.marks[limit] >= next {
		return false
	}
	t.marks[limit] = next
	t.told = true
	return true
}
