package weir

import (
	"context"
	"errors"
	"strconv"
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
	// unknownHold is how long the release of a take without an answer is repeated.
	unknownHold = 5 * time.Minute
)

// release sends the first try of the release, and returns its error. Further tries follow in the background.
func (s *slots) release(ctx context.Context) error {
	answer := s.send(ctx, Release, false)
	if answer.mayBeLost() {
		s.startRepeating(maxRepeatedReleases)
	}
	return answer.err
}

// noteHold notes the hold of an answer, which may be empty.
func (c *Client) noteHold(hold string) {
	if hold != "" && !c.hasHadSlots.Load() {
		c.hasHadSlots.Store(true)
	}
}

// lostHold returns what a release can send in place of the hold, if a node may have given slots to the request at that index of a
// call that has ended with err. Otherwise it returns "". A lease needs no release, because it lapses.
func (c *Client) lostHold(call *call, index int, err error) string {
	isDoubtful := call.mayHaveCounted && errors.Is(err, ErrAway)
	if !isDoubtful || call.id == "" || call.renews || !c.hasHadSlots.Load() {
		return ""
	}
	return call.id + "/" + strconv.Itoa(index)
}

// lostHoldOfTake returns the lostHold of a take for which [Client.do] has returned, and "" for any other action. Once the caller's
// context has ended, a call may still write to the request, so its lostHold is unknown.
func (r *queuedRequest) lostHoldOfTake(ctx context.Context) string {
	if r.kind.action != Take || ctx.Err() != nil {
		return ""
	}
	return r.lostHold
}

// releaseLost releases the slots of a [Client.lostHold] in the background. s may be nil. Many such takes have no slots, so they leave
// half of the repetitions to those that have some.
func (s *slots) releaseLost() {
	if s != nil {
		s.holdFor = unknownHold
		s.startRepeating(maxRepeatedReleases / 2)
	}
}

// startRepeating starts to repeat the release, unless so many are being repeated.
func (s *slots) startRepeating(most int32) {
	if s.client.repeatedReleases.Add(1) > most {
		s.client.repeatedReleases.Add(-1)
		return
	}
	go s.repeatRelease()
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
