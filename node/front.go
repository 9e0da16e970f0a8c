package node

import (
	"context"
	"net"
	"time"

	"weir/policy"
)

// Front answers callers over the network by asking the node's limiter.
type Front interface {
	// Serve starts to answer on the listeners, which Close closes. Until SetReady
	// is called, the front refuses to decide.
	Serve(Listeners)
	SetReady()

	// SetTokens parses the file with the tokens of callers. If it returns an error, the
	// last tokens stay in force.
	SetTokens(file []byte) error

	// ValidatePolicy returns an error if the front cannot work with a policy.
	ValidatePolicy(*policy.Policy) error
	// Overloaded reports whether a call has waited long for its turn, within the given time before now.
	Overloaded(within time.Duration) bool

	// Drain makes the front report that the node is not ready. The front continues to answer.
	Drain()
	Close(ctx context.Context) error
}

// Listeners are the ports of a front, with TLS if the node has a certificate.
type Listeners struct {
	HTTP, Admin net.Listener
	Envoy       net.Listener // Envoy is nil unless Config.Envoy is set.
}

// noFront is the front of a node that only its own program uses.
type noFront struct{}

func (noFront) Serve(Listeners)                     {}
func (noFront) SetReady()                           {}
func (noFront) SetTokens([]byte) error              { return nil }
func (noFront) ValidatePolicy(*policy.Policy) error { return nil }
func (noFront) Overloaded(time.Duration) bool       { return false }
func (noFront) Drain()                              {}
func (noFront) Close(context.Context) error         { return nil }
