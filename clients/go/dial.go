package weir

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"net"
	"net/http/httptrace"
	"net/netip"
	"slices"
	"sync"
	"time"
)

const (
	// dialTimeout ends dials and handshakes, which net/http continues after their call has ended.
	dialTimeout = 10 * time.Second
	// maxFailed is how many failed addresses a dialer remembers.
	maxFailed = 8
	// allDialedAfter is when the last address of a name is dialed, if the others hang.
	allDialedAfter = 300 * time.Millisecond
)

// dialer tries the IP addresses that have failed lately after all others. A DNS name can stand for several nodes. A node that
// hangs still accepts connections, so net.Dialer would choose it every time.
type dialer struct {
	net.Dialer
	dns dnsCache

	mu     sync.Mutex
	failed []string // failed has IP addresses with ports, the latest failure last. mu protects it.
}

// useDNSCache lets the dialer resolve names. A late look-up takes at most a fifth of a node's share of the timeout.
func (d *dialer) useDNSCache(timeout time.Duration, log *slog.Logger) {
	d.dns = dnsCache{
		wait: min(lateAfter, timeout/20), log: log,
		byHost: make(map[string]*dnsEntry), answeredAt: make(map[netip.Addr]time.Time),
	}
	d.dns.find = func(ctx context.Context, host string) ([]net.IPAddr, error) {
		return lookUp(ctx, cmp.Or(d.Resolver, net.DefaultResolver), host)
	}
}

func (d *dialer) avoid(conn net.Conn) {
	if address := conn.RemoteAddr(); address != nil {
		d.note(address.String(), true)
	}
}

// note stores whether an address has failed.
func (d *dialer) note(address string, failed bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.failed = slices.DeleteFunc(d.failed, func(a string) bool { return a == address })
	if failed {
		d.failed = append(d.failed[max(0, len(d.failed)+1-maxFailed):], address)
	}
}

// dial connects to an IP address, or to one of those of a name.
func (d *dialer) dial(ctx context.Context, network, address string) (net.Conn, error) {
	host, port, _ := net.SplitHostPort(address)
	if _, err := netip.ParseAddr(host); err == nil || host == "" {
		return d.DialContext(ctx, network, address)
	}
	ctx, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()
	n, l := d.dns.begin(host)
	defer d.dns.leave(n, l)
	found, err := d.resolve(ctx, host, n, l)
	if err != nil {
		return nil, &net.OpError{Op: "dial", Net: network, Err: err}
	}

	// found may have the old addresses of a node that has moved. The dials then fail or hang, so dial changes to the new
	// addresses as soon as the look-up has them.
	untilMoved, giveUp := context.WithCancel(ctx)
	defer giveUp()
	go func() {
		if l.findsOthers(untilMoved, found) {
			giveUp()
		}
	}()
	conn, err := d.race(untilMoved, network, d.order(found, port))
	if err != nil && l.findsOthers(ctx, found) {
		return d.race(ctx, network, d.order(l.addresses, port))
	}
	return conn, err
}

// resolve returns the addresses of a host. It calls the DNS hooks of the call's trace, so that this shows the wait for them.
func (d *dialer) resolve(ctx context.Context, host string, n *dnsEntry, l *lookup) ([]net.IPAddr, error) {
	trace := httptrace.ContextClientTrace(ctx)
	if trace != nil && trace.DNSStart != nil {
		trace.DNSStart(httptrace.DNSStartInfo{Host: host})
	}
	found, err := d.dns.resolve(ctx, host, n, l)
	if trace != nil && trace.DNSDone != nil {
		trace.DNSDone(httptrace.DNSDoneInfo{Addrs: slices.Clone(found), Err: err})
	}
	return found, err
}

// order returns the addresses with the port. Those that have failed come last, in the order of their failures.
func (d *dialer) order(found []net.IPAddr, port string) []string {
	var addresses []string
	for _, ip := range found {
		addresses = append(addresses, net.JoinHostPort(ip.String(), port))
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	slices.SortStableFunc(addresses, func(a, b string) int { return slices.Index(d.failed, a) - slices.Index(d.failed, b) })
	return addresses
}

// race returns the first connection that succeeds. It dials the next address when one fails or is slow, as in RFC 8305.
// The caller must cancel ctx, which ends the other dials.
func (d *dialer) race(ctx context.Context, network string, addresses []string) (net.Conn, error) {
	type result struct {
		conn net.Conn
		err  error
	}
	results, over := make(chan result), make(chan struct{})
	defer close(over)
	headStart := cmp.Or(d.FallbackDelay, allDialedAfter) / time.Duration(max(1, len(addresses)-1))
	var firstErr error
	for next, failures := 0, 0; failures < len(addresses); {
		var slow <-chan time.Time
		if next < len(addresses) {
			address := addresses[next]
			next++
			slow = time.After(headStart)
			if ctx.Err() == nil {
				d.note(address, true) // The address counts as failed until it has accepted the connection.
			}
			go func() {
				conn, err := d.DialContext(ctx, network, address)
				select {
				case results <- result{conn, err}:
				case <-over:
					if err == nil {
						conn.Close()
					}
				}
			}()
		}
		select {
		case <-slow:
		case r := <-results:
			if r.err == nil {
				d.note(r.conn.RemoteAddr().String(), false)
				return r.conn, nil
			}
			firstErr = cmp.Or(firstErr, r.err)
			failures++
		}
	}
	return nil, cmp.Or(firstErr, errors.New("the name has no address"))
}
