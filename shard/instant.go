package shard

// A call reads the clock before it gets its locks, so a call with a later reading can overtake it. A word does not say when it
// was written. If the overtaken call decided at its own instant, the time between the two readings would count as spent units,
// and a word that the later call has dropped as expired would be missing. So it decides at the later instant, which also lies
// between its start and its end.

// Advance returns the instant at which a call must decide, given its reading of the clock. That is the latest reading of any
// call. If the clock itself has gone back, the table follows it, so that counts keep draining.
//
// Concurrent callers that share a clock must pass only results of Advance to the other methods. They call it after taking any
// lock that keeps them apart. If Advance is never called, the table decides at exactly the instants that it gets.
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

// caughtUp returns now, or the instant of a call that has overtaken this one since its Advance. It must be called after loading
// the word, because the call that has written or dropped that word has called Advance before.
func (t *Table) caughtUp(now int64) int64 { return max(now, t.latest.Load()) }
