package holder

import "time"

// backOff paces a message that is repeated until it is answered. Each attempt waits twice as long as the previous one, so a slow
// peer eventually answers in time, and is not sent more messages for being slow. The zero value is due at once.
type backOff struct {
	sentAt int64         // sentAt is when the last attempt was made, on the steady clock.
	wait   time.Duration // wait is how long the answer to that attempt may take. It is 0 before the first attempt.
}

// maxBackOff is the longest wait between two attempts. Any peer that counts as reachable answers within it.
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
