// Package membership is the narrow view of the cluster that the packages disk, recordsync and backup get: its other members, and
// the clocks and blocks of this node.
package membership

import (
	"context"
	"slices"
	"time"

	"weir/internal/query"
	"weir/rpc"
)

// Members gives access to the other members of the cluster.
type Members interface {
	// Peers returns all other members in a new slice, sorted by name. It includes those that have failed.
	Peers() []Peer
	// AwaitGreetings waits a moment for the handshakes of new members.
	AwaitGreetings(ctx context.Context)
	query.Server
}

// Peer is the connection to one run of a member. Peers can be compared, and used as keys of a map.
type Peer interface {
	Node() rpc.Node
	// Failed reports whether gossip lists the member as failed. Gossip may be wrong.
	Failed() bool
	// Silent reports whether no frame has arrived from the member lately.
	Silent() bool
	// Greeted reports whether a handshake with the member has succeeded.
	Greeted() bool
	Query(ctx context.Context, subject, text string) (string, error)
	QueryWithin(ctx context.Context, within time.Duration, subject, text string) (string, error)
}

// Living returns the peers that have not failed.
func Living(m Members) []Peer { return slices.DeleteFunc(m.Peers(), Peer.Failed) }

// Named returns the peer with that name, or nil.
func Named(m Members, name string) Peer {
	for _, p := range m.Peers() {
		if p.Node().Name == name {
			return p
		}
	}
	return nil
}

// Patience is how long work in the background waits for the answer of a peer that is only slow.
const Patience = 4 * time.Second

// Patiently returns a sender of queries to a peer. The sender repeats a query that has timed out, once and with Patience as its
// timeout, unless the peer is silent.
func Patiently(p Peer) query.Sender {
	return func(ctx context.Context, subject, text string) (string, error) {
		answer, err := p.Query(ctx, subject, text) // Package rpc counts errors.
		if rpc.CodeOf(err) != rpc.CodeTimeout || ctx.Err() != nil || p.Silent() {
			return answer, err
		}
		return p.QueryWithin(ctx, Patience, subject, text)
	}
}
