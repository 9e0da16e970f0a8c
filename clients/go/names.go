package weir

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"sync"
	"time"
)

const (
	// lateAfter is the longest that a connection waits for a look-up if the name's last addresses are known.
	lateAfter = 50 * time.Millisecond
	// maxStale is how long addresses serve without another answer, as in RFC 8767.
	maxStale = 24 * time.Hour
	// lookupTimeout leaves the resolver time to pass a silent name server for each search domain.
	lookupTimeout = 2 * time.Minute
	// resolverTimeout is the least that resolv.conf can set.
	resolverTimeout = time.Second
)

// names remembers the addresses of each name, so that a failure of DNS does not cut the client off from its nodes.
type names struct {
	find func(ctx context.Context, host string) ([]net.IPAddr, error)
	wait time.Duration // at most lateAfter
	log  *slog.Logger

	mu     sync.Mutex
	byHost map[string]*name
}

type name struct {
	addresses []net.IPAddr // of the latest answer; nil if the name does not exist
	expires   time.Time    // of the addresses
	running   *lookup      // nil between look-ups
	isFailing bool         // a look-up has failed or was late, and none has been in time since
	warnings  throttle
}

// lookup is shared by all connections that open while it runs, and outlasts them.
type lookup struct {
	done      chan struct{} // closed once the other fields are set
	addresses []net.IPAddr
	err       error
	isAnswer  bool // it has found addresses, or that the name does not exist
}

var errLate = errors.New("the look-up is late")

// resolve returns the addresses for a new connection. It looks the name up, but returns the last addresses if that
// fails or is late. From then on it does not wait, until a look-up is in time again.
func (ns *names) resolve(ctx context.Context, host string) ([]net.IPAddr, error) {
	n, l := ns.begin(host)
	last, isFailing := ns.recall(n)
	if last != nil && isFailing {
		return last, nil
	}
	var late <-chan time.Time
	if last != nil {
		late = time.After(ns.wait)
	}
	cause := errLate
	select {
	case <-ctx.Done():
		return nil, &net.DNSError{Name: host, Err: context.Cause(ctx).Error(), UnwrapErr: ctx.Err()}
	case <-l.done:
		if last == nil || l.isAnswer {
			return l.addresses, l.err
		}
		cause = l.err
	case <-late:
	}
	if last, _ = ns.recall(n); last == nil { // the answer has just arrived, or the day has ended
		return ns.resolve(ctx, host)
	}
	if ns.markFailing(n) && n.warnings.isDue() {
		ns.log.Warn("DNS fails or is slow; using the last addresses of a weir node", "name", host, "error", cause)
	}
	return last, nil
}

// begin starts a look-up, unless one is running.
func (ns *names) begin(host string) (*name, *lookup) {
	ns.mu.Lock()
	defer ns.mu.Unlock()
	n := ns.byHost[host]
	if n == nil {
		n = new(name)
		ns.byHost[host] = n
	}
	if n.running == nil {
		n.running = &lookup{done: make(chan struct{})}
		go ns.run(host, n, n.running)
	}
	return n, n.running
}

func (ns *names) run(host string, n *name, l *lookup) {
	defer close(l.done)
	ctx, cancel := context.WithTimeout(context.Background(), lookupTimeout)
	defer cancel()
	began := time.Now()
	l.addresses, l.err = ns.find(ctx, host)
	l.isAnswer = l.err == nil || isRemoved(l.err, time.Since(began))

	ns.mu.Lock()
	defer ns.mu.Unlock()
	n.running = nil
	if l.isAnswer {
		n.addresses = l.addresses
		n.expires = time.Now().Add(maxStale)
		n.isFailing = n.isFailing && time.Since(began) > ns.wait
	}
}

// recall returns the last addresses, or nil if there are none or they are too old.
func (ns *names) recall(n *name) (addresses []net.IPAddr, isFailing bool) {
	ns.mu.Lock()
	defer ns.mu.Unlock()
	if time.Now().After(n.expires) {
		return nil, n.isFailing
	}
	return n.addresses, n.isFailing
}

// markFailing reports whether the failure is new.
func (ns *names) markFailing(n *name) bool {
	ns.mu.Lock()
	defer ns.mu.Unlock()
	isNew := !n.isFailing
	n.isFailing = true
	return isNew
}

// isRemoved reports whether a failed look-up shows that the name does not exist.
// glibc also says so after a search domain has timed out.
func isRemoved(err error, took time.Duration) bool { return isNotFound(err) && took < resolverTimeout }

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
