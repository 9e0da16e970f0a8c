package holder

import (
	"time"

	"weir/rpc"
	"weir/shard"
)

const (
	batchWords = 1024                   // batchWords is how many words an urgent batch may have, however small the window is.
	minTimeout = 100 * time.Millisecond // minTimeout is the shortest time after which a batch is repeated.
	maxTimeout = 800 * time.Millisecond // maxTimeout is the timeout after repeated losses. A slow receiver can raise it further.

	// longestWait bounds the timeout for a slow receiver. An answer that took longer was held up by an outage, and the next batch
	// may be lost with the old connection.
	longestWait = 6 * time.Second
)

// stream sends the changes of a table to another node, in numbered batches, one at a time. A batch has the present words of
// changed counts, not their differences. So lost, late and duplicate batches do no harm: the sender repeats a count until it is
// acknowledged, and the receiver ignores numbers that do not increase. All times of a stream are on the steady clock.
//
// A stream has three uses, and each needs only some of the fields. lease.replica keeps the replica up to date, counts the units
// that a crash would lose, and tracks the replica's revocation. lease.next builds a new copy, and becomes lease.replica once a
// batch with makesReplica is acknowledged. An [offer] sends a copy to the holder, and needs only the batches, their timing and
// chunks.
type stream struct {
	to       rpc.Node      // to is the receiver. It is zero if the stream does not exist.
	dirty    changes       // dirty has the counts whose present state the receiver has not acknowledged.
	inFlight uint64        // inFlight is the number of the unacknowledged batch, or 0 if there is none.
	sentAt   int64         // sentAt is when the latest batch was sent.
	timeout  time.Duration // timeout is how long after sentAt an unacknowledged batch is overdue.
	// begun is true once the receiver has acknowledged a batch, or if it had the copy from the start. Until then, the holder
	// repeats the batch that starts a new copy.
	begun bool

	// share is the part of the peer's send window that the batch in flight occupies. The batch is not repeated before it is free.
	share share
	due   bool  // due is true while the changes of a beat have not all left. The rest does not wait for the next beat.
	dueAt int64 // dueAt is when the stream last became due. Later changes gather for a beat from then.
	// turnEnd is the time until which the batches of a stale stream go ahead of other partitions that wait for the send window,
	// because half a copy is of no use.
	turnEnd int64

	makesReplica bool    // makesReplica is true if the batch in flight makes its receiver the replica.
	completing   bool    // completing is true once such a batch has been sent, so the receiver may be the replica already.
	revocation   uint64  // revocation is the number of the latest message that revokes the receiver as the replica, or 0 if none was sent.
	revoked      bool    // revoked is true once the receiver has confirmed the revocation.
	revoking     backOff // revoking paces the repetitions of the revocation.

	// changedAt is when the oldest unacknowledged change was made, or 0 if there is none. The status reports its age as the
	// replica's lag.
	changedAt int64
	admitted  int64 // admitted is the number of units in unacknowledged changes. A crash would let callers spend them again.
	// carried is the part of admitted that the present round of dirty covers. A round has the counts that had changed when it
	// began. Once it is acknowledged, admitted falls by carried.
	carried    int64
	roundAt    int64 // roundAt is when that round began. It becomes changedAt when the round ends with later changes left.
	carriesAll bool  // carriesAll is true if the latest batch has all that the receiver lacked when it left.
	// acknowledged is the number of the last acknowledged batch with carriesAll. Refunds from before that batch need not wait for
	// the replica any longer.
	acknowledged uint64

	// timed is the number of a batch whose answer shows how long the receiver takes, even if the batch is repeated meanwhile.
	timed uint64
	// timedAt is when that batch was sent.
	timedAt int64
	// trip is the latest measured round trip, at most half of longestWait. The holder leaves a few round trips between two
	// transfers of its journal.
	trip time.Duration

	// stale is true if the receiver is a copy that lacks the present lineage, the history of the counts. The batches then carry
	// it.
	stale  bool
	chunks lineageChunks // chunks is the lineage on its way to the receiver.
}

func newStream(to rpc.Node) stream {
	return stream{to: to, timeout: minTimeout}
}

// newCopy returns a stream to a node that has nothing yet.
func newCopy(to rpc.Node) stream {
	s := newStream(to)
	s.revise()
	return s
}

// revise notes that the lineage has changed, so that the receiver gets all of it again.
func (s *stream) revise() { s.stale, s.chunks = s.exists(), lineageChunks{} }

// lags reports whether the receiver lacks anything.
func (s *stream) lags() bool { return s.stale || !s.dirty.empty() }

