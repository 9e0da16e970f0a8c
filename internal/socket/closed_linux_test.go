package socket

import (
	"crypto/tls"
	"net"
	"testing"
	"time"
)

func TestClosedSeesPastUnreadBytes(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	client, err := net.Dial("tcp", l.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	server, err := Listener{l}.Accept()
	if err != nil {
		t.Fatal(err)
	}
	defer server.Close()
	client.Write([]byte("ab"))
	server.Read(make([]byte, 1))
	if Closed(server) {
		t.Error("an open connection seems closed")
	}
	time.Sleep(50 * time.Millisecond)
	client.Close()
	if SinceData(server) == 0 {
		t.Error("old data seems to have just arrived")
	}
	for began := time.Now(); !Closed(tls.Server(server, nil)); time.Sleep(time.Millisecond) {
		if time.Since(began) > time.Minute {
			t.Fatal("a closed connection seems open")
		}
	}
}
