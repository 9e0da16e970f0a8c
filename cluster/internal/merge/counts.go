package merge

import (
	"weir/leaky"
)

// count is one lineage's share of a tally, or a sum of shares. Its units are negative if more was refunded than spent. A tally is
// a word with a number of units, and a lineage is a series of changes with one writer at a time. expiry is the instant from which
// the units no longer count.
type count struct{ units, expiry int64 }

// signed encodes a share as a word: a tally, the negative of a tally, or 0.
func signed(units, expiry int64) leaky.Word {
	switch {
	case units == 0:
		return 0
	case units < 0:
		return -signed(-units, expiry)
	}
	return leaky.Word(leaky.NewTally(min(units, leaky.MaxTallyUnits), expiry))
}

// shareOf returns, as a signed word, what the tally w has beyond the count that it has inherited from earlier lineages. If that
// is only a later expiry, the share is a tally of 0 units. A merge would otherwise drop a prolonged count at its former end.
func shareOf(w leaky.Word, inherited count) leaky.Word {
	own := count{leaky.TallyUnits(w) - inherited.units, leaky.TallyExpiry(w)}
	if prolonged := inherited.units > 0 && own.expiry > inherited.expiry; prolonged && own.units == 0 {
		return leaky.Word(leaky.NewTally(0, own.expiry))
	}
	return signed(own.units, own.expiry)
}

// isCount reports whether a word of a part is the share of a tally. Any other word is an instant.
func isCount(w leaky.Word) bool { return w < 0 || leaky.IsTally(w) }

// countOf decodes a result of signed.
func countOf(w leaky.Word) count {
	if w < 0 {
		return count{-leaky.TallyUnits(-w), leaky.TallyExpiry(-w)}
	}
	return count{leaky.TallyUnits(w), leaky.TallyExpiry(w)}
}

// counts has shares by fingerprint.
type counts map[uint64]count

// sum adds up the counts of the parts.
func sum(parts []Part) counts {
	total := make(counts)
	for _, p := range parts {
		for _, w := range p.Words {
			if isCount(w.Word) {
				a, b := total[w.Fingerprint], countOf(w.Word)
				total[w.Fingerprint] = count{a.units + b.units, max(a.expiry, b.expiry)}
			}
		}
	}
	return total
}

// raise sets each count in c to the higher of its own and that in other, and returns c. A missing count is 0.
func (c counts) raise(other counts) counts {
	for fingerprint, a := range c {
		if _, both := other[fingerprint]; !both && a.units < 0 {
			delete(c, fingerprint)
		}
	}
	for fingerprint, b := range other {
		a := c[fingerprint]
		c[fingerprint] = count{max(a.units, b.units), max(a.expiry, b.expiry)}
	}
	return c
}

func (c counts) words() []Word {
	words := make([]Word, 0, len(c))
	for fingerprint, each := range c {
		if each.units != 0 {
			words = append(words, Word{fingerprint, signed(each.units, each.expiry)})
		}
	}
	return words
}
