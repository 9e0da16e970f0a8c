package rpc

import (
	"slices"

	"weir/internal/tally"
	"weir/leaky"
)

// Capabilities is the set of additions to the [Protocol] that a node understands. A server states
// its own in the handshake. The first releases of protocol 6 state none, and ignore those of others.
type Capabilities uint64

// ExtendedKinds stands for [leaky.Period] and [leaky.Slots], with their actions and words. A [Client]
// sends none of them to a peer that lacks it: such calls fail, and such messages are dropped.
const ExtendedKinds Capabilities = 1

// Capabilities returns those of the peer. known is false before the first handshake.
func (c *Client) Capabilities() (set Capabilities, known bool) {
	if set := c.capabilities.Load(); set != nil {
		return *set, true
	}
	return 0, false
}

// extended reports whether the request needs ExtendedKinds.
func (r *DecideRequest) extended() bool {
	return r.Action > leaky.Charge || slices.ContainsFunc(r.Groups, func(group []leaky.Check) bool {
		return slices.ContainsFunc(group, func(c leaky.Check) bool { return c.Rule.Kind().Extended() })
	})
}

// withoutExtended returns the messages that do not need ExtendedKinds. It leaves out whole messages,
// because the sender must not get an acknowledgement of words that have not arrived.
func withoutExtended(messages []Message) []Message {
	return slices.DeleteFunc(slices.Clone(messages), func(m Message) bool {
		return slices.ContainsFunc(m.Words, func(w Word) bool { return tally.Is(w.Word) })
	})
}
