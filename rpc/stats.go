package rpc

import "sync/atomic"

// Stats counts what the clients and servers of one node did.
type Stats struct {
	Answered  atomic.Uint64 // Answered counts the calls that have succeeded.
	Connected atomic.Uint64 // Connected counts the connections that clients have opened.
	Broken    atomic.Uint64 // Broken counts the connections of clients that have ended other than by Close or Abort.

	MessagesSent     atomic.Uint64 // MessagesSent counts the messages that were queued for writing.
	MessagesDropped  atomic.Uint64 // MessagesDropped counts the messages that found a full queue, no connection, or no peer.
	MessagesReceived atomic.Uint64 // MessagesReceived counts the messages that were passed to the handler.

	// errors counts the failed calls, by their Code.
	errors [lastCode + 1]atomic.Uint64
}

// Errors returns how many calls failed with the code.
func (s *Stats) Errors(c Code) uint64 { return s.errors[c].Load() }

func (s *Stats) call(err *Error) {
	if err == nil {
		s.Answered.Add(1)
		return
	}
	s.errors[err.Code].Add(1)
}
