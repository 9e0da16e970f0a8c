package rpc

// Capabilities is the set of additions to the [Protocol] that a node understands. A server states
// its own in the handshake. The first releases of protocol 6 state none, and ignore those of others.
type Capabilities uint64

// Capabilities returns those of the peer. known is false before the first handshake.
func (c *Client) Capabilities() (set Capabilities, known bool) {
	if set := c.capabilities.Load(); set != nil {
		return *set, true
	}
	return 0, false
}
