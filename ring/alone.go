package ring

import (
	"errors"
	"fmt"
	"strings"
	"time"
)

// ErrSecret is in the JoinError of a node that encrypts gossip with another secret, or that does
// not encrypt it.
var ErrSecret = errors.New("it has another secret")

var (
	errUnresolved = errors.New("the name does not resolve")
	errLateLookup = errors.New("DNS has not answered yet")
	errOtherPort  = errors.New("that is not its --gossip port")
	errNoAnswer   = errors.New("no answer")
)

// JoinError says why this node cannot join the members at an address.
type JoinError struct {
	// Address is the host:port of a seed or a failed member.
	Address string
	Err     error
	// Since is when the present series of failures at this address began.
	Since time.Time
}

func (e *JoinError) Error() string { return e.Address + ": " + e.Err.Error() }

// Unwrap returns the cause.
func (e *JoinError) Unwrap() error { return e.Err }

// Alone reports whether this node has other seeds or failed members, but sees no living member. Such a node may be cut off from
// members that still decide. A node is not alone if its seeds lead only to itself, or if the last other member has left in good
// order.
func (r *Ring) Alone() bool { return r.members.alone.Load() }

// JoinErrors returns why this node cannot join its seeds and failed members, as of the last
// attempt.
func (r *Ring) JoinErrors() []*JoinError { return r.members.joinErrors() }

// plainErrors translates the errors of the gossip library. The first entry whose part occurs in an error's text gives the cause.
var plainErrors = []struct {
	part string
	err  error
}{
	{"remote state is not encrypted", fmt.Errorf("%w, or %w", ErrSecret, errOtherPort)}, // An HTTP server's answer causes this too.
	{"invalid msgType", errOtherPort},
	{"crypt", ErrSecret}, // This matches "decrypt" and "encrypted".
	{"connection refused", errors.New("connection refused")},
	{"timeout", errNoAnswer},
	{"deadline exceeded", errNoAnswer},
	{"no route to host", errors.New("no route to host")},
	{"network is unreachable", errors.New("the network is unreachable")},
	{"EOF", errHungUp},
	{"connection reset", errHungUp},
}

var errHungUp = errors.New("it closes the connection, as a node with another --cluster does, or a port that is not for --gossip")

// newJoinError shortens an error of the gossip library, which returns only text of many lines.
func newJoinError(address string, err error) *JoinError {
	text := strings.Join(strings.Fields(err.Error()), " ")
	for _, plain := range plainErrors {
		if strings.Contains(text, plain.part) {
			return &JoinError{Address: address, Err: plain.err}
		}
	}
	if _, cause, found := strings.Cut(text, "failed to join "+address+": "); found {
		text = cause
	}
	return &JoinError{Address: address, Err: errors.New(text)}
}
