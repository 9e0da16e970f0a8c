package engine

// If an application's calls name no valid namespace, all its requests fail, and no bucket counts them. So the node remembers such
// calls, and shows them as a fault. Callers choose the names in them, so it keeps only a few, and none becomes the label of a
// metric.

import (
	"maps"
	"slices"
	"sync"
	"time"
)

const (
	// misdirectedFor is how long the node remembers a misdirected call.
	misdirectedFor = time.Minute
	maxMistakes    = 3
)

// misdirected has the mistakes of the recent calls that have reached no namespace, which the node shows as a fault.
type misdirected struct {
	mu sync.Mutex // mu protects the fields below.
	// until maps the text of each mistake, such as "without a namespace", to when the node forgets it. It has at most maxMistakes
	// entries, because callers choose the names in these texts.
	until map[string]time.Time
	// othersUntil is when the node forgets the latest mistake that has not fit into until. Both use the engine's wall clock.
	othersUntil time.Time
}

func (m *misdirected) forgetOld(now time.Time) {
	maps.DeleteFunc(m.until, func(_ string, until time.Time) bool { return !now.Before(until) })
}

// NoteMisdirected remembers that the node has rejected a call because of its namespace. The mistake is a short, plain text
// that continues the word "calls", as in "without a namespace".
func (e *Engine) NoteMisdirected(mistake string) {
	m := &e.misdirected
	now := e.Now()
	m.mu.Lock()
	defer m.mu.Unlock()
	m.forgetOld(now)
	if _, isKnown := m.until[mistake]; !isKnown && len(m.until) >= maxMistakes {
		m.othersUntil = now.Add(misdirectedFor)
		return
	}
	if m.until == nil {
		m.until = make(map[string]time.Time)
	}
	m.until[mistake] = now.Add(misdirectedFor)
}

// Misdirected returns the sorted mistakes that [Engine.NoteMisdirected] has got within the last minute. If there were too many, a
// last element stands for the rest.
func (e *Engine) Misdirected() []string {
	m := &e.misdirected
	now := e.Now()
	m.mu.Lock()
	defer m.mu.Unlock()
	m.forgetOld(now)
	mistakes := slices.Sorted(maps.Keys(m.until))
	if now.Before(m.othersUntil) {
		mistakes = append(mistakes, "with other mistakes in their namespace")
	}
	return mistakes
}
