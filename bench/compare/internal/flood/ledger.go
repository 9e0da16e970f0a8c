package flood

import (
	"maps"
	"slices"
	"sync"
)

// key names a count: that of an organisation's month, or that of an account with the scarce limit.
type key struct {
	scarce bool
	number uint64
}

// answer is the outcome of a call.
type answer struct {
	allowed, degraded bool
	err               error
}

// tally counts the calls that may have spent units of a key.
type tally struct{ allowed, failed int }

// ledger has what the bystander was told about each key.
type ledger struct {
	mu      sync.Mutex
	tallies map[key]tally
}

func newLedger() *ledger { return &ledger{tallies: map[key]tally{}} }

func (l *ledger) keys() []key { return slices.Collect(maps.Keys(l.tallies)) }

// open takes the counts as right, so that an error of the warm-up is not charged to the row.
func (l *ledger) open(counts map[key]int) {
	for k, n := range counts {
		l.tallies[k] = tally{allowed: n}
	}
}

func (l *ledger) note(k key, a answer) {
	l.mu.Lock()
	defer l.mu.Unlock()
	t := l.tallies[k]
	switch {
	case a.err != nil:
		t.failed++
	case a.allowed:
		t.allowed++
	}
	l.tallies[k] = t
}

// Audit is the difference between counts and answers, in units. Errors of opposite signs cancel out within a key,
// but not between keys.
type Audit struct {
	Extra  int // counted, but not allowed
	Twice  int // the part of Extra that remains if each failed call has counted once
	Lost   int // allowed, but not counted
	Beyond int // allowed beyond the scarce limit
}

func (l *ledger) audit(counts map[key]int) (a Audit) {
	for k, t := range l.tallies {
		extra := counts[k] - t.allowed
		a.Extra += max(0, extra)
		a.Twice += max(0, extra-t.failed)
		a.Lost += max(0, -extra)
		if k.scarce {
			a.Beyond += max(0, t.allowed-scarceLimit)
		}
	}
	return a
}
