package rpc

import (
	"cmp"
	"context"
	"log/slog"
	"net"
	"time"

	"weir/internal/socket"
)

// Node identifies one run of a node. The zero Node means no node.
type Node struct {
	Name string // at most MaxName bytes
	Boot uint64 // differs between two starts of one node
}

// IsZero reports whether n means no node.
func (n Node) IsZero() bool { return n == Node{} }

// Config configures the clients and the server of one node. Only Self is required.
type Config struct {
	Self Node

	// Zone is the availability zone that the server states, of at most MaxName bytes.
	Zone string

	// Primary is the name that the server states as its choice of a primary, of at most MaxName bytes.
	Primary string

	// Clock returns the time by which this node decides, in Unix nanoseconds, never
	// negative. Each call reads it once or twice. The default is the system clock.
	Clock func() int64

	// Behind is called when an exchange shows that this node's clock has stood still
	// while the peer's went on, with the shortest time that explains the difference.
	// Replies wait for it, so it must return soon.
	Behind func(peer string, by time.Duration)

	// Heard is called for each handshake and each reply of a peer, even if its call has ended. It must return soon.
	Heard func(peer Node)

	// Patience returns how much longer to wait for a peer when the timeout of a call is over. It
	// is called again until it returns 0 or less. waited is how long the call has waited, or its
	// connection if that has owed a reply for longer. By default, a call ends with its timeout.
	Patience func(peer Node, waited time.Duration) time.Duration

	// Keys are the keys of the cluster's secret. nil: the cluster has no secret.
	Keys *Keyring

	// Dial opens a connection and must return once ctx ends. The default is TCP.
	Dial func(ctx context.Context, address string) (net.Conn, error)

	// MaxInFlight is how many calls may wait for replies on one connection; more fail
	// with CodeOverloaded. The default is 4096.
	MaxInFlight int

	// QueryTimeout limits each query. The default is DefaultTimeout.
	QueryTimeout time.Duration

	// Log receives what goes wrong at the server: a fixed few messages, with the
	// address of the peer as "peer", and its name as "node" if it is known. Strangers can
	// cause any number of them, so the handler should drop repetitions. The default
	// discards them.
	Log *slog.Logger

	// Stats may be shared by any number of clients and servers.
	Stats *Stats
}

// DefaultTimeout limits a call whose context has no deadline.
const DefaultTimeout = time.Second

const (
	handshakeTimeout = 3 * time.Second // to dial and to introduce each other
	frameTimeout     = 5 * time.Second // from the first byte of a frame to its last
	writeTimeout     = 5 * time.Second // of one write
	closeTimeout     = time.Second     // to send the replies that are queued when a server closes
	stallTimeout     = 2 * time.Second // silence after which a call that gives up ends the connection

	maxHandshakeTimeout = 4 * handshakeTimeout // of a client whose attempts have timed out

	minBackOff = 50 * time.Millisecond
	maxBackOff = time.Second

	maxQueue       = 4 * MaxFrame // bytes queued for writing before a client refuses calls or a server stops reading
	maxConnections = 1024         // of one server
	maxStrangers   = 256          // of these, before the handshake is complete
	maxLater       = 4096         // requests of one server that wait for something
)

// complete returns the config with its defaults filled in. It panics if Self
// could not be sent.
func (c Config) complete() Config {
	if c.Self.Name == "" || len(c.Self.Name) > MaxName {
		panic("rpc: Config.Self needs a Name of 1 to 256 bytes")
	}
	if c.Clock == nil {
		c.Clock = func() int64 { return time.Now().UnixNano() }
	}
	if c.Dial == nil {
		c.Dial = func(ctx context.Context, address string) (net.Conn, error) {
			nc, err := new(net.Dialer).DialContext(ctx, "tcp", address)
			return socket.Wrap(nc), err
		}
	}
	if c.MaxInFlight <= 0 {
		c.MaxInFlight = 4096
	}
	c.QueryTimeout = cmp.Or(c.QueryTimeout, DefaultTimeout)
	c.Log = cmp.Or(c.Log, slog.New(slog.DiscardHandler))
	c.Stats = cmp.Or(c.Stats, new(Stats))
	return c
}
