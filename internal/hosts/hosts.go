// Package hosts turns a host name or a network that an operator has configured into an IP address of this machine.
package hosts

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"time"
)

// LookupTimeout is the longest time that a DNS lookup may take. It exceeds the timeouts of the system's resolver, which waits 5 s
// for each silent name server, and does so again for each search domain.
const LookupTimeout = 4 * time.Minute

// ErrLoopback means that a node advertises a loopback address to other machines.
var ErrLoopback = errors.New("other machines cannot reach a loopback address")

// Resolve returns the addresses of a name or an IP address, at least one.
func Resolve(ctx context.Context, host string) ([]netip.Addr, error) {
	if ip, err := netip.ParseAddr(host); err == nil {
		return []netip.Addr{ip.Unmap()}, nil
	}
	ctx, cancel := context.WithTimeout(ctx, LookupTimeout)
	defer cancel()
	ips, err := net.DefaultResolver.LookupNetIP(ctx, "ip", host)
	for i, ip := range ips {
		ips[i] = ip.Unmap()
	}
	return ips, err
}

// Choose returns the address among ips at which other nodes best reach a listener. In order of preference, that is the address to
// which the listener is bound, the first address of this machine that is not loopback, the first other address that is not
// loopback, and the first of all.
func Choose(ips []netip.Addr, listener string) netip.Addr {
	bound, _ := netip.ParseAddrPort(listener)
	if slices.Contains(ips, bound.Addr()) {
		return bound.Addr()
	}
	outer := slices.DeleteFunc(slices.Clone(ips), netip.Addr.IsLoopback)
	if len(outer) == 0 {
		return ips[0]
	}
	own := slices.IndexFunc(outer, func(ip netip.Addr) bool { return !Remote(ip) })
	return outer[max(own, 0)]
}

// Own returns the addresses of this machine's interfaces, sorted and without repetitions.
func Own() ([]netip.Addr, error) {
	addresses, err := net.InterfaceAddrs()
	if err != nil {
		return nil, fmt.Errorf("cannot list the addresses of this machine: %w", err)
	}
	var own []netip.Addr
	for _, address := range addresses {
		if network, err := netip.ParsePrefix(address.String()); err == nil {
			own = append(own, network.Addr())
		}
	}
	slices.SortFunc(own, netip.Addr.Compare)
	return slices.Compact(own), nil
}

// In returns the address among own that lies in the network. It fails unless there is exactly one.
func In(network netip.Prefix, own []netip.Addr) (netip.Addr, error) {
	inside := slices.DeleteFunc(slices.Clone(own), func(ip netip.Addr) bool { return !network.Contains(ip) })
	switch len(inside) {
	case 0:
		return netip.Addr{}, fmt.Errorf("this machine has no address in %s, only %v", network, own)
	case 1:
		return inside[0], nil
	}
	return netip.Addr{}, fmt.Errorf("this machine has several addresses in %s: %v; give a smaller network", network, inside)
}

// Remote reports whether an address belongs to another machine. It is false if that is unknown.
func Remote(ip netip.Addr) bool {
	if ip.IsLoopback() || ip.IsUnspecified() {
		return false
	}
	own, err := Own()
	return err == nil && !slices.Contains(own, ip.WithZone(""))
}
