package ring

import (
	"errors"
	"net"
	"testing"
	"time"

	"weir/internal/hosts"
	"weir/tests/kit/fabric"
)

// distant is a transport that needs a round trip to connect, as TCP does.
type distant struct {
	*fabric.Transport
	roundTrip time.Duration
}

func (d distant) DialTimeout(address string, timeout time.Duration) (net.Conn, error) {
	time.Sleep(min(timeout, d.roundTrip))
	if timeout <= d.roundTrip {
		return nil, errors.New("i/o timeout")
	}
	return d.Transport.DialTimeout(address, timeout-d.roundTrip)
}

func TestJoinsOverSlowNetwork(t *testing.T) {
	for _, roundTrip := range []time.Duration{1500 * time.Millisecond, 3 * time.Second} {
		virtually(t, func(t *testing.T, w *world) {
			w.net.Delay = func(string, string) time.Duration { return roundTrip / 2 }
			w.start(1, noSeeds)
			b := w.start(2, func(c *Config) {
				c.Seeds, c.JoinTimeout = []string{address(1)}, 10*time.Second
				c.Transport = distant{w.net.Transport(address(2)), roundTrip}
			})
			if _, ok := b.View().Member("n1"); !ok {
				t.Errorf("round trips of %s: it starts alone: %s", roundTrip, troubles(b))
			}
		})
	}
}

// The attempts at a host that is gone grow long.
func TestSilentSeedDelaysNeitherOtherJoinsNorClose(t *testing.T) {
	virtually(t, func(t *testing.T, w *world) {
		w.net.Isolate(host(5))
		a := w.start(1)
		time.Sleep(time.Minute)
		for node := 2; node <= 4; node++ {
			w.start(node, noSeeds)
			w.within(rejoinMost+2*settle, "it joins a seed that has started", func() bool { return len(a.View().Members()) == node })
			time.Sleep(time.Second)
		}
		if got, want := troubles(a), "[10.0.0.5:7946: no answer]"; got != want {
			t.Errorf("%s, want %s", got, want)
		}
		for range 5 {
			r := w.start(6, func(c *Config) { c.Seeds = []string{address(5)} })
			time.Sleep(20 * time.Second)
			began := time.Now()
			if err := r.Close(); err != nil || time.Since(began) > 0 {
				t.Errorf("Close takes %s: %v", time.Since(began), err)
			}
		}
	})
}

// The network 203.0.113.0/24 is for documentation, so this machine has no address there.
func TestLoopbackAddressJoinsNoOtherMachine(t *testing.T) {
	at := func(w *world, address string, seeds ...string) func(*Config) {
		return func(c *Config) { c.Bind, c.Transport, c.Seeds = address, w.net.Transport(address), seeds }
	}
	const cause = "203.0.113.1:7946: this node advertises 127.0.1.1, and other machines cannot reach a loopback address"
	virtually(t, func(t *testing.T, w *world) {
		remote := w.start(1, at(w, "203.0.113.1:7946"))
		_, err := w.tryStart(2, at(w, "127.0.1.1:7946", "127.0.1.1:7946", "203.0.113.1:7946"))
		if !errors.Is(err, hosts.ErrLoopback) || err.Error() != "cannot join "+cause {
			t.Errorf("Join returns %v", err)
		}

		dns := new(resolver).set(0, errNXDomain)
		late := w.start(3, at(w, "127.0.1.1:7956"), dns.seeds("weir.test:7946"))
		dns.set(0, nil, "203.0.113.1")
		w.within(5*time.Second, "a running node names the cause", func() bool { return late.Alone() && troubles(late) == "["+cause+"]" })
		if got := states(remote); got != "n1:active" {
			t.Errorf("the other machine sees %s", got)
		}

		a := w.start(4, at(w, "127.0.1.1:7966"))
		b := w.start(5, at(w, "127.0.0.1:7976", "127.0.1.1:7966"))
		w.within(time.Second, "nodes of one machine join", agree("n4:active n5:active", a, b))
	})
}
