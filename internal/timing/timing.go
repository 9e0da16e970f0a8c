// Package timing has the times by which nodes and clients distinguish a late call from a dead node.
//
// The times depend on each other, and on the clients' default timeout. TestTimesFitTogether states how, so read it before you
// change one. Times that nothing else depends on stay in their packages. The comment of package admission gives an overview of
// the mechanisms that use these.
package timing

import "time"

const (
	// Beat is the time between two heartbeats.
	Beat = 50 * time.Millisecond
	// MinOverdue is how long a heartbeat may be overdue, however short the forward timeout is.
	MinOverdue = 100 * time.Millisecond

	// LongWait is the time in the queue that shows that a node is overloaded.
	LongWait = 100 * time.Millisecond
	// Stale is how long a call must have waited before a closed connection shows that its caller has left. Some tools
	// close their half of the connection at once, and still read the answer.
	Stale = 250 * time.Millisecond

	// BusyFor is how long after a long wait a node answers the pings of clients as overloaded.
	BusyFor = time.Second
	// OverloadedFor is how long after a long wait a node's heartbeats and its fault show the overload. It is longer than BusyFor,
	// because those two must not flap.
	OverloadedFor = 5 * time.Second

	// Chronic is how long all answers of a peer may be late before its replicas take over. A takeover can lose units, but
	// a longer wait costs an API with few workers most of its capacity.
	Chronic = 10 * time.Second

	// Evidence is how long a list or a backup waits for one answer of a living member, before it reports itself as incomplete.
	Evidence = 5 * time.Second
	// Gathering is how long a backup waits for all such answers. Its client gives up after a minute of silence.
	Gathering = 30 * time.Second
)

// Limits say when a node gives up on a peer.
type Limits struct {
	Overdue time.Duration // Overdue is how late a heartbeat may be.
	Silence time.Duration // Silence is the time without a frame after which a replica may take over.
	// Call is the time without a frame after which a call ends. It equals Silence unless the forward timeout is below MinOverdue.
	Call time.Duration
	Late time.Duration // Late is the round trip from which an answer counts as late.
	// Slow is how long all answers must be late before the peer counts as slow. Several of them must also have taken Timeout.
	Slow    time.Duration
	Timeout time.Duration // Timeout is the timeout of a forwarded call.

	// Overload does not extend the following limits.
	MaxSilence time.Duration // MaxSilence replaces Silence at a node that suspects itself.
	Deaf       time.Duration // Deaf is how long a peer may owe an answer although its frames arrive.
}

// overloadFactor extends the limits while a node is overloaded. It allows for thousands of connections, with which one garbage
// collection can hold up a heartbeat for 100 ms.
const overloadFactor = 2

// Normal returns the limits for a forward timeout that apply while neither node is overloaded.
func Normal(forward time.Duration) Limits { return derive(forward, 1) }

// Overloaded returns the limits that apply while either node is overloaded.
func Overloaded(forward time.Duration) Limits { return derive(forward, overloadFactor) }

func derive(forward, factor time.Duration) Limits {
	overdue := max(forward, MinOverdue)
	return Limits{
		Overdue:    factor * overdue,
		Silence:    factor * (Beat + overdue),
		Call:       factor * (Beat + forward),
		Late:       factor * overdue * 2 / 5,
		Slow:       factor * overdue * 3,
		Timeout:    factor * forward,
		MaxSilence: 3 * overdue,
		Deaf:       7 * overdue,
	}
}
