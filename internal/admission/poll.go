package admission

import "os"

// A call that waits for no other node ends before the next call is read. So a flood of such calls never fills the queue. It waits
// in the kernel's list of readable connections instead, where heartbeats wait behind it, and senders do not get equal shares. To
// move the flood into the queue, finished calls can keep their units until the node has read through that list.

// ReadAhead makes the node read all calls that have arrived before it starts many more. Call it before the first Join.
func (q *Queue) ReadAhead() { q.poll = awaitPoller }

// free releases the units of a finished call, either now or when the current poll ends. With ReadAhead, it starts a poll whenever
// half of the limit has been released. The caller must hold mu.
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

// freeAfterPoll runs a poll, and then releases the units that were held back during it.
func (q *Queue) freeAfterPoll() {
	q.poll()
	q.mu.Lock()
	defer q.mu.Unlock()
	q.running -= q.held
	q.held = 0
	q.polling = false
	q.start(q.limit)
}

// awaitPoller returns when the runtime has woken the readers of all connections that are readable now. The kernel reports
// readable files in order, so awaitPoller makes a new pipe readable, and waits until that is reported. If it cannot create a
// pipe, it returns at once.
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
