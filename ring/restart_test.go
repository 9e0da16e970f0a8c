package ring

import (
	"net"
	"testing"
	"time"
)

// slowStart is a transport that holds the library up after it has begun to listen, and before it knows its own node.
type slowStart struct {
	Transport
	calls     int
	meanwhile func()
}

func (s *slowStart) FinalAdvertiseAddr(ip string, port int) (net.IP, int, error) {
	s.calls++
	if s.calls == 2 { // The first call precedes the listening.
		go s.meanwhile()
		time.Sleep(100 * time.Millisecond)
	}
	return s.Transport.FinalAdvertiseAddr(ip, port)
}

// Peers keep joining a missing seed, so one of them can reach a restarted node while its library is still starting.
func TestRestartedNodeIsSeenAtOnceIfAPeerFindsItFirst(t *testing.T) {
	virtually(t, func(t *testing.T, w *world) {
		oneSeed := func(c *Config) { c.Seeds = c.Seeds[:1] } // No peer tries again, which could hide the fault.
		peer := w.start(1, oneSeed)
		earlier := w.start(2, oneSeed)
		third := w.start(3, oneSeed)
		earlier.SetState(Leaving)
		if err := earlier.Leave(t.Context()); err != nil {
			t.Fatal(err)
		}
		if err := earlier.Close(); err != nil {
			t.Fatal(err)
		}
		w.within(time.Second, "the node has left", agree("n1:active n3:active", peer, third))
		time.Sleep(time.Second) // Gossip no longer repeats that news.

		restarted := w.start(2, oneSeed, func(c *Config) {
			c.Transport = &slowStart{Transport: c.Transport, meanwhile: func() {
				if _, err := peer.gossip.Join([]string{address(2)}); err != nil {
					t.Error(err)
				}
			}}
		})
		w.within(time.Second, "the peers see the new run", agree("n1:active n2:active n3:active", peer, restarted, third))
	})
}
