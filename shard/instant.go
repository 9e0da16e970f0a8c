package shard

// A call reads the clock before it gets its turn, so a call with a later reading can overtake it. A word does not say
// when it was written. At the earlier instant, the time between the two readings would therefore count as spent units,
// and a word that the later call has dropped as expired would be missing. So an overtaken call decides at the later
// instant, which also lies between its start and its end.

// Advance returns the instant for a call that has read now from the clock: the latest that any call has brought. If the
// clock itself has gone back, the table follows it, so that counts keep draining.
//
// Concurrent callers that share a clock pass only its results to the other methods. They call it after taking any lock
// that keeps them apart. A table on which it was never called decides at exactly the instants that it gets.
func (t *Table) Advance(now int64, clock func() int64) int64 {
	for {
		latest := t.latest.Load()
		if now == latest {
			return now
		}
		if now < latest && latest <= clock() {
			return latest
		}
		if t.latest.CompareAndSwap(latest, now) {
			return now
		}
	}
}

// caughtUp returns now, or the instant of a call that has overtaken this one since its Advance. It MUST be called after
// loading the word, because whoever has written or dropped that word has called Advance before.
func (t *Table) caughtUp(now int64) int64 { return max(now, t.latest.Load()) }
