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
	// maxUnconfirmed is how long an address stays in use after weir's last answer there, once DNS says "no such name". Resolvers
	// also say that when they fail. But if the name is really gone, another server may inherit the address.
	maxUnconfirmed = 2 * time.Minute
)

// dnsCache remembers the addresses of each name, so that a failure of DNS does not cut the client off from its nodes.
type dnsCache struct {
	find func(ctx context.Context, host string) ([]net.IPAddr, error)
	wait time.Duration // wait is how long a connection waits for a look-up if it has the last addresses. It is at most lateAfter.
	log  *slog.Logger

	isClosed atomic.Bool // isClosed is true from Close until the next call. Look-ups then end with their last user.

	mu     sync.Mutex
	byHost map[string]*dnsEntry
	// answeredAt has the time of weir's last answer at each address, unless another server has answered there since. mu protects
	// it, byHost and the entries in byHost.
	answeredAt map[netip.Addr]time.Time
}

// dnsEntry is what a dnsCache knows about one name.
type dnsEntry struct {
	addresses []net.IPAddr // addresses are those of the latest look-up that has found any.
	expires   time.Time    // expires is when the addresses become too stale to use.
	running   *lookup      // running is nil between look-ups.
	isFailing bool         // isFailing is true if a look-up has failed or was late, and none has been in time since.
	isMissing bool         // isMissing is true if DNS has said "no such name" since it gave the addresses.
	warnings  throttle
}

// lookup is one DNS query. All connections that open while it runs share it, and it may outlast them.
type lookup struct {
	done      chan struct{} // done is closed once addresses and err are set.
	addresses []net.IPAddr
	err       error
	cancel    context.CancelFunc
	users     int // users counts the connections that are opening. dnsCache.mu protects it.
}

var errLate = errors.New("the look-up is late")

// resolve returns the addresses for a new connection: the result of the look-up, or the last known addresses if the look-up fails
// or is late. After such a failure it does not wait, until a look-up is in time again.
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
	if last, _ = c.recall(n); len(last) == 0 { // The name is missing now, or the addresses have expired.
		return c.resolve(ctx, host, n, l)
	}
	if c.markFailing(n) && n.warnings.isDue() {
		c.log.Warn("DNS fails or is slow; using the last addresses of a weir node", "name", host, "error", cause)
	}
	return last, nil
}

// begin starts a look-up, unless one is running. The caller must call leave afterwards.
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

// run performs a look-up, and stores its result in l and in the name's entry.
func (c *dnsCache) run(ctx context.Context, host string, n *dnsEntry, l *lookup) {
	defer close(l.done)
	defer l.cancel()
	began := time.Now()
	l.addresses, l.err = c.find(ctx, host)

	c.mu.Lock()
	defer c.mu.Unlock()
	if n.running != l {
		return // cancelIfUnwanted has ended this look-up.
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

// findsOthers waits for the look-up, and reports whether it has found an address that is not among the known ones.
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

// recall returns the last known addresses of a name that may still be used.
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
	if len(c.byHost) > 0 { // Only look-ups remove old entries, so a client without names stores none.
		c.answeredAt[peer] = time.Now()
	}
}

// noteForeignServer notes that a server other than weir has answered at an address. It reports whether the address belongs to a
// name that DNS says is missing. That name then no longer uses it.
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

// markFailing marks a name as failing, and reports whether it was not failing before.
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
