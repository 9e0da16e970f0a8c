package node

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"

	"weir/internal/hosts"
	"weir/ring"
)

// resolveAdvertise looks up the advertised host once, at the start. Other nodes get its IP address for gossip and for calls, so
// they need neither DNS nor this machine's /etc/hosts. The host name remains in the node's default name, and in the addresses for
// HTTP, whose certificates may have only that name. If Config.Advertise is a network, this machine's address in that network
// replaces it.
func (n *Node) resolveAdvertise(ctx context.Context) (err error) {
	if network, notNetwork := netip.ParsePrefix(n.config.Advertise); notNetwork == nil {
		own, err := hosts.Own()
		if err != nil {
			return err
		}
		ip, err := hosts.In(network, own)
		if err != nil {
			return err
		}
		n.config.Advertise = ip.String()
	}
	if n.config.Advertise == "" {
		return nil
	}
	if n.ips, err = hosts.Resolve(ctx, n.config.Advertise); err != nil {
		return err
	}
	if ip := hosts.Choose(n.ips, n.config.Gossip); ip.Zone() != "" {
		return fmt.Errorf("%s has a zone; use an address without one", ip)
	}
	return nil
}

// gossipIP returns the address of the advertised host for gossip, or nil if there is no such host.
func (n *Node) gossipIP() net.IP {
	if len(n.ips) == 0 {
		return nil
	}
	return hosts.Choose(n.ips, n.config.Gossip).AsSlice()
}

// rpcAddress returns the ip:port at which other nodes call this one. A host name that resolves to loopback here is kept as a
// name, because other machines may resolve it to a better address.
func (n *Node) rpcAddress(l net.Listener) string {
	if len(n.ips) == 0 {
		return advertised("", l)
	}
	ip := hosts.Choose(n.ips, l.Addr().String())
	if ip.IsLoopback() {
		return advertised(n.config.Advertise, l)
	}
	return advertised(ip.String(), l)
}

// joinError converts the error of a failed join to a ConfigError, which names the field to change.
func (n *Node) joinError(err error) error {
	host := n.config.Advertise
	_, notIP := netip.ParseAddr(host)
	isName := host != "" && notIP != nil
	switch taken, loopback := errors.Is(err, ring.ErrNameTaken), errors.Is(err, hosts.ErrLoopback); {
	case taken && isName && n.config.Name == "":
		return &ConfigError{"name", fmt.Errorf("%w. Both nodes advertise %s and are named after it; give each its own --name", err, host)}
	case taken:
		return &ConfigError{"name", err}
	case loopback && isName:
		return &ConfigError{"advertise", fmt.Errorf("%w. %s has that address here, probably from /etc/hosts; give this machine's address in the network", err, host)}
	case loopback && host != "":
		return &ConfigError{"advertise", fmt.Errorf("%w; give this machine's address in the network", err)}
	case loopback:
		return &ConfigError{"gossip", fmt.Errorf("%w; replace %s by this machine's address in the network", err, n.config.Gossip)}
	}
	return &ConfigError{"join", err}
}
