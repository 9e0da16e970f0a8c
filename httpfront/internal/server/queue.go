package server

import (
	"bytes"
	"time"

	"weir/internal/admission"
	"weir/internal/socket"
	"weir/internal/timing"
)

// handleInTurn answers a call of an endpoint that waits in the queue. It returns the request that has the answer's memory.
func (s *Server) handleInTurn(e *Endpoint, r *Request, conn *limitedConn, isFirst bool) (Answer, *Request) {
	conn.state.set(deciding, conn.listener.sweep.Load())
	defer func() { conn.state.set(reading, conn.listener.sweep.Load()) }() // a pipelined request may follow before any write
	stalled := s.config.StoodStill()
	if isFirst { // it may have arrived long before the connection was accepted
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

// handleLate answers a call that has waited in the queue, after a stall of this node may have held it up.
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

// park returns a copy of the request that has no more memory than its body needs, and frees the request.
func (s *Server) park(r *Request) Request {
	parked := *r
	parked.Body = bytes.Clone(r.Body)
	parked.Scratch, parked.buffer = nil, bodyBuffer{}
	s.free(r)
	return parked
}

// resume gives a parked request memory for its answer.
func (s *Server) resume(parked Request) *Request {
	r := s.requests.Get().(*Request)
	parked.Scratch, parked.buffer = r.Scratch, r.buffer
	*r = parked
	return r
}

// free keeps the memory of a request for another one.
func (s *Server) free(r *Request) {
	r.Body = nil
	r.buffer.release(&s.bodies)
	s.requests.Put(r)
}

// HasLeft implements admission.Caller.
func (c *limitedConn) HasLeft() bool { return socket.Closed(c.Conn) }
