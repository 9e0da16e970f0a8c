// Package fair keeps one client from harming the others with too many connections or with long lists.
package fair

import (
	"net"
	"net/netip"
	"slices"
	"sync"
)

// Conns is a set of connections with a limit. It is safe for concurrent use.
type Conns struct {
	// Limit is the most connections in the set. Set it and Evicted before the first Add.
	Limit   int
	Evicted func(net.Conn) // Evicted receives each connection that is closed for a new one. It may be nil.

	mu   sync.Mutex
	open []connection // open has the connections, the oldest first. mu protects it.
}

type connection struct {
	net.Conn
	host string // host caches the result of Host, so that evictions stay cheap in a flood.
}

// Add adds a connection. If the set then exceeds its limit, Add closes and returns the oldest connection of the host that has the
// most.
func (c *Conns) Add(conn net.Conn) (closed net.Conn) {
	added := connection{conn, Host(conn)}
	c.mu.Lock()
	c.open = append(c.open, added)
	if len(c.open) > c.Limit {
		i := c.oldestOfGreediest()
		closed = c.open[i].Conn
		c.open = slices.Delete(c.open, i, i+1)
	}
	c.mu.Unlock()
	if closed != nil {
		_ = closed.Close()
		if c.Evicted != nil {
			c.Evicted(closed)
		}
	}
	return closed
}

func (c *Conns) oldestOfGreediest() (oldest int) {
	count := make(map[string]int)
	for _, conn := range c.open {
		count[conn.host]++
	}
	for i, conn := range c.open {
		if count[conn.host] > count[c.open[oldest].host] {
			oldest = i
		}
	}
	return oldest
}

// Remove removes a connection, if it is in the set.
func (c *Conns) Remove(conn net.Conn) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if i := slices.IndexFunc(c.open, func(o connection) bool { return o.Conn == conn }); i >= 0 {
		c.open = slices.Delete(c.open, i, i+1)
	}
}

// Close removes and closes all connections.
func (c *Conns) Close() {
	c.mu.Lock()
	open := c.open
	c.open = nil
	c.mu.Unlock()
	for _, conn := range open {
		_ = conn.Close()
	}
}

// Host returns the remote host of a connection. For IPv6 this is the /64 network, because one host may use all of its addresses.
func Host(c net.Conn) string {
	address := c.RemoteAddr().String()
	host, _, err := net.SplitHostPort(address)
	if err != nil {
		return address
	}
	ip, err := netip.ParseAddr(host)
	if err != nil {
		return host
	}
	if ip = ip.Unmap().WithZone(""); ip.Is6() {
		return netip.PrefixFrom(ip, 64).Masked().String()
	}
	return ip.String()
}
