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
	// maxUnheard is how long an address serves after weir's last answer there, once DNS says "no such name". Resolvers also
	// say that when they fail. But if the name is really gone, a stranger may inherit the address.
	maxUnheard = 2 * time.Minute
)

// names remembers the addresses of each name, so that a failure of DNS does not cut the client off from its nodes.
type names struct {
	find func(ctx context.Context, host string) ([]net.IPAddr, error)
	wait time.Duration // at most lateAfter
	log  *slog.Logger

	isClosed atomic.Bool // from Close until the next call; look-ups then end with their last user

	mu     sync.Mutex
	byHost map[string]*name
	heard  map[netip.Addr]time.Time // weir's last answer at each address, unless another server has answered since
}

type name struct {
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
func (ns *names) resolve(ctx context.Context, host string, n *name, l *lookup) ([]net.IPAddr, error) {
	last, isFailing := ns.recall(n)
	if len(last) > 0 && isFailing {
		return last, nil
	}
	var late <-chan time.Time
	if len(last) > 0 {
		late = time.After(ns.wait)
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
	if last, _ = ns.recall(n); len(last) == 0 { // the name is missing now, or the day has ended
		return ns.resolve(ctx, host, n, l)
	}
	if ns.markFailing(n) && n.warnings.isDue() {
		ns.log.Warn("DNS fails or is slow; using the last addresses of a weir node", "name", host, "error", cause)
	}
	return last, nil
}

// begin starts a look-up, unless one is running. The caller must leave it.
func (ns *names) begin(host string) (*name, *lookup) {
	ns.mu.Lock()
	defer ns.mu.Unlock()
	n := ns.byHost[host]
	if n == nil {
		n = new(name)
		ns.byHost[host] = n
	}
	if n.running == nil {
		ctx, cancel := context.WithTimeout(context.Background(), lookupTimeout)
		n.running = &lookup{done: make(chan struct{}), cancel: cancel}
		go ns.run(ctx, host, n, n.running)
	}
	n.running.users++
	return n, n.running
}

// leave notes that a connection no longer needs its look-up.
func (ns *names) leave(n *name, l *lookup) {
	ns.mu.Lock()
	defer ns.mu.Unlock()
	l.users--
	ns.cancelIfUnwanted(n)
}

// close ends each running look-up as soon as no connection needs it.
func (ns *names) close() {
	ns.isClosed.Store(true)
	ns.mu.Lock()
	defer ns.mu.Unlock()
	for _, n := range ns.byHost {
		ns.cancelIfUnwanted(n)
	}
}

// cancelIfUnwanted ends a look-up without users if the client is closed. The caller must hold mu.
func (ns *names) cancelIfUnwanted(n *name) {
	if l := n.running; l != nil && l.users == 0 && ns.isClosed.Load() {
		l.cancel()
		n.running = nil
	}
}

func (ns *names) run(ctx context.Context, host string, n *name, l *lookup) {
	defer close(l.done)
	defer l.cancel()
	began := time.Now()
	l.addresses, l.err = ns.find(ctx, host)

	ns.mu.Lock()
	defer ns.mu.Unlock()
	if n.running != l {
		return // it was closed
	}
	n.running = nil
	maps.DeleteFunc(ns.heard, func(_ netip.Addr, at time.Time) bool { return time.Since(at) > maxUnheard })
	if l.err != nil {
		n.isMissing = n.isMissing || isNotFound(l.err)
		return
	}
	n.addresses = l.addresses
	n.expires = time.Now().Add(maxStale)
	n.isMissing = false
	n.isFailing = n.isFailing && time.Since(began) > ns.wait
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
func (ns *names) recall(n *name) (addresses []net.IPAddr, isFailing bool) {
	ns.mu.Lock()
	defer ns.mu.Unlock()
	if n.isMissing {
		isUnheard := func(a net.IPAddr) bool { return time.Since(ns.heard[addrOf(a.IP)]) > maxUnheard }
		return slices.DeleteFunc(slices.Clone(n.addresses), isUnheard), n.isFailing
	}
	if time.Now().After(n.expires) {
		return nil, n.isFailing
	}
	return n.addresses, n.isFailing
}

// noteWeir notes that weir has answered at an address.
func (ns *names) noteWeir(peer netip.Addr) {
	ns.mu.Lock()
	defer ns.mu.Unlock()
	if len(ns.byHost) > 0 { // only look-ups remove old entries
		ns.heard[peer] = time.Now()
	}
}

// noteStranger notes that another server has answered at an address, and reports whether a missing name has lost it.
func (ns *names) noteStranger(peer netip.Addr) bool {
	ns.mu.Lock()
	defer ns.mu.Unlock()
	delete(ns.heard, peer)
	for _, n := range ns.byHost {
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
func (ns *names) markFailing(n *name) bool {
	ns.mu.Lock()
	defer ns.mu.Unlock()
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
