package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"net/url"
	"os"
	"slices"
	"strings"
	"syscall"
	"time"
)

// listen returns the listener for visitors.
func (f *proxyFlags) listen() (net.Listener, error) {
	if f.socket != nil {
		return f.socket, nil
	}
	return listenAt("listen", f.Listen)
}

func listenAt(flag, address string) (net.Listener, error) {
	l, err := net.Listen("tcp", address)
	if errors.Is(err, syscall.EADDRINUSE) {
		return nil, fmt.Errorf("--%s: %s is in use by another process; choose another port", flag, address)
	}
	if err != nil {
		return nil, fmt.Errorf("--%s: %w", flag, err)
	}
	return l, nil
}

// address returns where visitors connect: HOST:PORT, or the path of a Unix socket.
func (f *proxyFlags) address() string {
	if f.socket != nil {
		return f.socket.Addr().String()
	}
	return f.Listen
}

func (f *proxyFlags) hasUnixSocket() bool {
	return f.socket != nil && f.socket.Addr().Network() != "tcp"
}

func (f *proxyFlags) isReachable() bool { return !f.hasUnixSocket() && reachable(f.address()) }

// adminAddress returns the address of the proxy's admin port, or "" if it has none.
func (f *proxyFlags) adminAddress() string {
	if f.Policy != "" {
		return cmp.Or(f.Admin, "127.0.0.1:8081")
	}
	return f.Admin
}

// refuseLoop refuses an application at one of the proxy's own addresses.
func (f *proxyFlags) refuseLoop(to *url.URL) error {
	err := f.findLoop(to)
	if err == nil || !strings.EqualFold(to.Hostname(), "localhost") {
		return err
	}
	// localhost stands for two addresses, and the application may listen at the address that the proxy leaves free.
	for _, ip := range []string{"::1", "127.0.0.1"} {
		other := &url.URL{Scheme: to.Scheme, Host: net.JoinHostPort(ip, portOf(to))}
		if f.findLoop(other) == nil {
			return fmt.Errorf("%w. If the application listens at %s, write --to %s", err, other.Host, other)
		}
	}
	return err
}

func (f *proxyFlags) findLoop(to *url.URL) error {
	switch {
	case leadsTo(to, f.adminAddress()):
		return fmt.Errorf("--to: visitors would reach the proxy's admin port at %s; choose another port with --admin", f.adminAddress())
	case !leadsTo(to, f.address()):
		return nil
	case f.socket != nil:
		return fmt.Errorf("--to: the proxy itself listens at %s, its socket from systemd; give the application's address", f.address())
	}
	return fmt.Errorf("--to: the proxy itself listens at %s; choose another port with --listen", f.Listen)
}

// leadsTo reports whether a connection to the URL can reach a listener at the address.
func leadsTo(to *url.URL, address string) bool {
	if to.Scheme == "unix" {
		return isSameFile(to.Path, address)
	}
	host, port, err := net.SplitHostPort(address)
	if err != nil || !isSamePort(port, portOf(to)) {
		return false
	}
	if host == to.Hostname() {
		return true
	}
	bound := addressesOf(host)
	listensEverywhere := slices.ContainsFunc(bound, netip.Addr.IsUnspecified)
	return slices.ContainsFunc(addressesOf(to.Hostname()), func(ip netip.Addr) bool {
		switch {
		case listensEverywhere:
			return isOfThisMachine(ip)
		case ip.IsUnspecified(): // such a connection goes to loopback
			return slices.Contains(bound, netip.IPv6Loopback()) || slices.Contains(bound, netip.MustParseAddr("127.0.0.1"))
		}
		return slices.Contains(bound, ip)
	})
}

func isSameFile(a, b string) bool {
	first, _ := os.Stat(a)
	second, _ := os.Stat(b)
	return os.SameFile(first, second) // false if one is missing
}

func portOf(to *url.URL) string {
	if to.Scheme == "https" {
		return cmp.Or(to.Port(), "443")
	}
	return cmp.Or(to.Port(), "80")
}

func isSamePort(a, b string) bool {
	first, _ := net.LookupPort("tcp", a)
	second, _ := net.LookupPort("tcp", b)
	return first == second && first != 0
}

// addressesOf returns the IP addresses of a host. A name without any is not an error, because the application may start later.
func addressesOf(host string) []netip.Addr {
	const timeout = 2 * time.Second
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	found, _ := net.DefaultResolver.LookupNetIP(ctx, "ip", cmp.Or(host, "0.0.0.0"))
	for i, ip := range found {
		found[i] = ip.Unmap()
	}
	return found
}

func isOfThisMachine(ip netip.Addr) bool {
	if ip.IsLoopback() || ip.IsUnspecified() {
		return true
	}
	own, _ := net.InterfaceAddrs()
	return slices.ContainsFunc(own, func(a net.Addr) bool {
		network, ok := a.(*net.IPNet)
		return ok && network.IP.Equal(ip.AsSlice())
	})
}
