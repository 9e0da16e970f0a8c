package server

import (
	"bytes"
	"time"

	"weir/internal/api/admission"
	"weir/internal/system/socket"
)

// handleInTurn answers a call of an endpoint that waits in the queue. It returns the request that has the answer's memory.
func (s *Server) handleInTurn(e *Endpoint, r *Request, conn *limitedConn, isFirst bool) (Answer, *Request) {
	queue, size := s.config.Queue, len(r.Body)
	conn.activity.set(deciding, conn.listener.sweep.Load())
	defer func() { conn.activity.set(reading, conn.listener.sweep.Load()) }() // a pipelined request may follow before any write
	stalled := s.config.StoodStill()
	if isFirst { // it may have arrived long before the connection was accepted
		stalled = max(stalled, socket.SinceData(conn.Conn))
	}
	if !queue.TryEnter(size) {
		return s.waitAndHandle(e, s.park(r), conn, stalled)
	}
	defer queue.Leave(size)
	r.Abandoned = conn.abandoned(stalled)
	return s.handleAPI(e, r), r
}

// waitAndHandle is the part of handleInTurn for a call that must wait, after a stall of this node may have held it up.
func (s *Server) waitAndHandle(e *Endpoint, parked Request, conn *limitedConn, stalled time.Duration) (Answer, *Request) {
	queue, size := s.config.Queue, len(parked.Body)
	admitted := queue.Enter(admission.Call{Host: conn.host, Bytes: size, Left: conn.closed})
	r := s.resume(parked)
	if !admitted {
		return e.TurnAway(r), r
	}
	defer queue.Leave(size)
	var a Answer
	s.workers.do(func() {
		waited := time.Since(r.Received)
		r.WaitedLong = waited >= admission.LongWait
		r.Abandoned = conn.abandoned(stalled + waited)
		a = s.handleAPI(e, r)
	})
	if r.Abandoned {
		conn.listener.drops.pass(conn.host, 1)
	}
	return a, r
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

func (c *limitedConn) closed() bool { return socket.Closed(c.Conn) }

// abandoned reports whether the caller has given up a call that has waited so long.
func (c *limitedConn) abandoned(waited time.Duration) bool {
	return waited >= admission.Stale && c.closed()
}
