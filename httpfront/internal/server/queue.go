package server

import (
	"bytes"
	"time"

	"weir/internal/admission"
	"weir/internal/socket"
	"weir/internal/timing"
)

// handleInTurn answers a call of an endpoint that uses the node's queue. isFirst is true for the first call on a connection. A
// call that must wait frees r meanwhile, so handleInTurn also returns the Request that now holds the answer's memory.
func (s *Server) handleInTurn(e *Endpoint, r *Request, conn *limitedConn, isFirst bool) (Answer, *Request) {
	conn.state.set(deciding, conn.listener.sweep.Load())
	// Afterwards the phase is reading, because a pipelined request may follow before any write.
	defer func() { conn.state.set(reading, conn.listener.sweep.Load()) }()
	stalled := s.config.StoodStill()
	if isFirst { // The first call may have arrived long before its connection was accepted.
		stalled = max(stalled, socket.SinceData(conn.Conn))
	}
	call := admission.Call{Host: conn.host, Bytes: len(r.Body), Caller: conn}
	ticket := s.config.Queue.Join(call)
	defer ticket.Finish()
	if !ticket.Queued() {
		r.Abandoned = call.Abandoned(stalled)
		return s.handleAPI(e, r), r
	}
	parked := s.park(r)
	admitted := ticket.Wait()
	r = s.resume(parked)
	if !admitted {
		return e.TurnAway(r), r
	}
	a := s.handleLate(e, r, call, stalled)
	if r.Abandoned {
		conn.listener.drops.pass(conn.host, 1)
	}
	return a, r
}

// handleLate answers a call that has waited in the queue. stalled is the time for which the call may have waited even before the
// node read it, for example during a pause of the process.
func (s *Server) handleLate(e *Endpoint, r *Request, call admission.Call, stalled time.Duration) Answer {
	var a Answer
	s.workers.do(func() {
		waited := time.Since(r.Received)
		r.WaitedLong = waited >= timing.LongWait
		r.Abandoned = call.Abandoned(stalled + waited)
		a = s.handleAPI(e, r)
	})
	return a
}

// park frees a request, and returns a copy that holds only the memory of its body. So thousands of waiting calls take little
// memory.
func (s *Server) park(r *Request) Request {
	parked := *r
	parked.Body = bytes.Clone(r.Body)
	parked.Scratch, parked.buffer = nil, bodyBuffer{}
	s.free(r)
	return parked
}

// resume returns a pooled Request with the content of a parked one, and with buffers for the answer.
func (s *Server) resume(parked Request) *Request {
	r := s.requests.Get().(*Request)
	parked.Scratch, parked.buffer = r.Scratch, r.buffer
	*r = parked
	return r
}

// free returns a request and its buffers to their pools.
func (s *Server) free(r *Request) {
	r.Body = nil
	r.buffer.release(&s.bodies)
	s.requests.Put(r)
}

// HasLeft implements admission.Caller.
func (c *limitedConn) HasLeft() bool { return socket.Closed(c.Conn) }
