package weir

import (
	"io"
	"net/http"
	"sync"
	"time"
)

// readAhead is the body of a waiter over HTTP/2. A goroutine reads its beginning into memory, which frees the window of the
// connection. The waiter cannot do that itself, because the sender of a stream may be silent until it gets a response.
type readAhead struct {
	source io.ReadCloser
	done   chan struct{} // done is closed when the goroutine has stopped reading.

	mu       sync.Mutex
	buffer   []byte // buffer has the bytes that the goroutine has read, and the handler has not.
	err      error  // err follows the buffer. While it is nil, the source has more.
	isInUse  bool   // isInUse says that the handler has begun to read, so the goroutine begins no further read.
	isClosed bool
}

// startReadAhead begins to read the source. It calls onLong, unless the body ends within maxBodyAhead or the handler reads it
// first. The caller must call stop.
func startReadAhead(source io.ReadCloser, onLong func()) *readAhead {
	b := &readAhead{source: source, done: make(chan struct{})}
	go func() {
		defer close(b.done)
		if isLong := b.fill(); isLong {
			onLong()
		}
	}()
	return b
}

// fill reads the source into the buffer. An error makes the body count as long, because a reader such as
// [http.MaxBytesReader] fails while its sender goes on.
func (b *readAhead) fill() (isLong bool) {
	chunk := make([]byte, 4<<10)
	for size := 0; size <= maxBodyAhead; {
		n, err := b.source.Read(chunk)
		size += n
		if isUnused := b.put(chunk[:n], err); !isUnused {
			return false
		}
		if err != nil {
			return err != io.EOF
		}
	}
	return true
}

// put keeps the result of a read, and reports whether the body is still unused.
func (b *readAhead) put(data []byte, err error) (isUnused bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.isClosed {
		return false
	}
	b.buffer = append(b.buffer, data...)
	b.err = err
	return !b.isInUse
}

// Read implements [io.Reader].
func (b *readAhead) Read(p []byte) (int, error) {
	if n, err := b.take(p); n > 0 || err != nil || len(p) == 0 {
		return n, err
	}
	<-b.done // The next bytes go to the goroutine's last read.
	if n, err := b.take(p); n > 0 || err != nil {
		return n, err
	}
	return b.source.Read(p)
}

// take moves bytes from the buffer to p, without waiting for any.
func (b *readAhead) take(p []byte) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.isInUse = true
	if len(b.buffer) == 0 {
		b.buffer = nil // A long request must not keep the memory.
		return 0, b.err
	}
	n := copy(p, b.buffer)
	b.buffer = b.buffer[n:]
	return n, nil
}

// Close implements [io.Closer].
func (b *readAhead) Close() error {
	b.mu.Lock()
	b.isClosed = true
	b.buffer = nil
	b.err = http.ErrBodyReadAfterClose
	b.mu.Unlock()
	return b.source.Close()
}

// stop ends the goroutine, so that outer middleware sees no read after Limit has returned. b may be nil.
//
// If w hides the read deadline, the goroutine ends a moment later, when the server closes the body.
func (b *readAhead) stop(w http.ResponseWriter) {
	if b == nil {
		return
	}
	select {
	case <-b.done:
	default:
		if http.NewResponseController(w).SetReadDeadline(time.Unix(1, 0)) == nil {
			<-b.done
		}
	}
}
