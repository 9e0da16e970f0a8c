package weir

import (
	"context"
	"errors"
	"log/slog"
	"maps"
	"net"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// lateAfter is the longest that a connection waits for a look-up if the name's last addresses are known.
	lateAfter = 50 * time.Millisecond
	// maxStale is how long addresses serve without another answer, as in RFC 8767.
	maxStale = 24 * time.Hour
	// lookupTimeout leaves the resolver time to pass a silent name server for each search domain.
	lookupTimeout = 2 * time.Minute
	// maxUnconfirmed is how long an address serves after weir's last answer there, once DNS says "no such name". Resolvers also
	// say that when they fail. But if the name is really gone, a stranger may inherit the address.
	maxUnconfirmed = 2 * time.Minute
)

// dnsCache remembers the addresses of each name, so that a failure of DNS does not cut the client off from its nodes.
type dnsCache struct {
	find func(ctx context.Context, host string) ([]net.IPAddr, error)
	wait time.Duration // at most lateAfter
	log  *slog.Logger

	isClosed atomic.Bool // from Close until the next call; look-ups then end with their last user

	mu         sync.Mutex
	byHost     map[string]*dnsEntry
	answeredAt map[netip.Addr]time.Time // weir's last answer at each address, unless another server has answered since
}

type dnsEntry struct {
	addresses []net.IPAddr // of the latest look-up that has found any
	expires   time.Time    // of the addresses
	running   *lookup      // nil between look-ups
	isFailing bool         // a look-up has failed or was late, and none has been in time since
	isMissing bool         // DNS has said "no such name" since it gave the addresses
	warnings  throttle
}

// lookup is shared by all connections that open while it runs, and outlasts them.
type lookup struct {
	done      chan struct{} // closed once addresses and err are set
	addresses []net.IPAddr
	err       error
	cancel    context.CancelFunc
	users     int // the connections that are opening; names.mu guards it
}

var errLate = errors.New("the look-up is late")

// resolve returns the addresses for a new connection: those of the look-up, or the last ones if that fails or is late.
// From then on it does not wait, until a look-up is in time again.
func (c *dnsCache) resolve(ctx context.Context, host string, n *dnsEntry, l *lookup) ([]net.IPAddr, error) {
	last, isFailing := c.recall(n)
	if len(last) > 0 && isFailing {
		return last, nil
	}
	var late <-chan time.Time
	if len(last) > 0 {
		late = time.After(c.wait)
	}
	cause := errLate
	select {
	case <-ctx.Done():
		return nil, &net.DNSError{Name: host, Err: context.Cause(ctx).Error(), UnwrapErr: ctx.Err()}
	case <-l.done:
		if len(last) == 0 || l.err == nil {
			return l.addresses, l.err
		}
		cause = l.err
	case <-late:
	}
	if last, _ = c.recall(n); len(last) == 0 { // the name is missing now, or the day has ended
		return c.resolve(ctx, host, n, l)
	}
	if c.markFailing(n) && n.warnings.isDue() {
		c.log.Warn("DNS fails or is slow; using the last addresses of a weir node", "name", host, "error", cause)
	}
	return last, nil
}

// begin starts a look-up, unless one is running. The caller must leave it.
func (c *dnsCache) begin(host string) (*dnsEntry, *lookup) {
	c.mu.Lock()
	defer c.mu.Unlock()
	n := c.byHost[host]
	if n == nil {
		n = new(dnsEntry)
		c.byHost[host] = n
	}
	if n.running == nil {
		ctx, cancel := context.WithTimeout(context.Background(), lookupTimeout)
		n.running = &lookup{done: make(chan struct{}), cancel: cancel}
		go c.run(ctx, host, n, n.running)
	}
	n.running.users++
	return n, n.running
}

// leave notes that a connection no longer needs its look-up.
func (c *dnsCache) leave(n *dnsEntry, l *lookup) {
	c.mu.Lock()
	defer c.mu.Unlock()
	l.users--
	c.cancelIfUnwanted(n)
}

// close ends each running look-up as soon as no connection needs it.
func (c *dnsCache) close() {
	c.isClosed.Store(true)
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, n := range c.byHost {
		c.cancelIfUnwanted(n)
	}
}

