package ring

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/memberlist"
)

// guarded returns the guard of node 1.
func guarded(t *testing.T, w *world, log *slog.Logger) *guard {
	t.Helper()
	g := newGuard(w.net.Transport(address(1)), log)
	g.serve()
	t.Cleanup(func() {
		if err := errors.Join(g.Shutdown(), g.Shutdown()); err != nil {
			t.Error(err)
		}
	})
	return g
}

// A stream ends after 5 seconds, whatever deadline the library sets, and after a mebibyte.
func TestLimitsTimeAndSizeOfStreams(t *testing.T) {
	virtually(t, func(t *testing.T, w *world) {
		g := guarded(t, w, slog.New(slog.DiscardHandler))
		from := w.net.Transport(address(2))
		defer from.Shutdown()
		slow, err := from.DialTimeout(address(1), time.Second)
		if err != nil {
			t.Fatal(err)
		}
		defer slow.Close()
		began := time.Now()
		s := <-g.StreamCh()
		if err := errors.Join(s.SetDeadline(time.Now().Add(time.Hour)), s.SetReadDeadline(time.Time{})); err != nil {
			t.Fatal(err)
		}
		if _, err := s.Read(make([]byte, 1)); err == nil {
			t.Error("read what was not sent")
		}
		if took := time.Since(began).Round(100 * time.Millisecond); took != 5*time.Second {
			t.Errorf("it ended after %s", took)
		}
		s.Close()

		long, err := from.DialTimeout(address(1), time.Second)
		if err != nil {
			t.Fatal(err)
		}
		defer long.Close()
		go long.Write(make([]byte, maxStreamSize+1))
		s = <-g.StreamCh()
		defer s.Close()
		if n, err := io.Copy(io.Discard, s); n != maxStreamSize || err != errStreamSize {
			t.Errorf("read %d bytes, %v", n, err)
		}
	})
}

// A host that opens streams without end loses its own, and no other host does.
func TestCutsStreamsOfGreedyHost(t *testing.T) {
	virtually(t, func(t *testing.T, w *world) {
		var log logged
		g := guarded(t, w, log.logger())
		const more = 30
		var streams []net.Conn // as their hosts see them
		for i := range maxStreams + more {
			node := 2
			if i == 0 {
				node = 3
			}
			from := w.net.Transport(fmt.Sprintf("10.0.0.%d:%d", node, 1000+i))
			defer from.Shutdown()
			c, err := from.DialTimeout(address(1), time.Second)
			if err != nil {
				t.Fatal(err)
			}
			defer c.Close()
			streams = append(streams, c)
			<-g.StreamCh()
		}
		for i, c := range streams {
			c.SetReadDeadline(time.Now().Add(time.Millisecond))
			_, err := c.Read(make([]byte, 1))
			if cut := !errors.Is(err, os.ErrDeadlineExceeded); cut != (1 <= i && i <= more) {
				t.Errorf("stream %d: %v", i, err)
			}
		}
		if !strings.Contains(log.String(), "too many gossip connections") {
			t.Errorf("the log says %q", log.String())
		}
	})
}

// The transport waits until its packets and streams are received, but the library does not run yet.
func TestFailedStartClosesBusyPort(t *testing.T) {
	transport, port, err := listenGossip(net.IPv4(127, 0, 0, 1), 0, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	address := fmt.Sprintf("127.0.0.1:%d", port)
	failed := errors.New("no such host")
	_, err = New(Config{
		Label: "test", Bind: address, AdvertiseHost: "node.test", Transport: transport,
		LookupHost: func(context.Context, string) ([]string, error) {
			for range 5 {
				for _, network := range []string{"udp", "tcp"} {
					c, err := net.Dial(network, address)
					if err != nil {
						t.Error(err)
						continue
					}
					defer c.Close()
					fmt.Fprint(c, "x")
				}
			}
			return nil, failed
		},
	})
	if !errors.Is(err, failed) {
		t.Errorf("the error is %v", err)
	}
}

func TestSetKeysReplacesAllKeys(t *testing.T) {
	key := func(b byte) Key { return Key(bytes.Repeat([]byte{b}, 32)) }
	all := func(names string) (keys []Key) {
		for _, b := range []byte(names) {
			keys = append(keys, key(b))
		}
		return keys
	}
	for _, c := range [][2]string{{"a", "ab"}, {"ab", "ba"}, {"ba", "b"}, {"ab", "cd"}, {"abc", "d"}, {"abcd", "be"}, {"abc", "abc"}} {
		old := keyBytes(all(c[0]))
		ring, err := memberlist.NewKeyring(old, old[0])
		if err != nil {
			t.Fatal(err)
		}
		if err := (&gossip{keys: ring}).setKeys(all(c[1])); err != nil {
			t.Errorf("%s to %s: %v", c[0], c[1], err)
		}
		var got []byte
		for _, k := range ring.GetKeys() {
			got = append(got, k[0])
		}
		if got[0] != c[1][0] {
			t.Errorf("%s to %s: %c encrypts", c[0], c[1], got[0])
		}
		if slices.Sort(got); string(got) != sorted(c[1]) {
			t.Errorf("%s to %s: the keys are %s", c[0], c[1], got)
		}
	}
}

func sorted(s string) string {
	b := []byte(s)
	slices.Sort(b)
	return string(b)
}

// Nodes with a common key are one cluster. Others stay apart and log it. Keys can be replaced
// while nodes run.
func TestSecretKeepsStrangersOut(t *testing.T) {
	key := func(b byte) Key { return Key(bytes.Repeat([]byte{b}, 32)) }
	keys := func(k ...Key) func(*Config) { return func(c *Config) { c.Keys = k } }
	virtually(t, func(t *testing.T, w *world) {
		log := new(logged)
		a := w.start(1, keys(key('a')), func(c *Config) { c.Log = log.logger() })
		b := w.start(2, keys(key('a')))
		w.within(5*time.Second, "agreement", func() bool { return states(a) == "n1:active n2:active" && states(b) == states(a) })
		for node, c := range []func(*Config){keys(), keys(key('b'))} {
			stranger := w.start(3+node, c)
			time.Sleep(5 * time.Second)
			if got := states(a) + " " + states(b); got != "n1:active n2:active n1:active n2:active" {
				t.Errorf("the members see %s", got)
			}
			if got := states(stranger); got != fmt.Sprintf("n%d:active", 3+node) {
				t.Errorf("the stranger sees %s", got)
			}
			if !strings.Contains(log.String(), "gossip under another secret, or none, is refused") {
				t.Errorf("the log says %q", log.String())
			}
			log.mu.Lock()
			log.b.Reset()
			log.mu.Unlock()
			if err := stranger.Close(); err != nil {
				t.Error(err)
			}
		}
		// The new key is accepted, then used, then the only one.
		for _, to := range [][]Key{{key('a'), key('c')}, {key('c'), key('a')}, {key('c')}} {
			for _, r := range []*Ring{a, b} {
				if err := r.SetKeys(to); err != nil {
					t.Fatal(err)
				}
				time.Sleep(5 * time.Second)
				if got := states(a) + " " + states(b); got != "n1:active n2:active n1:active n2:active" {
					t.Fatalf("with %d keys the members see %s", len(to), got)
				}
			}
		}
		late := w.start(5, keys(key('c')))
		const all = "n1:active n2:active n5:active"
		w.within(5*time.Second, "agreement with the one who comes late", func() bool { return states(a) == all && states(b) == all && states(late) == all })
		if err := a.SetKeys(nil); err == nil {
			t.Error("the secret could be given up")
		}
	})
}
