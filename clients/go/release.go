package weir

import (
	"context"
	"errors"
	"time"
)

// A lost release would leave its slots occupied, and a shared limit has only a few. So the client repeats a release in the background
// until a holder has answered it. That is safe, because a release frees only the slots of its own take.

const (
	// firstReleasePause is the pause before the first repetition. Each further pause is twice as long, up to longestReleasePause.
	firstReleasePause   = time.Second
	longestReleasePause = 4 * time.Second
	// maxRepeatedReleases bounds the releases that a client repeats at a time. The slots of further ones lapse or expire.
	maxRepeatedReleases = 1000
)

// release sends the first try of the release, and returns its error. Further tries follow in the background.
func (s *slots) release(ctx context.Context) error {
	answer := s.send(ctx, Release, false)
	if answer.mayBeLost() {
		if s.client.repeatedReleases.Add(1) <= maxRepeatedReleases {
			go s.repeatRelease()
		} else {
			s.client.repeatedReleases.Add(-1)
		}
	}
	return answer.err
}

// repeatRelease tries the release until a holder has answered it, the slots have expired, or the client is closed.
func (s *slots) repeatRelease() {
	defer s.client.repeatedReleases.Add(-1)
	expiresAt := time.Now().Add(s.holdFor)
	for pause := firstReleasePause; pause < time.Until(expiresAt); pause = min(2*pause, longestReleasePause) {
		if sleep(s.untilClosed, Delay{pause}) != nil {
			return
		}
		if !s.send(s.untilClosed, Release, true).mayBeLost() {
			return
		}
	}
}

// mayBeLost reports whether a release may not have reached the holder. A degraded answer can be another node's.
func (a slotsAnswer) mayBeLost() bool { return a.isDegraded || errors.Is(a.err, ErrAway) }
