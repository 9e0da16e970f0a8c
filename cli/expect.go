package cli

import (
	"net"
	"net/netip"
	"slices"
	"strconv"
	"strings"
)

// expected returns the value of --expect, or its default. That is 2 if --join names another node, because such a node is not
// meant to count alone.
func (f *serveFlags) expected() int {
	switch {
	case f.Expect != nil:
		return *f.Expect
	case slices.ContainsFunc(f.Join, func(seed string) bool { return !f.isOwnSeed(seed) }):
		return 2
	}
	return 1
}

// isOwnSeed reports whether a seed is this node's gossip address. A DNS name never counts, because it may get further addresses.
func (f *serveFlags) isOwnSeed(seed string) bool {
	at, err := netip.ParseAddrPort(strings.TrimPrefix(seed, "dns+"))
	host, port, _ := net.SplitHostPort(f.Gossip)
	if err != nil || strconv.Itoa(int(at.Port())) != port {
		return false
	}
	addr := at.Addr().Unmap()
	switch {
	case isAddress(host, addr), isAddress(f.Advertise, addr):
		return true
	case host == "localhost":
		return isAddress("127.0.0.1", addr)
	}
	return unspecified(host) && isOfThisMachine(addr)
}

func isAddress(host string, addr netip.Addr) bool {
	parsed, err := netip.ParseAddr(host)
	return err == nil && parsed.Unmap() == addr
}
