package rpc

import (
	"encoding/binary"
	"net"
	"sync"
	"testing"
	"time"

	"weir/internal/socket"
)

// The frames overflow the socket's buffer, so senders and run both write parts of them.
func TestFramesStayWholeAndInOrder(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	var running sync.WaitGroup
	defer running.Wait()
	near, err := net.Dial("tcp", l.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer near.Close()
	near.(*net.TCPConn).SetWriteBuffer(64 << 10)
	far, err := l.Accept()
	if err != nil {
		t.Fatal(err)
	}
	defer far.Close()

	const senders, each, size = 4, 500, 9001
	w, next := newWriter(socket.Wrap(near)), uint32(0)
	defer w.finish()
	running.Go(func() { w.run() })
	for range senders {
		running.Go(func() {
			for i := range each {
				w.put(true, 3*size, func(e *encoder) {
					e.buf = append(binary.BigEndian.AppendUint32(e.buf, size), make([]byte, size-4)...)
					e.buf = binary.BigEndian.AppendUint32(e.buf, next)
					next++
				})
				w.flush(i%50 == 49)
			}
		})
	}
	frames := newFrameReader(far)
	for want := range uint32(senders * each) {
		frame, err := frames.next(size, time.Time{})
		if err != nil || len(frame) != size || binary.BigEndian.Uint32(frame[size-4:]) != want {
			t.Fatalf("frame %d is damaged or out of order: %v", want, err)
		}
	}
}
