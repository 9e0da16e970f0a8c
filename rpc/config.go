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
	// Name has at most MaxName bytes.
	Name string
	// Boot differs between two starts of one node.
	Boot uint64
}

// IsZero reports whether n means no node.
func (n Node) IsZero() bool { return n == Node{} }

// Config configures the clients and the server of one node. Only Self is required.
type Config struct {
	Self Node

	// Zone is this node's availability zone, of at most MaxName bytes. The server states it in each handshake, so that peers can
	// place replicas in other zones.
	Zone string

	// Primary names the node that should own all partitions, in at most MaxName bytes, or is empty for none. The server states it
	// in each handshake, so that all nodes can choose the same primary.
	Primary string

	// Clock returns the time by which this node decides, in Unix nanoseconds, never
	// negative. Each call reads it once or twice. The default is the system clock.
	Clock func() int64

	// Behind is called when an exchange shows that this node's clock has stood still
	// while the peer's went on, with the shortest time that explains the difference.
	// Replies wait for it, so it must return soon.
	Behind func(peer string, by time.Duration)

	// Heard is called for each sign of life of a peer: each handshake and each reply, even if the reply's call has ended. It must
	// return soon.
	Heard func(peer Node)

	// Patience returns how much longer to wait for a peer when the timeout of a call is over. It is called again until it returns
	// 0 or less. waited is how long the call has waited, or how long its connection has owed any reply if that is longer. If
	// Patience is nil, a call ends with its timeout.
	Patience func(peer Node, waited time.Duration) time.Duration

	// Keys are the keys of the cluster's secret. Keys is nil if the cluster has no secret.
	Keys *Keyring

	// Dial opens a connection and must return once ctx ends. The default is TCP.
	Dial func(ctx context.Context, address string) (net.Conn, error)

	// MaxInFlight is how many calls may wait for replies on one connection; more fail
	// with CodeOverloaded. The default is 4096.
	MaxInFlight int

	// QueryTimeout limits each query. The default is DefaultTimeout.
	QueryTimeout time.Duration

	// Log receives what goes wrong at the server: a few fixed messages, with the address of the peer as "peer", and its name as
	// "node" if that is known. Unauthenticated clients can cause any number of them, so the handler should drop repetitions. The
	// default discards them.
	Log *slog.Logger

	// Stats counts calls, connections and messages. It may be shared by any number of clients and servers.
	Stats *Stats
}

// DefaultTimeout is the default of [Config].QueryTimeout, and the time that [Client.Send] waits for a connection.
const DefaultTimeout = time.Second

const (
	// handshakeTimeout is the time that two nodes have to dial and to introduce each other.
	handshakeTimeout = 3 * time.Second
	// frameTimeout is the longest time from the first byte of a frame to its last.
	frameTimeout = 5 * time.Second
	// writeTimeout limits one write.
	writeTimeout = 5 * time.Second
	// closeTimeout is the time that a closing server has to send its queued replies.
	closeTimeout = time.Second
	// stallTimeout is the silence of a peer after which a call that gives up also ends the connection.
	stallTimeout = 2 * time.Second

	// maxHandshakeTimeout bounds the time allowed for a handshake, which a client doubles after each timeout.
	maxHandshakeTimeout = 4 * handshakeTimeout

	minBackOff = 50 * time.Millisecond
	maxBackOff = time.Second

	// maxQueue is how many bytes may be queued for writing before a client refuses calls, or a server stops reading.
	maxQueue = 4 * MaxFrame
	// maxConnections is how many connections one server may have open at once.
	maxConnections = 1024
	// maxHandshaking is how many of a server's connections may be without a complete handshake.
	maxHandshaking = 256
	// maxLater is how many requests and queries of one server may wait in goroutines of their own.
	maxLater = 4096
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
