package holder

import (
	"time"

	"weir/rpc"
)

// This file connects the streams of a partition (stream.go) to the flows of its node (flow.go). A stream chooses what a batch
// contains, and the flow to its receiver decides when it may leave.

const (
	wordBytes    = 18 // wordBytes is the size of a word in a message.
	messageBytes = 32 // messageBytes is the rough size of a message without its words and its chunk.

	// longestTurn is how long the batches of one copy or lineage may go ahead of other partitions. A turn covers several batches,
	// because half a copy is of no use.
	longestTurn = time.Second

	// inexactAfter is the delay from which package rpc shifts the words of a batch by that delay, so that no count becomes
	// emptier. The receiver's words are then fuller than the sender's.
	inexactAfter = time.Second
)

// isReady reports whether a stream may send: it has no batch in flight, or that batch seems to be lost.
func (p *Partition) isReady(s *stream) bool {
	if s.inFlight == 0 {
		return true
	}
	return s.overdue(p.now) && !p.peers.flows.isUnderWay(p.now, s.share)
}

// admit returns how many bytes the next batch of a stream may carry, or 0 if it has to wait for its turn.
func (p *Partition) admit(s *stream, pri priority, continues bool) (bytes int) {
	return p.peers.flows.admit(p.now, s.to, request{partition: p.id, priority: pri, continues: continues, isTurn: p.ticking})
}

// sendBatch sends the batch that a stream has just made.
func (p *Partition) sendBatch(s *stream, m rpc.Message, pri priority) {
	bytes := 1 // An empty batch counts as one byte, because such batches often go unanswered and must not fill the window.
	if content := wordBytes*len(m.Words) + len(m.Stamp.Chunk); content > 0 {
		bytes = messageBytes + content
	}
	s.share = p.peers.flows.send(p.now, s.to, bytes, pri)
	p.sendMessage(s.to, m)
}

// free returns the window share of the batch in flight to its flow, if the answered number is that batch's.
func (p *Partition) free(s *stream, number uint64) {
	if s.awaits(number) {
		p.peers.flows.answer(p.now, s.share, time.Duration(p.now-s.sentAt), p.peers.lateAfter(s.to))
	}
}

// acknowledge handles the answer to a batch, and reports whether it confirms the stream's batch in flight.
func (p *Partition) acknowledge(s *stream, number uint64) bool {
	p.free(s, number)
	isInexact := s.overdue(p.now) && p.now-s.sentAt >= int64(inexactAfter) && s.dirty.sent() > 0
	// The receiver has hung, and the batch has had no turn to be repeated. Its words have arrived inexactly, so they stay dirty
	// and are sent again.
	if s.awaits(number) && isInexact {
		s.learnTimeout(minTimeout, p.now-s.sentAt)
		s.inFlight = 0
		return false
	}
	return s.acknowledge(number, p.now)
}

// lateAfter returns the round trip at which the peer's answers are late.
func (d *Detector) lateAfter(n rpc.Node) time.Duration {
	d.mu.Lock()
	defer d.mu.Unlock()
	if c := d.contacts[n]; c != nil {
		return d.limits(c).Late
	}
	return d.normalLimits.Late
}
