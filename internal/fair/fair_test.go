package fair

import (
	"net"
	"testing"
)

type conn struct {
	net.Conn
	host   string
	closed bool
}

func (c *conn) RemoteAddr() net.Addr { return &net.UnixAddr{Name: c.host + ":1"} }
func (c *conn) Close() error         { c.closed = true; return nil }

func TestClosesOldestOfGreedyHost(t *testing.T) {
	set := Conns{Limit: 3}
	modest, first, second, third := &conn{host: "a"}, &conn{host: "b"}, &conn{host: "b"}, &conn{host: "b"}
	for _, c := range []*conn{modest, first, second} {
		if closed := set.Add(c); closed != nil {
			t.Errorf("%+v was closed within the limit", closed)
		}
	}
	if closed := set.Add(third); closed != first || !first.closed {
		t.Errorf("%+v was closed, not the oldest of b", closed)
	}
	set.Remove(second)
	if closed := set.Add(&conn{host: "c"}); closed != nil {
		t.Errorf("%+v was closed although another was removed", closed)
	}
	set.Close()
	if !modest.closed || second.closed || !third.closed {
		t.Error("Close closes those in the set, and no others")
	}
}

// addressed counts how often its address is read, which costs more than all else in Add.
type addressed struct {
	conn
	reads int
}

func (a *addressed) RemoteAddr() net.Addr { a.reads++; return a.conn.RemoteAddr() }

func TestFloodIsCheap(t *testing.T) {
	set := Conns{Limit: 10}
	first := &addressed{conn: conn{host: "a"}}
	set.Add(first)
	for range 100 {
		set.Add(&conn{host: "b"})
	}
	if first.closed || first.reads != 1 {
		t.Errorf("100 other connections read the address of the first one %d times", first.reads-1)
	}
}

func TestHostIsTheNetworkForIPv6(t *testing.T) {
	for address, want := range map[string]string{
		"192.0.2.1": "192.0.2.1", "[::ffff:192.0.2.1]": "192.0.2.1", "n1": "n1",
		"[2001:db8::1]": "2001:db8::/64", "[2001:db8::ffff:2%eth0]": "2001:db8::/64", "[2001:db8:0:1::1]": "2001:db8:0:1::/64",
	} {
		if got := Host(&conn{host: address}); got != want {
			t.Errorf("%s: %s, want %s", address, got, want)
		}
	}
}
