package replay

import (
	"slices"
	"time"

	"weir/leaky"
	"weir/policy"
	"weir/shard"
)

// ladder finds, for each key of a bucket, the lowest round limit that refuses none of its requests. Each round limit is a rung.
//
// It tries all limits at once, yet keeps few words (the states of leaky buckets) for a key. A limit that has refused needs no
// word any more. And a higher limit drains faster, so all buckets above the first empty one are empty, too.
type ladder struct {
	bucket *policy.Bucket
	rules  []leaky.Rule // rules has the rungs, with the limits 1, 2, 3, 5, 10, 20 …
	keys   hashMap[packedDemand]
	words  map[uint64][]leaky.Word // words has demand.words for the keys that have any.
	swept  int                     // swept is the length of words after the latest sweep.
	spans  *shard.Table            // spans has the counts in place of words if the bucket is fixed or rolling. Otherwise it is nil.
}

// packedDemand is a demand without its words.
type packedDemand struct {
	at    int64
	units int64 // units is demand.units, shifted left. The low byte has the rung.
}

// minSweep is the number of keys with words below which a sweep is not worth its time.
const minSweep = 1 << 14

// demand is the state of one key under all rules.
type demand struct {
	rung  int          // rung is the index of the first rule that has refused nothing.
	at    int64        // at is the time of the latest request, or the end of its period, in Unix nanoseconds.
	units int64        // units is the sum of the costs at that time, or in that period.
	words []leaky.Word // words has the states before these units, from rung up to the first empty bucket.
}

func newLadder(b *policy.Bucket) *ladder {
	l := &ladder{bucket: b, words: make(map[uint64][]leaky.Word)}
	kind := b.Rule.Traits()
	if kind.Tickets {
		return l
	}
	if kind.Cells > 0 {
		l.spans = shard.NewTable(shard.NewRoom(0))
	}
	for scale := int64(1); ; scale *= 10 {
		for _, digit := range []int64{1, 2, 3, 5} {
			rule, err := b.WithLimit(digit * scale)
			if err != nil {
				return l // no policy can have that limit
			}
			l.rules = append(l.rules, rule)
		}
	}
}

// add counts a check. Time must not go back.
func (l *ladder) add(fingerprint uint64, cost, now int64) {
	if l.spans != nil {
		l.addToSpan(fingerprint, cost, now)
		return
	}
	stored, words := l.keys.at(fingerprint), l.words[fingerprint]
	d := stored.unpack(words)
	if period := l.bucket.Period; period.IsZero() {
		d.advance(l.rules[d.rung:], now)
	} else if now >= d.at {
		d.at, d.units = period.End(time.Unix(0, now)).UnixNano(), 0
	}
	d.units = min(d.units+cost, leaky.MaxCost)
	for d.rung < len(l.rules) && !l.rules[d.rung].Peek(d.word(0), now, d.units).Allowed {
		d.rung, d.words = d.rung+1, slices.Delete(d.words, 0, min(1, len(d.words)))
	}
	*stored = d.pack()
	if len(d.words) != len(words) || cap(d.words) != cap(words) { // Otherwise the words have changed in place.
		l.words[fingerprint] = d.words
	}
	if len(l.words) > max(2*l.swept, minSweep) {
		l.sweep(now)
	}
}

// addToSpan is add for a fixed or rolling bucket. One count serves all limits: until such a bucket refuses, its count does not
// depend on its limit.
func (l *ladder) addToSpan(fingerprint uint64, cost, now int64) {
	check := leaky.Check{Fingerprint: fingerprint, Rule: l.rules[len(l.rules)-1], Cost: cost}
	result := l.spans.Apply(leaky.Take, &check, now, func(uint64) {})
	used := check.Rule.Limit() - result.Remaining
	if !result.Allowed {
		used += cost
	}
	stored := l.keys.at(fingerprint)
	d := stored.unpack(nil)
	for d.rung < len(l.rules) && l.rules[d.rung].Limit() < used {
		d.rung++
	}
	*stored = d.pack()
}

// size returns the ladder's memory, measured in keys. Beyond the first minSweep, a key with words counts as five, and a word in
// spans as half.
func (l *ladder) size() int {
	if l.spans != nil {
		return l.keys.len + max(l.spans.Len()-minSweep, 0)/2
	}
	return l.keys.len + 4*max(len(l.words)-minSweep, 0)
}

func (d *demand) pack() packedDemand { return packedDemand{d.at, d.units<<8 | int64(d.rung)} }

func (p packedDemand) unpack(words []leaky.Word) demand {
	return demand{rung: int(p.units & 0xff), at: p.at, units: p.units >> 8, words: words}
}

// sweep drops the words of keys whose buckets are empty again.
func (l *ladder) sweep(now int64) {
	for fingerprint, words := range l.words {
		stored := l.keys.at(fingerprint)
		if d := stored.unpack(words); len(words) == 0 {
			delete(l.words, fingerprint)
		} else if word, _ := l.rules[d.rung].Take(words[0], d.at, d.units); leaky.Expired(word, now) {
			*stored = (&demand{rung: d.rung}).pack()
			delete(l.words, fingerprint)
		}
	}
	l.swept = len(l.words)
}

// advance moves a demand to the time now. It takes the pending units under each rule, and keeps the words that have not drained.
func (d *demand) advance(rules []leaky.Rule, now int64) {
	if now == d.at {
		return
	}
	live := d.words[:0]
	for i, rule := range rules {
		word, _ := rule.Take(d.word(i), d.at, d.units)
		if leaky.Expired(word, now) {
			break
		}
		live = append(live, word)
	}
	d.at, d.units, d.words = now, 0, live
}

func (d *demand) word(i int) leaky.Word {
	if i < len(d.words) {
		return d.words[i]
	}
	return 0
}

func (l *ladder) suggest() suggestion { return suggestion{l.limit(990), l.limit(999), l.limit(1000)} }

// limit returns the lowest limit that suffices for the given thousandths of the keys, or 0 if none does.
func (l *ladder) limit(thousandths int64) int64 {
	onRung := make([]int64, len(l.rules)+1)
	for p := range l.keys.values() {
		onRung[p.unpack(nil).rung]++
	}
	var unrefused int64
	for i, rule := range l.rules {
		if unrefused += onRung[i]; unrefused > 0 && unrefused*1000 >= thousandths*int64(l.keys.len) {
			return rule.Limit()
		}
	}
	return 0
}
