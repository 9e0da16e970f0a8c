package server

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"sync"
	"sync/atomic"
)

// MaxBodyBytes is the longest body that the server reads. A thousand requests whose values
// all have their maximum length fit.
const MaxBodyBytes = 4 << 20

const (
	shortBody     = 8 << 10  // fasthttp reads at most so many bytes of a body before it calls the handler.
	keptBuffer    = 64 << 10 // keptBuffer is the smallest buffer for a long body. Hundreds of requests fit.
	maxLongBodies = 64 << 20 // maxLongBodies bounds the sum of all buffers for long bodies.
)

// longBuffers allocates buffers for bodies longer than shortBody, and limits their sum.
type longBuffers struct {
	free atomic.Int64 // free is the number of bytes that buffers may still take.
	kept sync.Pool    // kept holds *[keptBuffer]byte values for reuse.
}

// take returns an empty buffer with a capacity of n bytes, which must be at least keptBuffer. It returns nil if n is more than a
// quarter of the free memory, so that the longest bodies cannot use up the memory for shorter ones.
func (l *longBuffers) take(n int) []byte {
	for {
		free := l.free.Load()
		if int64(n) > free/4 {
			return nil
		}
		if l.free.CompareAndSwap(free, free-int64(n)) {
			break
		}
	}
	if n == keptBuffer {
		if kept, ok := l.kept.Get().(*[keptBuffer]byte); ok {
			return kept[:0]
		}
	}
	return make([]byte, 0, n)
}

// give takes back a buffer that take has returned.
func (l *longBuffers) give(buffer []byte) {
	if cap(buffer) == keptBuffer {
		l.kept.Put((*[keptBuffer]byte)(buffer[:keptBuffer]))
	}
	l.free.Add(int64(cap(buffer)))
}

// bodyBuffer holds the body of a request, and is reused for later requests.
type bodyBuffer struct {
	bytes []byte // bytes is the body. It lies in short, or in a buffer from longBuffers.
	short []byte // short is the memory for bodies of up to shortBody. It stays for the next request.
}

// read reads length bytes, or everything if length is negative. The buffer grows as bytes
// arrive, so a client cannot make the node allocate memory by announcing a long body.
func (b *bodyBuffer) read(from io.Reader, length int, long *longBuffers) error {
	if length > MaxBodyBytes {
		return bodyTooLong()
	}
	end := length
	if length < 0 {
		end = MaxBodyBytes + 1
	}
	if b.short == nil {
		b.short = make([]byte, 0, shortBody)
	}
	b.bytes = b.short
	for len(b.bytes) < end {
		if len(b.bytes) == cap(b.bytes) && !b.grow(end, long) {
			return &Problem{Status: http.StatusServiceUnavailable, Detail: "too many long bodies at once"}
		}
		n, err := from.Read(b.bytes[len(b.bytes):min(cap(b.bytes), end)])
		b.bytes = b.bytes[:len(b.bytes)+n]
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil {
			return err
		}
	}
	switch {
	case len(b.bytes) < length:
		return io.ErrUnexpectedEOF
	case len(b.bytes) > MaxBodyBytes:
		return bodyTooLong()
	}
	return nil
}

// grow moves the body to a larger buffer. It returns false if there is no memory left.
func (b *bodyBuffer) grow(end int, long *longBuffers) bool {
	larger := long.take(max(keptBuffer, min(8*cap(b.bytes), end)))
	if larger == nil {
		return false
	}
	larger = append(larger, b.bytes...)
	b.release(long)
	b.bytes = larger
	return true
}

// release returns the buffer of a long body.
func (b *bodyBuffer) release(long *longBuffers) {
	if cap(b.bytes) > shortBody {
		long.give(b.bytes)
	}
	b.bytes = nil
}

func bodyTooLong() *Problem {
	return &Problem{Status: http.StatusRequestEntityTooLarge, Detail: fmt.Sprintf("more than %d bytes of body", MaxBodyBytes)}
}
