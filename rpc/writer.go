package rpc

import (
	"errors"
	"net"
	"runtime"
	"sync"
	"time"

	"weir/internal/socket"
)

var (
	errQueueFull = errors.New("write queue is full")
	errEnded     = errors.New("writer has ended")
)

// writer writes all queued frames with one system call. It needs no timer for batching, because frames gather while the previous
// write is in progress.
type writer struct {
	nc net.Conn

	// mu protects the fields below. run does not hold it while it writes.
	mu sync.Mutex
	// work wakes run when the queue is no longer empty, or finishing is set.
	work sync.Cond
	// room wakes the callers of put when bytes have left the queue, or ended is set.
	room sync.Cond
	// queue has the encoded frames that are not yet being written.
	queue *encoder
	// by is the deadline of all writes, which bounds the time that a server takes to close. It is zero until hurry sets it.
	by time.Time
	// writing says that run is awake. Its frames must leave first, so flush must not write.
	writing bool
	// finishing makes run return once the queue is empty.
	finishing bool
	// ended says that run has returned, so that put fails.
	ended bool
}

func newWriter(nc net.Conn) *writer {
	w := &writer{nc: nc, queue: newEncoder()}
	w.work.L, w.room.L = &w.mu, &w.mu
	return w
}

// put calls build to append a frame to the queue. The caller must then call flush. If the queue has most bytes or more, put waits
// until it is shorter, or returns errQueueFull if wait is false. It returns errEnded after run has returned.
func (w *writer) put(wait bool, most int, build func(*encoder)) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	for len(w.queue.buf) >= most && !w.ended {
		if !wait {
			return errQueueFull
		}
		w.room.Wait()
	}
	if w.ended {
		return errEnded
	}
	build(w.queue)
	return nil
}

// flush has the queue written, and never waits for the peer. more is true if further frames are likely to follow. Otherwise flush
// tries to write the queue itself, because waking run takes longer than that.
func (w *writer) flush(more bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if queued := w.queue.buf; !more && !w.writing {
		if n := socket.TryWrite(w.nc, queued); n > 0 {
			w.queue.buf = queued[:copy(queued, queued[n:])]
			w.room.Broadcast()
		}
	}
	if len(w.queue.buf) > 0 {
		w.work.Signal()
	}
}

// run writes until finish was called and nothing is queued, or until a write
// fails.
func (w *writer) run() error {
	defer w.end()
	var batch []byte
	for w.await() {
		// Let other goroutines queue their frames first: with 64 callers a call takes
		// two thirds of the time (BenchmarkDecide).
		runtime.Gosched()
		batch = w.take(batch)
		if _, err := w.nc.Write(batch); err != nil {
			return err
		}
		if cap(batch) > keepBuffer {
			batch = nil
		}
	}
	return nil
}

// await waits for frames and reports whether there are any.
func (w *writer) await() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.writing = false
	for len(w.queue.buf) == 0 && !w.finishing {
		w.work.Wait()
	}
	w.writing = len(w.queue.buf) > 0
	return w.writing
}

// take removes and returns the queued bytes, and sets the deadline for writing them. The queue uses the spare memory from now on.
func (w *writer) take(spare []byte) []byte {
	w.mu.Lock()
	defer w.mu.Unlock()
	batch := w.queue.buf
	w.queue.buf = spare[:0]
	w.room.Broadcast()
	by := time.Now().Add(writeTimeout)
	if !w.by.IsZero() && w.by.Before(by) {
		by = w.by
	}
	_ = w.nc.SetWriteDeadline(by) // If this fails, so does the write.
	return batch
}

func (w *writer) end() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.ended = true
	w.queue.buf = nil
	w.room.Broadcast()
}

// finish makes run return when the queue is empty.
func (w *writer) finish() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.finishing = true
	w.work.Signal()
}

// hurry makes all writes fail after the given time.
func (w *writer) hurry(d time.Duration) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.by = time.Now().Add(d)
	_ = w.nc.SetWriteDeadline(w.by)
}
