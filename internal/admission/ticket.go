package admission

import "time"

// Ticket is a call's place in the queue, and then among the running calls. It belongs to one goroutine:
//
//	ticket := queue.Join(call)
//	defer ticket.Finish()
//	if !ticket.Wait() {
//		return errOverloaded
//	}
type Ticket struct {
	queue  *Queue  // queue is nil after Finish.
	units  int     // units is the capacity that the call occupies while it runs.
	waiter *waiter // waiter is nil if the call has started at once.
}

// Queued reports whether the call could not start at once.
func (t *Ticket) Queued() bool { return t.waiter != nil }

// Wait waits for the call's turn. It returns false if the call was turned away, because the queue was full and the call's sender
// had the most bytes in it.
func (t *Ticket) Wait() bool {
	if t.admitted() {
		return true
	}
	time.Sleep(refusalDelay)
	return false
}

// Finish gives the call's capacity to the next one. A call that is still queued first waits for its turn. Finish
// does nothing if the call was turned away, or is finished already.
func (t *Ticket) Finish() {
	if t.queue != nil && t.admitted() {
		t.queue.release(t.units)
	}
	t.queue = nil
}

// admitted waits until the call starts or is turned away, and reports whether it has started.
func (t *Ticket) admitted() bool {
	if t.waiter == nil {
		return true
	}
	<-t.waiter.settled
	return t.waiter.admitted
}
