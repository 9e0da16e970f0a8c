package socket

import (
	"bytes"
	"errors"
	"io"
	"math/rand/v2"
	"net"
	"os"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

func pair(t *testing.T) (near, far *conn) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	dialled, err := net.Dial("tcp", l.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	accepted, err := Listener{l}.Accept()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { dialled.Close(); accepted.Close() })
	return Wrap(dialled).(*conn), accepted.(*conn)
}

func TestWriteContinuesWhereTryWriteStops(t *testing.T) {
	near, far := pair(t)
	near.SetWriteBuffer(64 << 10)
	sent := make([]byte, 4<<20)
	rand.NewChaCha8([32]byte{}).Read(sent)
	rest := sent
	for n := 1; n > 0; rest = rest[n:] {
		n = TryWrite(near, rest[:min(len(rest), 50_001)])
	}
	if len(rest) == 0 || len(rest) == len(sent) {
		t.Fatalf("%d bytes are left, want a part", len(rest))
	}
	go func() {
		for n := 1; n > 0; rest = rest[n:] {
			n, _ = near.Write(rest[:min(len(rest), 50_001)])
		}
		near.Close()
	}()
	if got, err := io.ReadAll(far); err != nil || !bytes.Equal(got, sent) {
		t.Errorf("read %d bytes that differ from the %d sent: %v", len(got), len(sent), err)
	}
}

func TestReadFailsAsInPackageNet(t *testing.T) {
	for want, cause := range map[error]func(near, far *conn){
		io.EOF:                 func(_, far *conn) { far.Close() },
		syscall.ECONNRESET:     func(_, far *conn) { far.SetLinger(0); far.Close() },
		net.ErrClosed:          func(near, _ *conn) { near.Close() },
		os.ErrDeadlineExceeded: func(near, _ *conn) { near.SetDeadline(time.Now()) },
	} {
		near, far := pair(t)
		go cause(near, far)
		if n, err := near.Read(make([]byte, 1)); n != 0 || !errors.Is(err, want) || os.IsTimeout(err) != os.IsTimeout(want) {
			t.Errorf("got %d, %v, want %v", n, err, want)
		}
	}
}

func TestTransfersAllocateNothing(t *testing.T) {
	near, far := pair(t)
	b := []byte{1}
	if n := testing.AllocsPerRun(100, func() { near.Write(b); far.Read(b) }); n != 0 {
		t.Errorf("%v allocations", n)
	}
}

func TestLostPacketsAreRepeatedSoon(t *testing.T) {
	near, far := pair(t)
	for _, c := range []*conn{near, far} {
		c.raw.Control(func(fd uintptr) {
			micros, err := unix.GetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_RTO_MIN_US)
			if err == unix.ENOPROTOOPT { // before Linux 6.15
				return
			}
			// Linux rounds the time to its ticks.
			if got := (time.Duration(micros) * time.Microsecond).Round(10 * time.Millisecond); got != retransmitAfter {
				t.Errorf("got %v, %v, want %v", got, err, retransmitAfter)
			}
		})
	}
}

func TestAwaitDataReadsNothing(t *testing.T) {
	near, far := pair(t)
	go far.Write([]byte("a"))
	AwaitData(near)
	near.raw.Control(func(fd uintptr) {
		if n, err := read(fd, make([]byte, 2)); n != 1 {
			t.Errorf("a read that cannot wait got %d bytes, %v", n, err)
		}
	})
	far.Close()
	AwaitData(near)
	if !Closed(near) {
		t.Error("AwaitData returned before the end had arrived")
	}
}