// cancelIfUnwanted ends a look-up without users if the client is closed. The caller must hold mu.
func (c *dnsCache) cancelIfUnwanted(n *dnsEntry) {
	if l := n.running; l != nil && l.users == 0 && c.isClosed.Load() {
		l.cancel()
		n.running = nil
	}
}

func (c *dnsCache) run(ctx context.Context, host string, n *dnsEntry, l *lookup) {
	defer close(l.done)
	defer l.cancel()
	began := time.Now()
	l.addresses, l.err = c.find(ctx, host)

	c.mu.Lock()
	defer c.mu.Unlock()
	if n.running != l {
		return // it was closed
	}
	n.running = nil
	maps.DeleteFunc(c.answeredAt, func(_ netip.Addr, at time.Time) bool { return time.Since(at) > maxUnconfirmed })
	if l.err != nil {
		n.isMissing = n.isMissing || isNotFound(l.err)
		return
	}
	n.addresses = l.addresses
	n.expires = time.Now().Add(maxStale)
	n.isMissing = false
	n.isFailing = n.isFailing && time.Since(began) > c.wait
}

// findsOthers waits for the look-up, and reports whether it has an address beyond those.
func (l *lookup) findsOthers(ctx context.Context, known []net.IPAddr) bool {
	select {
	case <-ctx.Done():
		return false
	case <-l.done:
	}
	return slices.ContainsFunc(l.addresses, func(found net.IPAddr) bool {
		return !slices.ContainsFunc(known, func(a net.IPAddr) bool { return a.IP.Equal(found.IP) })
	})
}

// recall returns those of the last addresses that may still serve.
func (c *dnsCache) recall(n *dnsEntry) (addresses []net.IPAddr, isFailing bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if n.isMissing {
		isUnconfirmed := func(a net.IPAddr) bool { return time.Since(c.answeredAt[addrOf(a.IP)]) > maxUnconfirmed }
		return slices.DeleteFunc(slices.Clone(n.addresses), isUnconfirmed), n.isFailing
	}
	if time.Now().After(n.expires) {
		return nil, n.isFailing
	}
	return n.addresses, n.isFailing
}

// noteWeir notes that weir has answered at an address.
func (c *dnsCache) noteWeir(peer netip.Addr) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.byHost) > 0 { // only look-ups remove old entries
		c.answeredAt[peer] = time.Now()
	}
}

// noteForeignServer notes that another server has answered at an address, and reports whether a missing name has lost it.
func (c *dnsCache) noteForeignServer(peer netip.Addr) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.answeredAt, peer)
	for _, n := range c.byHost {
		if n.isMissing && slices.ContainsFunc(n.addresses, func(a net.IPAddr) bool { return addrOf(a.IP) == peer }) {
			return true
		}
	}
	return false
}

// peerOf returns the IP address at the other end of a connection, if it has one.
func peerOf(conn net.Conn) netip.Addr {
	if peer, ok := conn.RemoteAddr().(*net.TCPAddr); ok {
		return addrOf(peer.IP)
	}
	return netip.Addr{}
}

func addrOf(ip net.IP) netip.Addr {
	addr, _ := netip.AddrFromSlice(ip)
	return addr.Unmap()
}

// markFailing reports whether the failure is new.
func (c *dnsCache) markFailing(n *dnsEntry) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	isNew := !n.isFailing
	n.isFailing = true
	return isNew
}

func isNotFound(err error) bool {
	failure, ok := errors.AsType[*net.DNSError](err)
	return ok && failure.IsNotFound
}

// lookUp asks a resolver. Go's own also reports "no such host" if the right search domain has failed
// and the bare name does not exist. StrictErrors distinguishes them, but would reject a name whose AAAA query alone fails.
// It gets one family at a time, because an empty answer for one would hide a failure of the other.
func lookUp(ctx context.Context, r *net.Resolver, host string) ([]net.IPAddr, error) {
	addresses, err := r.LookupIPAddr(ctx, host)
	if !isNotFound(err) {
		return addresses, err
	}
	strict := &net.Resolver{PreferGo: r.PreferGo, Dial: r.Dial, StrictErrors: true}
	for _, family := range []string{"ip4", "ip6"} {
		if _, failure := strict.LookupIP(ctx, family, host); failure != nil && !isNotFound(failure) {
			return nil, failure
		}
	}
	return nil, err
}
