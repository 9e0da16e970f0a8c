package merge

import (
	"slices"
	"time"

	"weir/leaky"
)

// Every fork freezes all instants, so a disk would get one more copy of them with each crash of the cluster. A stored
// part may therefore have only its differences from the part before it. Its first word is then a reference to that
// part, and an empty word stands for each instant that is gone.

// reference returns the word by which the next part refers to all instants of this part.
func (p Part) reference() Word { return Word{Fingerprint: p.latest().ID} }

// maxCompared bounds the parts that DropRepeats compares. It runs under the partition's lock after every merge, however small.
const maxCompared = 1 << 16

// DropRepeats shortens the parts for a disk, by replacing each with its differences from the previous one. The lineage is not fit
// for a merge until [Lineage.RestoreRepeats].
func (l *Lineage) DropRepeats(now int64) {
	if len(l.Parts) < 2 {
		return
	}
	l.Parts = slices.Clone(l.Parts)
	previous := l.Parts[0] // previous is kept as it will be restored, so that small shifts do not add up.
	for i := 1; i < len(l.Parts); i++ {
		p := &l.Parts[i]
		if max(len(previous.Words), len(p.Words)) > maxCompared {
			previous = *p
			continue
		}
		if words := p.differences(previous, now); len(words) < len(p.Words) {
			p.Words = words
		}
		previous = p.restored(previous, now)
	}
}

// RestoreRepeats undoes [Lineage.DropRepeats].
func (l *Lineage) RestoreRepeats(now int64) {
	l.Parts = slices.Clone(l.Parts)
	for i := 1; i < len(l.Parts); i++ {
		l.Parts[i] = l.Parts[i].restored(l.Parts[i-1], now)
	}
}

// differences returns the words of p in the shortened form, relative to the previous part.
func (p Part) differences(previous Part, now int64) []Word {
	words := []Word{previous.reference()}
	earlier := instants(previous)
	for _, w := range p.Words {
		if isCount(w.Word) || !repeats(w.Word, earlier[w.Fingerprint], now) {
			words = append(words, w)
		}
		delete(earlier, w.Fingerprint)
	}
	for fingerprint, w := range earlier {
		if !leaky.Expired(w, now) {
			words = append(words, Word{Fingerprint: fingerprint})
		}
	}
	return words
}

// restored undoes differences. It returns a part that was not shortened as it is.
func (p Part) restored(previous Part, now int64) Part {
	if len(p.Words) == 0 || p.Words[0] != previous.reference() {
		return p
	}
	var words []Word
	earlier := instants(previous)
	for _, w := range p.Words[1:] {
		if w.Word != 0 {
			words = append(words, w)
		}
		delete(earlier, w.Fingerprint)
	}
	for fingerprint, w := range earlier {
		if !leaky.Expired(w, now) {
			words = append(words, Word{fingerprint, w})
		}
	}
	return Part{p.Origin, words}
}

// repeats reports whether a lasting instant equals an earlier one, except for the whole microseconds by which its
// transfers between nodes have shifted it.
func repeats(w, earlier leaky.Word, now int64) bool {
	if int64(w)-now < int64(Lasting) {
		return false
	}
	shift := time.Duration(w - earlier).Abs()
	return shift < maxShift && shift%time.Microsecond == 0
}

// maxShift is well below sameTime, so that a merge still recognises the earlier word.
const maxShift = time.Duration(sameTime / 10)
