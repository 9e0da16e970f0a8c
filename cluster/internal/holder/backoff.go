package holder

import "time"

// backOff paces a message that is repeated until it is answered. Each attempt gets twice the time of the last one, so
// a slow peer can answer one in the end, and gets no more messages for being slow. The zero value is due at once.
type backOff struct {
	sentAt int64         // sentAt is when the last attempt was made, on the steady clock.
	wait   time.Duration // wait is how long the answer to that attempt may take. It is 0 before the first attempt.
}

// maxBackOff suffices for any peer that counts as reachable.
const maxBackOff = unreachableAfter

// try reports whether the next attempt is due. If so, the caller must make it.
func (b *backOff) try(now int64) bool {
	if now-b.sentAt < int64(b.wait) {
		return false
	}
	b.sentAt = now
	b.wait = min(max(2*b.wait, retryAfter), maxBackOff)
	return true
}

// firstTry returns the backOff of a message that has just been sent for the first time.
func firstTry(now int64) backOff { return backOff{now, retryAfter} }
