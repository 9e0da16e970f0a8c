package weir

import (
	"errors"
	"fmt"
	"hash/maphash"
	"net/http"
	"net/netip"
	"strconv"
	"strings"
	"sync"
	"time"
)

// Fallback is a limit that the client enforces by itself while no node answers. Each account, or else each address, may
// send a burst of Limit requests, and then Limit in each Window.
//
// It counts in this process alone, on all routes alike, and weir never learns of these counts.
type Fallback struct {
	Limit  int
	Window time.Duration
}

const (
	maxFallbackWindow = 366 * 24 * time.Hour
	// callersPerGeneration bounds the memory. A caller is forgotten only after this many other callers have come since its last
	// request.
	callersPerGeneration = 40_000
)

// localLimiter has a leaky bucket for each caller.
type localLimiter struct {
	interval time.Duration // interval is the time in which one request drains.
	capacity time.Duration // capacity is the time in which a full bucket drains.
	start    time.Time
	seed     maphash.Seed

	mu sync.Mutex
	// recent and older map a caller's hash to the time at which its bucket is empty, measured from start. When recent is full, it
	// replaces older. mu protects both.
	recent, older map[uint64]time.Duration
}

// newLocalLimiter returns nil for the zero Fallback.
func newLocalLimiter(f Fallback, whenAway WhenAway) (*localLimiter, error) {
	switch {
	case f == Fallback{}:
		return nil, nil
	case whenAway != Open:
		return nil, errors.New("weir: Config.Fallback needs WhenAway: Open")
	case f.Limit < 1:
		return nil, fmt.Errorf("weir: Config.Fallback.Limit is %d; it must be at least 1", f.Limit)
	case f.Window < time.Millisecond || f.Window > maxFallbackWindow:
		return nil, fmt.Errorf("weir: Config.Fallback.Window is %s; it must be from a millisecond to 366 days", f.Window)
	case int64(f.Limit) > f.Window.Microseconds():
		return nil, errors.New("weir: Config.Fallback allows more than a million requests a second")
	}
	interval := f.Window / time.Duration(f.Limit)
	return &localLimiter{
		interval: interval, capacity: interval * time.Duration(f.Limit),
		start: time.Now(), seed: maphash.MakeSeed(), recent: make(map[uint64]time.Duration),
	}, nil
}

// take counts a request and returns 0, or returns how long the caller must wait.
func (l *localLimiter) take(caller *Caller) (wait time.Duration) {
	key, ok := l.keyOf(caller)
	if !ok {
		return 0
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	now := time.Since(l.start)
	emptyAt := max(now, l.recent[key], l.older[key])
	wait = max(emptyAt+l.interval-l.capacity-now, 0)
	if wait == 0 {
		emptyAt += l.interval
	}
	if len(l.recent) >= callersPerGeneration {
		l.older = l.recent
		l.recent = make(map[uint64]time.Duration)
	}
	l.recent[key] = emptyAt // A refused caller is stored too, so that it is not forgotten while it keeps sending.
	return wait
}

// translated is the NAT64 prefix, under which a site with only IPv6 sees its IPv4 visitors.
var translated = netip.MustParsePrefix("64:ff9b::/96")

// keyOf returns the hash of the account, or else of the IPv4 address or the /64.
func (l *localLimiter) keyOf(caller *Caller) (key uint64, ok bool) {
	if caller.Account != "" {
		return maphash.String(l.seed, "account "+caller.Account), true
	}
	addr, _ := netip.ParseAddr(strings.Trim(caller.IP, "[] "))
	if withPort, err := netip.ParseAddrPort(caller.IP); err == nil {
		addr = withPort.Addr()
	}
	if translated.Contains(addr) {
		addr = netip.AddrFrom4([4]byte(addr.AsSlice()[12:]))
	}
	addr = addr.Unmap()
	network, _ := addr.Prefix(min(addr.BitLen(), 64))
	return maphash.Comparable(l.seed, network), addr.IsValid()
}

// localRefusal returns the refusal of a [Fallback].
func localRefusal(wait time.Duration) Decision {
	seconds := (wait + time.Second - 1) / time.Second
	exact, _ := Delay{(wait + time.Millisecond - 1).Truncate(time.Millisecond)}.MarshalJSON() // cannot fail
	return Decision{
		Reason: "unreachable", Status: http.StatusTooManyRequests, Headers: map[string]string{"Retry-After": strconv.Itoa(int(seconds))},
		Body:     fmt.Appendf(nil, `{"code":"RATE_LIMITED","message":"Too many requests. Please try again later.","global":false,"retry_after":%s}`, exact),
		Degraded: true, Away: true,
	}
}
