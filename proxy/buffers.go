package proxy

import (
	"cmp"
	"io"
	"sync"
)

const largeBuffer, smallBuffer = 32 << 10, 4 << 10

// largeBuffers saves 32 KiB of garbage for each response.
var largeBuffers = sync.Pool{New: func() any { return new([largeBuffer]byte) }}

// Get implements [httputil.BufferPool]. A response without a length may keep its buffer for hours. So it gets a small one
// if many such responses are under way. Otherwise event streams on all connections would not fit the memory.
func (v *visit) Get() []byte {
	if v.isOpenEnded && v.proxy.openEnded.Add(1) > v.proxy.config.maxLargeBuffers() {
		return make([]byte, smallBuffer)
	}
	return largeBuffers.Get().(*[largeBuffer]byte)[:]
}

// maxLargeBuffers returns how many responses without a length get a large buffer: as many as fit into a 64th of the
// memory, but at least one for every 16 connections.
func (c *Config) maxLargeBuffers() int64 {
	return max(c.Memory/64/largeBuffer, int64(c.MaxConnections/16))
}

// Put implements [httputil.BufferPool].
func (v *visit) Put(used []byte) {
	if v.isOpenEnded {
		v.proxy.openEnded.Add(-1)
	}
	if len(used) == largeBuffer {
		largeBuffers.Put((*[largeBuffer]byte)(used))
	}
}

// copySparingly is [io.Copy] for a source that is mostly quiet. It has a large buffer only while its reads are full.
func copySparingly(to io.Writer, from io.Reader) (written int64, err error) {
	small := make([]byte, smallBuffer)
	for err == nil {
		var n int
		n, err = copyOnce(to, from, small)
		written += int64(n)
		if n < smallBuffer {
			continue
		}
		large := largeBuffers.Get().(*[largeBuffer]byte)
		for isFull := true; isFull && err == nil; isFull = n == largeBuffer {
			n, err = copyOnce(to, from, large[:])
			written += int64(n)
		}
		largeBuffers.Put(large)
	}
	if err == io.EOF {
		err = nil
	}
	return written, err
}

// copyOnce passes on what one read brings.
func copyOnce(to io.Writer, from io.Reader, buffer []byte) (int, error) {
	n, readErr := from.Read(buffer)
	if n == 0 {
		return 0, readErr
	}
	n, writeErr := to.Write(buffer[:n])
	return n, cmp.Or(writeErr, readErr)
}

// A tunnel is the visitor's side of a WebSocket. Without its methods ReadFrom and WriteTo, [httputil.ReverseProxy] would keep two
// large buffers for it.
type tunnel struct{ *conn }

// ReadFrom implements [io.ReaderFrom].
func (t tunnel) ReadFrom(r io.Reader) (int64, error) { return copySparingly(t.conn, r) }

// WriteTo implements [io.WriterTo].
func (t tunnel) WriteTo(w io.Writer) (int64, error) { return copySparingly(w, t.conn) }
