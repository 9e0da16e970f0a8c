package fabric

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestTransportQueuesPacketsUpToItsBound(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := New()
		a, b := n.Transport("a:7"), n.Transport("b:7")
		for range packetQueue + 9 {
			if _, err := a.WriteTo([]byte("ping"), "b:7"); err != nil {
				t.Fatal(err)
			}
		}
		if queued := len(b.PacketCh()); queued != packetQueue {
			t.Errorf("%d packets wait, want %d", queued, packetQueue)
		}
		if p := <-b.PacketCh(); string(p.Buf) != "ping" || p.From.String() != "a:7" || !p.Timestamp.Equal(time.Now()) {
			t.Errorf("got %q from %v at %v", p.Buf, p.From, p.Timestamp)
		}
	})
}
