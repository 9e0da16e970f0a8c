package lan

// Anyone stands for all hosts in [Network.Block].
const Anyone = ""

// Block drops what a host sends to an address, until Unblock: packets, attempts to connect, and the bytes of its
// connections to that address. Connections in the other direction work.
func (n *Network) Block(from, address string) { n.blocked.Store([2]string{from, address}, true) }

// Unblock undoes all calls of Block.
func (n *Network) Unblock() { n.heal(n.blocked.Clear) }

// reaches is passable for an address, which may be blocked.
func (n *Network) reaches(from, address string) (ok bool, heals <-chan struct{}) {
	ok, heals = n.passable(from, hostOf(address))
	return ok && !n.blocks(from, address), heals
}

func (n *Network) blocks(from, address string) bool {
	_, forHost := n.blocked.Load([2]string{from, address})
	_, forAll := n.blocked.Load([2]string{Anyone, address})
	return forHost || forAll
}

// passable reports whether the bytes of the stream arrive.
func (s *stream) passable() (ok bool, heals <-chan struct{}) {
	ok, heals = s.network.passable(s.from, s.to)
	return ok && !s.network.blocks(s.from, s.dialed), heals
}