func (s *stream) exists() bool { return !s.to.IsZero() }

// change notes that a count has changed.
func (s *stream) change(fingerprint uint64, units, now int64) {
	if s.exists() {
		s.dirty.add(fingerprint)
	}
	s.admitted += units
	if s.changedAt == 0 {
		s.changedAt = now
	}
}

// lost returns the stream that replaces s when its receiver is lost. That stream has no receiver, but still counts the changes
// that no other node has.
func (s *stream) lost() stream { return stream{changedAt: s.changedAt, admitted: s.admitted} }

// awaits reports whether the batch in flight has that number.
func (s *stream) awaits(number uint64) bool { return s.inFlight == number && number != 0 }

// isDue reports whether the stream has something to send or to repeat. Changes gather for a beat, and then leave as
// quickly as the window allows.
func (s *stream) isDue(now int64) bool {
	if s.inFlight != 0 || s.stale {
		return true
	}
	hasGathered := s.due || now-s.dueAt >= int64(MinBeat)
	return hasGathered && !s.dirty.empty()
}

// becomeDue notes that the stream has begun to send the changes of a beat.
func (s *stream) becomeDue(now int64) {
	if !s.due {
		s.due, s.dueAt = true, now
	}
}

// overdue reports whether the answer to the batch in flight should have come.
func (s *stream) overdue(now int64) bool { return s.inFlight != 0 && now-s.sentAt >= int64(s.timeout) }

// hurry resets a timeout that grew because batches were lost. The receiver may be reachable
// now.
func (s *stream) hurry() { s.timeout = min(s.timeout, minTimeout) }

// send notes that a batch leaves, so far without words. If the batch repeats an overdue one, the timeout doubles.
func (s *stream) send(number uint64, now int64) {
	switch {
	case s.inFlight == 0:
		s.timed, s.timedAt = number, now
	case s.overdue(now) && s.timeout < maxTimeout:
		s.timeout = min(2*s.timeout, maxTimeout)
	}
	s.inFlight, s.sentAt, s.carriesAll = number, now, false
	s.dirty.to = 0
}

// collect makes the next batch, with at most most words of the table. The batch includes the counts of an overdue batch again.
func (s *stream) collect(from *shard.Table, number uint64, now int64, most int) []rpc.Word {
	s.send(number, now)
	fingerprints, begins := s.dirty.batch(most)
	if begins {
		s.roundAt, s.carried = now, s.admitted
	}
	for _, fingerprint := range fingerprints {
		from.Prefetch(fingerprint)
	}
	words := make([]rpc.Word, len(fingerprints))
	for i, fingerprint := range fingerprints {
		words[i] = rpc.Word{Fingerprint: fingerprint, Word: from.Get(fingerprint)}
	}
	s.carriesAll = len(words) == len(s.dirty.list)
	return words
}

// acknowledge notes that the receiver has a batch, and reports whether that was the batch in flight.
func (s *stream) acknowledge(number uint64, now int64) bool {
	if s.inFlight == 0 {
		return false
	}
	if number != s.inFlight {
		s.measure(number, now)
		return false
	}
	s.dirty.acknowledge()
	if s.carriesAll {
		s.acknowledged = number
	}
	if s.stale && s.chunks.data != nil {
		s.chunks.offset = s.chunks.end
		if s.carriesAll {
			s.stale, s.chunks = false, lineageChunks{}
		}
	}
	s.learnTimeout(minTimeout, now-s.sentAt)
	if isStored := s.carriesAll || !s.stale; isStored && s.dirty.round == 0 {
		s.endRound()
	}
	s.inFlight, s.begun = 0, true
	return true
}

// endRound notes that the receiver has every change from before the round.
func (s *stream) endRound() {
	s.admitted -= s.carried
	s.carried = 0
	s.changedAt = s.roundAt
	if s.dirty.empty() {
		s.changedAt = 0
	}
}

// measure learns from the late answer to an earlier batch. That batch was not lost: the receiver just takes longer than the
// timeout. Without a longer timeout, the stream would repeat batches for ever, and each answer would be outdated when it arrives.
func (s *stream) measure(number uint64, now int64) {
	switch {
	case number == s.timed:
		s.learnTimeout(s.timeout, now-s.timedAt)
	case number > s.timed: // The timed batch was lost, so time the present one.
		s.timed, s.timedAt = s.inFlight, s.sentAt
	}
}

// learnTimeout sets the timeout to twice the time that the receiver took, but not below least.
func (s *stream) learnTimeout(least time.Duration, took int64) {
	s.trip = min(time.Duration(took), longestWait/2)
	s.timeout = max(least, 2*s.trip)
}
