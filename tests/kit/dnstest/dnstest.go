// Package dnstest is a small DNS server for tests. It answers queries for A and AAAA records over UDP, and fails on demand.
//
// The tests of the Go client use this package, so it imports only the standard library.
package dnstest

import (
	"bytes"
	"context"
	"net"
	"net/netip"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
)

// Mode says how a server treats queries.
type Mode int

// The modes. A server starts in Answer.
const (
	Answer   Mode = iota // with the addresses of the name, or NXDOMAIN if it has none
	ServFail             // SERVFAIL for every name
	NXDomain             // NXDOMAIN for every name
	Silent               // no reply
)

// Server is a running DNS server. It is safe for concurrent use.
type Server struct {
	conn net.PacketConn

	mu      sync.Mutex
	mode    Mode
	records map[string][]netip.Addr // by canonical name
	queries map[string]int          // the same
}

// Start runs a server on a free port of 127.0.0.1 until the test ends.
func Start(t testing.TB) *Server {
	t.Helper()
	conn, err := net.ListenPacket("udp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	return Serve(t, conn)
}

// Serve runs a server on conn, such as port 53 in a network namespace. It closes conn when the test ends.
func Serve(t testing.TB, conn net.PacketConn) *Server {
	s := &Server{conn: conn, records: map[string][]netip.Addr{}, queries: map[string]int{}}
	var serving sync.WaitGroup
	serving.Go(s.serve)
	t.Cleanup(func() {
		_ = conn.Close()
		serving.Wait()
	})
	return s
}

// Addr returns the server's address, ip:port.
func (s *Server) Addr() string { return s.conn.LocalAddr().String() }

// Resolver returns a resolver that asks this server instead of the system's name servers.
func (s *Server) Resolver() *net.Resolver {
	return &net.Resolver{PreferGo: true, Dial: func(ctx context.Context, _, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, "udp", s.Addr())
	}}
}

// Set replaces the IPv4 and IPv6 addresses of a name. Without addresses the name does not exist. Set panics if an address is invalid.
func (s *Server) Set(name string, addresses ...string) {
	var ips []netip.Addr
	for _, address := range addresses {
		ips = append(ips, netip.MustParseAddr(address))
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.records[canonical(name)] = ips
}

// SetMode changes how the server treats further queries.
func (s *Server) SetMode(mode Mode) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.mode = mode
}

// Queries returns how many queries for a name have arrived, in any mode. A look-up usually sends two, for A and AAAA.
func (s *Server) Queries(name string) int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.queries[canonical(name)]
}

func canonical(name string) string { return strings.ToLower(strings.TrimSuffix(name, ".")) }

func (s *Server) serve() {
	packet := make([]byte, 4096)
	for {
		n, client, err := s.conn.ReadFrom(packet)
		if err != nil {
			return
		}
		q, ok := parseQuery(packet[:n])
		if !ok {
			continue
		}
		if reply := s.reply(q); reply != nil {
			_, _ = s.conn.WriteTo(reply, client) // the client asks again
		}
	}
}

// reply returns the reply to a query, or nil if the server is silent.
func (s *Server) reply(q query) []byte {
	name := canonical(q.name)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.queries[name]++
	switch {
	case s.mode == Silent:
		return nil
	case s.mode == ServFail:
		return q.reply(codeServFail, nil)
	case s.mode == NXDomain || len(s.records[name]) == 0:
		return q.reply(codeNXDomain, nil)
	}
	return q.reply(codeSuccess, s.records[name])
}

// FailingZone turns the replies about cluster.test into SERVFAIL on demand.
type FailingZone struct {
	net.PacketConn
	Fails *atomic.Bool
}

// WriteTo implements net.PacketConn.
func (z FailingZone) WriteTo(reply []byte, to net.Addr) (int, error) {
	if z.Fails.Load() && bytes.Contains(reply, []byte("cluster")) {
		reply[3] = reply[3]&0xf0 | codeServFail
	}
	return z.PacketConn.WriteTo(reply, to)
}
