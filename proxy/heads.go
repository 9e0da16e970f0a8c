package proxy

import (
	"bytes"
	"net/http"
	"sync"
)

const (
	freeHead   = 24 << 10 // of each head, which the bound on connections allows for
	freeStart  = 4 << 10  // of a head that is still arriving
	lineMemory = 200      // that net/http needs for a header besides its bytes
)

// longHeads bounds the memory of the heads of HTTP/1. One of 500 short lines takes up to 100 KB until its request ends.
//
// What heads have beyond freeHead shares a budget. If that is exceeded, the longest head whose request has not begun is
// turned away. A request that has begun keeps its charge, and is never turned away.
//
// The memory does not hold freeHead for every connection beside a full budget. So a head that is still arriving is charged
// from freeStart on. That only leaves less to longer heads: one within freeHead is never turned away.
//
// A head that is turned away keeps its memory until its goroutine runs again, which takes long in a flood. So such heads
// have a reserve of the same size. While that is used up, a head that exceeds the budget is turned away itself, and what
// the reserve lacks is missing from the budget.
type longHeads struct {
	warnings *warnings

	mu       sync.Mutex         // mu protects the fields below.
	left     int64              // left is the unused part of the budget, in bytes. It can be negative.
	arriving map[*conn]struct{} // arriving has the heads beyond freeHead whose request has not begun.
	// reserve is the bytes left for the charges of heads that are turned away, until their connections end. It can be negative.
	reserve int64
}

// charge accounts for a head that has reached that size. It reports whether the head may go on.
func (h *longHeads) charge(c *conn, size int, isWhole bool) bool {
	free := freeStart
	if isWhole {
		free = freeHead
	}
	charge := int64(max(size-free, 0))
	if charge > 0 || c.charge.Load() > 0 { // the usual head needs no lock
		for _, away := range h.recharge(c, charge, size > freeHead, isWhole) {
			away.abort() // this waits for its reader, so under the lock the heads of a flood would pile up
		}
	}
	return !c.isTurnedAway.Load()
}

// recharge replaces the charge of a head, and returns those that are turned away for it.
func (h *longHeads) recharge(c *conn, charge int64, isLong, isWhole bool) (away []*conn) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if c.isTurnedAway.Load() {
		if charge == 0 { // only then has the server dropped the head; after a failed read, it may read again
			h.reserve += c.charge.Swap(0)
		}
		return nil
	}
	h.left += c.charge.Swap(charge) - charge
	delete(h.arriving, c)
	if isLong {
		h.arriving[c] = struct{}{}
	}
	for h.left < 0 && h.reserve > 0 && len(h.arriving) > 0 {
		longest := h.longest()
		h.turnAway(longest)
		away = append(away, longest)
	}
	_, isArriving := h.arriving[c]
	overdraft := max(-h.reserve, 0)
	if isArriving && h.left < overdraft {
		h.turnAway(c)
		away = append(away, c)
	}
	if isWhole {
		delete(h.arriving, c)
	}
	return away
}

// longest returns the arriving head with the largest charge. The caller holds h.mu.
func (h *longHeads) longest() (found *conn) {
	for c := range h.arriving {
		if found == nil || c.charge.Load() > found.charge.Load() {
			found = c
		}
	}
	return found
}

// turnAway moves the charge of an arriving head to the reserve. The caller holds h.mu, and must close the connection.
func (h *longHeads) turnAway(c *conn) {
	h.warnings.log("long headers or HTTP/2 requests take too much memory, so a connection is closed; look for a flood, or add memory")
	c.isTurnedAway.Store(true)
	h.left += c.charge.Load()
	h.reserve -= c.charge.Load()
	delete(h.arriving, c)
}

// release ends the charge of a connection that has sent its response, or is closed.
func (h *longHeads) release(c *conn) { h.charge(c, 0, true) }

// A headMeter estimates the memory of a head while it arrives. It leaves out the body, which may begin in the same read.
type headMeter struct {
	size     int  // size is the estimate so far, in bytes.
	hasText  bool // hasText says that the present line is not blank.
	hasEnded bool // hasEnded says that the blank line after the head has arrived.
}

func (m *headMeter) add(p []byte) {
	for line := range bytes.Lines(p) {
		if m.hasEnded {
			return
		}
		if len(bytes.TrimRight(line, "\r\n")) > 0 {
			m.hasText = true
		}
		isWhole := line[len(line)-1] == '\n'
		switch {
		case m.hasText && isWhole:
			m.size += len(line) + lineMemory
			m.hasText = false
		case m.hasText:
			m.size += len(line)
		case isWhole:
			m.hasEnded = m.size > 0 // the server skips blank lines before a request
		}
	}
}

// sizeOfHead estimates the memory that the head of a request takes.
func sizeOfHead(r *http.Request) int {
	size := len(r.Method) + len(r.Host) + len(r.RequestURI) + lineMemory*len(r.Trailer)
	for name, values := range r.Header {
		for _, value := range values {
			size += len(name) + len(value) + lineMemory
		}
	}
	return size
}
