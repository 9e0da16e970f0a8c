package rpc

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"sync/atomic"
	"time"
)

// MaxFrame is the longest a frame may be, in bytes, without its length.
const MaxFrame = 1 << 20

const (
	lengthSize = 4
	// firstBuffer is the first size of a read buffer, in bytes. It holds several hundred usual frames.
	firstBuffer = 16 << 10
	// keepBuffer is how many bytes a buffer may keep after a burst.
	keepBuffer = 64 << 10
)

// errStopped is the error of a stopped frameReader.
var errStopped = errors.New("stopped")

// errLength is the error for a length that no frame can have.
var errLength = errors.New("bad frame length")

// frameReader reads frames from a connection. Only one goroutine may use it; others may call
// stop.
type frameReader struct {
	nc  net.Conn
	buf []byte
	// start and end delimit the bytes of buf that have arrived, but that next has not yet returned.
	start, end int
	// armed is the read deadline that fill has set on nc, or zero if there is none. It saves setting the same deadline again.
	armed time.Time
	// stopped is true once stop has been called.
	stopped atomic.Bool
}

func newFrameReader(nc net.Conn) *frameReader {
	return &frameReader{nc: nc, buf: make([]byte, firstBuffer)}
}

// next returns the next frame without its length. It is valid until the next call. The frame
// must not be longer than limit, and must be complete at the time by. If by is zero, the frame
// may begin at any time, and must be complete frameTimeout later.
func (r *frameReader) next(limit int, by time.Time) ([]byte, error) {
	r.shrink()
	need := lengthSize
	for {
		if r.stopped.Load() {
			return nil, errStopped
		}
		have := r.end - r.start
		if have >= lengthSize {
			n := int64(binary.BigEndian.Uint32(r.buf[r.start:]))
			if n == 0 || n > int64(limit) {
				return nil, fmt.Errorf("%w: %d is not between 1 and %d", errLength, n, limit)
			}
			need = lengthSize + int(n)
		}
		if have >= need {
			frame := r.buf[r.start+lengthSize : r.start+need]
			r.start += need
			return frame, nil
		}
		if by.IsZero() && have > 0 {
			// Set only once for each frame, so that a trickle of bytes does not extend it.
			by = time.Now().Add(frameTimeout)
		}
		if err := r.fill(need, by); err != nil {
			return nil, err
		}
	}
}

// fill reads at least one more byte of a frame that needs need bytes in all. by is the deadline, or zero.
func (r *frameReader) fill(need int, by time.Time) error {
	if !by.Equal(r.armed) {
		if err := r.nc.SetReadDeadline(by); err != nil {
			return err
		}
		r.armed = by
	}
	// Check this after setting the deadline: either stop was called before, or its own
	// deadline follows and ends the read below.
	if r.stopped.Load() {
		return errStopped
	}
	r.makeRoom(need)
	n, err := r.nc.Read(r.buf[r.end:])
	r.end += n
	switch {
	case n > 0:
		return nil // If there was an error too, the next read returns it.
	case r.stopped.Load():
		return errStopped
	case err == io.EOF && r.end > r.start:
		return io.ErrUnexpectedEOF
	}
	return err
}

// makeRoom makes space behind the unread bytes. The buffer grows with the bytes that have arrived, not with the length that a
// frame announces.
func (r *frameReader) makeRoom(need int) {
	if r.start > 0 && r.start+need > len(r.buf) {
		r.end = copy(r.buf, r.buf[r.start:r.end])
		r.start = 0
	}
	if r.end == len(r.buf) {
		grown := make([]byte, min(2*len(r.buf), lengthSize+MaxFrame))
		copy(grown, r.buf[:r.end])
		r.buf = grown
	}
}

// shrink replaces a buffer that has grown for a few long frames.
func (r *frameReader) shrink() {
	if r.start < r.end {
		return
	}
	r.start, r.end = 0, 0
	if len(r.buf) > keepBuffer {
		r.buf = make([]byte, firstBuffer)
	}
}

// stop makes next return errStopped instead of another frame, at once if it is waiting for one.
func (r *frameReader) stop() {
	r.stopped.Store(true)
	_ = r.nc.SetReadDeadline(time.Unix(1, 0))
}
