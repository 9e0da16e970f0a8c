package relay

import (
	"io"
	"net"
	"testing"
	"time"
)

// A slow machine only adds to the times, so the test checks their lower bounds.
func TestDelaysHandshakeAndBothDirections(t *testing.T) {
	const roundTrip = 20 * time.Millisecond
	server, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer server.Close()
	go func() {
		if conn, err := server.Accept(); err == nil {
			defer conn.Close()
			io.Copy(conn, conn)
		}
	}()
	n := New(roundTrip)
	defer n.Close()
	address, err := n.Forward("127.0.0.1:0", server.Addr().String())
	if err != nil {
		t.Fatal(err)
	}

	began := time.Now()
	conn, err := net.Dial("tcp", address)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	for _, least := range []time.Duration{2 * roundTrip, roundTrip} {
		io.WriteString(conn, "ping")
		answer := make([]byte, 4)
		if _, err := io.ReadFull(conn, answer); err != nil || string(answer) != "ping" {
			t.Fatalf("%q, %v", answer, err)
		}
		if took := time.Since(began); took < least {
			t.Errorf("an echo took %s, want at least %s", took, least)
		}
		began = time.Now()
	}

	io.WriteString(conn, "last")
	conn.(*net.TCPConn).CloseWrite()
	if rest, err := io.ReadAll(conn); err != nil || string(rest) != "last" {
		t.Errorf("before the end: %q, %v", rest, err)
	}
}
