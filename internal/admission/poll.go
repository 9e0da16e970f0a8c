package admission

import "os"

// A call that waits for no other node ends before the next one is read. A flood of such calls therefore never fills the
// queue. It waits in the kernel's list of readable connections instead, where heartbeats wait behind it, and senders
// get no equal shares. So the queue can let finished calls keep their units until the node has read through that list.

// ReadAhead makes the node read the calls that have arrived, before it starts many more. Call it before the first Join.
func (q *Queue) ReadAhead() { q.poll = awaitPoller }

// free frees the units of a finished call, now or after the poll that is under way. The caller must hold mu.
func (q *Queue) free(units int) {
	if q.polling {
		q.held += units
		return
	}
	q.running -= units
	if q.poll == nil {
		return
	}
	q.freed += units
	if q.freed >= q.limit/2 {
		q.freed = 0
		q.polling = true
		go q.freeAfterPoll()
	}
}

func (q *Queue) freeAfterPoll() {
	q.poll()
	q.mu.Lock()
	defer q.mu.Unlock()
	q.running -= q.held
	q.held = 0
	q.polling = false
	q.start(q.limit)
}

// awaitPoller returns when the runtime has woken the readers of all connections that are readable now. The kernel
// reports those in order, so it waits for a pipe that becomes readable last. Without a pipe it returns at once.
func awaitPoller() {
	r, w, err := os.Pipe()
	if err != nil {
		return
	}
	defer r.Close()
	defer w.Close()
	raw, err := r.SyscallConn()
	if err != nil {
		return
	}
	isSent := false
	_ = raw.Read(func(uintptr) (done bool) {
		if isSent {
			return true
		}
		isSent = true
		_, err := w.Write([]byte{0})
		return err != nil
	})
}
