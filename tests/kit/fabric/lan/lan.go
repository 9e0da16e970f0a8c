// Package lan implements a network in memory for tests. It carries packets and connections
// between named hosts, with delays, cuts and crashes.
//
// It uses only channels and timers, so it runs in the virtual time of testing/synctest. An
// address is host:port, or only a host.
//
// The tests of the Go client use this package, so it imports only the standard library.
package lan

import (
	"context"
	"errors"
	"net"
	"sync"
	"time"
)

var (
	// ErrRefused: there is no listener at the address.
	ErrRefused = errors.New("fabric: connection refused")
	// ErrReset: the other end of the connection is closed.
	ErrReset = errors.New("fabric: connection reset")
)

// Network is one network. Set its fields before you use it.
type Network struct {
	// Delay returns how long packets and bytes take from one host to another. nil: no time.
	Delay func(from, to string) time.Duration
	// Capacity is the number of unread bytes in each direction of a connection from which on
	// writes wait.
	Capacity int
	// Sent is called for every packet, and for every write to a connection. It may be nil.
	Sent func(from, to string, bytes int)

	ports sync.Map // of *port, by host; mu guards their queues

	mu        sync.Mutex
	backlogs  map[string]*backlog      // by address
	sockets   map[string]*Socket       // the latest one of each address
	processes map[string]chan struct{} // by host; closed when it crashes
	conns     map[*conn]struct{}
	cuts      map[[2]string]bool
	isolated  map[string]bool
	healed    chan struct{} // closed and replaced after each Heal and Reconnect

	blocked sync.Map // by host and address, see Block
}

// New returns a network without delays.
func New() *Network {
	return &Network{
		Capacity:  64 << 10,
		backlogs:  make(map[string]*backlog),
		sockets:   make(map[string]*Socket),
		processes: make(map[string]chan struct{}),
		conns:     make(map[*conn]struct{}),
		cuts:      make(map[[2]string]bool),
		isolated:  make(map[string]bool),
		healed:    make(chan struct{}),
	}
}

// Listen returns a listener at the address. It replaces an earlier one.
func (n *Network) Listen(address string) net.Listener {
	return &listener{network: n, address: address, backlog: n.listen(address), closed: make(chan struct{})}
}

// Dialer returns a function that connects the host to an address, until the host crashes. It
// takes no time, unless the hosts are cut off or too many connections wait to be accepted: then
// it waits until that changes or the context ends.
func (n *Network) Dialer(host string) func(ctx context.Context, address string) (net.Conn, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	gone, ok := n.processes[host]
	if !ok {
		gone = make(chan struct{})
		n.processes[host] = gone
	}
	return func(ctx context.Context, address string) (net.Conn, error) {
		return n.dial(ctx, gone, host, address)
	}
}

// Cut separates two hosts until Heal. Packets on the way are lost, bytes of connections wait.
func (n *Network) Cut(a, b string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.cuts[link(a, b)] = true
}

// Heal undoes Cut.
func (n *Network) Heal(a, b string) {
	n.heal(func() { delete(n.cuts, link(a, b)) })
}

// Isolate cuts a host off from all others, until Reconnect.
func (n *Network) Isolate(host string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.isolated[host] = true
}

// Reconnect undoes Isolate.
func (n *Network) Reconnect(host string) {
	n.heal(func() { delete(n.isolated, host) })
}

// Crash ends everything of a host as the death of its process does: its connections are lost, its
// addresses refuse connections, and its sockets and dialers no longer work. The host can open
// new ones, like a process that is started again.
func (n *Network) Crash(host string) {
	n.mu.Lock()
	var lost []*backlog
	for address, b := range n.backlogs {
		if hostOf(address) == host {
			lost = append(lost, b)
			delete(n.backlogs, address)
		}
	}
	if gone, ok := n.processes[host]; ok {
		close(gone)
		delete(n.processes, host)
	}
	n.mu.Unlock()
	for _, b := range lost {
		b.refuse()
	}
	n.reset(func(c *conn) bool { return c.host == host })
}

// Reset ends all connections.
func (n *Network) Reset() { n.reset(func(*conn) bool { return true }) }

func (n *Network) reset(which func(*conn) bool) {
	n.mu.Lock()
	var lost []*conn
	for c := range n.conns {
		if which(c) {
			lost = append(lost, c)
		}
	}
	n.mu.Unlock()
	for _, c := range lost {
		c.Close()
	}
}

func (n *Network) heal(undo func()) {
	n.mu.Lock()
	defer n.mu.Unlock()
	undo()
	close(n.healed)
	n.healed = make(chan struct{})
}

// passable reports whether two hosts are connected. If not, heals is closed when something heals.
func (n *Network) passable(from, to string) (ok bool, heals <-chan struct{}) {
	n.mu.Lock()
	defer n.mu.Unlock()
	blocked := from != to && (n.cuts[link(from, to)] || n.isolated[from] || n.isolated[to])
	return !blocked, n.healed
}

func (n *Network) sent(from, to string, bytes int) {
	if n.Sent != nil {
		n.Sent(from, to, bytes)
	}
}

func (n *Network) delay(from, to string) time.Duration {
	if n.Delay == nil {
		return 0
	}
	return n.Delay(from, to)
}

func link(a, b string) [2]string { return [2]string{min(a, b), max(a, b)} }

func hostOf(address string) string {
	host, _, err := net.SplitHostPort(address)
	if err != nil {
		return address
	}
	return host
}

// addr is an address of the network.
type addr string

// Network implements net.Addr.
func (addr) Network() string  { return "fabric" }
func (a addr) String() string { return string(a) }
