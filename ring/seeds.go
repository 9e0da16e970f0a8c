package ring

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"strconv"
	"strings"
	"time"

	"weir/internal/hosts"
)

// dnsPrefix may precede a seed, and changes nothing.
const dnsPrefix = "dns+"

const (
	// lookupWait is how long a node waits for look-ups before it tries the addresses that it has.
	lookupWait = 2 * time.Second
	// lookupTimeout is the time that a look-up gets, until one has timed out.
	lookupTimeout = 30 * time.Second
	// keepAddresses is how long a seed keeps its addresses while look-ups fail, as in RFC 8767.
	keepAddresses = 24 * time.Hour

	// resolverTimeout is the least time after which a resolver gives up on a search domain. It then also answers "not found", so
	// only a faster answer shows that a name is gone.
	resolverTimeout = time.Second
)

// CheckSeeds returns an error if a seed is neither host:port nor dns+name:port.
func CheckSeeds(seeds []string) error {
	for _, seed := range seeds {
		host, port, err := net.SplitHostPort(strings.TrimPrefix(seed, dnsPrefix))
		if err != nil || host == "" || strings.ContainsAny(host, " \t\n") {
			return fmt.Errorf("%q is neither host:port nor dns+name:port", seed)
		}
		if n, err := strconv.ParseUint(port, 10, 16); err != nil || n == 0 {
			return fmt.Errorf("%q: the port must be a number from 1 to 65535", seed)
		}
	}
	return nil
}

// seed is an entry of Config.Seeds, with the result of its look-ups.
type seed struct {
	host, port string
	// lookup resolves host in the background, so that slow DNS does not hold up the joins at known addresses.
	lookup attempt
	// found has the addresses that a run of lookup has found. That run owns found and took until it ends.
	found []string
	// took is how long that run needed. Only a quick "not found" shows that the name is gone. A slow one may be a resolver's
	// timeout, which must not drop the seed's addresses.
	took time.Duration
	// ips has the addresses of the last successful look-up, or host itself if that is an IP. It is empty before the first
	// success, once the name is gone, and after look-ups have failed for keepAddresses.
	ips []string
	// at is the time of the last successful look-up, or zero. It bounds how long ips is kept while DNS fails.
	at time.Time
}

func newSeeds(list []string) []*seed {
	var seeds []*seed
	for _, text := range list {
		s := &seed{lookup: attempt{timeout: lookupTimeout, most: hosts.LookupTimeout, err: errLateLookup}}
		s.host, s.port, _ = net.SplitHostPort(strings.TrimPrefix(text, dnsPrefix)) // CheckSeeds has accepted the text.
		seeds = append(seeds, s)
	}
	return seeds
}

// resolveSeeds starts a look-up for each seed that has none under way. It waits only for seeds without addresses, and only for
// lookupWait. A later call collects the other results, so DNS never holds up the joins at known addresses.
func (r *Ring) resolveSeeds(ctx context.Context) {
	var awaited []*seed
	for _, s := range r.seeds {
		if net.ParseIP(s.host) != nil {
			s.ips = []string{s.host}
			continue
		}
		if s.lookup.poll() {
			r.noteLookup(s)
		}
		if s.lookup.running() {
			continue
		}
		hasAddresses := len(s.ips) > 0
		s.lookup.begin(&r.attempts, func(timeout time.Duration) (err error) {
			began := time.Now()
			s.found, err = r.config.lookup(r.leaving, s.host, timeout)
			s.took = time.Since(began)
			if isNotFound(err) && hasAddresses && r.config.LookupHost == nil {
				s.found, err = lookUpStrictly(r.leaving, s.host, timeout)
			}
			return err
		})
		if !hasAddresses {
			awaited = append(awaited, s)
		}
	}
	ctx, cancel := context.WithTimeout(ctx, lookupWait)
	defer cancel()
	for _, s := range awaited {
		if s.lookup.await(ctx.Done()) {
			r.noteLookup(s)
		}
	}
}

// noteLookup takes the result of a look-up. The seed keeps its addresses while DNS fails, but not if the name is gone.
func (r *Ring) noteLookup(s *seed) {
	err := s.lookup.err
	if err == nil {
		s.ips = s.found
		s.at = time.Now()
		return
	}
	if r.leaving.Err() != nil {
		return // This node has ended the look-up itself.
	}
	gone := isNotFound(err) && s.took < resolverTimeout
	if gone || time.Since(s.at) >= keepAddresses {
		s.ips = nil
	}
	r.config.Log.Warn("the name of a seed does not resolve; check --join and DNS", "seed", s.host, "error", err, "known_addresses", len(s.ips))
}

// addresses returns the addresses of the seed, as ip:port. self is this node's address. If the seed has addresses in the IP
// version of self, its other addresses are spare: they may belong to the same nodes, which need not listen there.
func (s *seed) addresses(self string) (needed, spare []string) {
	for _, ip := range s.ips {
		address := net.JoinHostPort(ip, s.port)
		if ipOf(address).Is4() == ipOf(self).Is4() {
			needed = append(needed, address)
		} else {
			spare = append(spare, address)
		}
	}
	if len(needed) == 0 {
		return spare, nil
	}
	return needed, spare
}

// unresolved returns the error of a seed without addresses. The log has the cause.
func (s *seed) unresolved() *JoinError {
	err := errUnresolved
	if errors.Is(s.lookup.err, errLateLookup) {
		err = errLateLookup
	}
	return &JoinError{Address: net.JoinHostPort(s.host, s.port), Err: err}
}

// ipOf returns the IP of ip:port.
func ipOf(address string) netip.Addr {
	parsed, _ := netip.ParseAddrPort(address)
	return parsed.Addr().Unmap()
}

// lookup returns the addresses of a host, at least one.
func (c *Config) lookup(ctx context.Context, host string, timeout time.Duration) ([]string, error) {
	if net.ParseIP(host) != nil {
		return []string{host}, nil
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	lookupHost := c.LookupHost
	if lookupHost == nil {
		lookupHost = net.DefaultResolver.LookupHost
	}
	ips, err := lookupHost(ctx, host)
	if err == nil && len(ips) == 0 {
		err = &net.DNSError{Err: "the name has no address", Name: host, IsNotFound: true}
	}
	return ips, err
}

// lookUpStrictly repeats a look-up that has ended with "not found". The system's resolver also gives that answer if the right
// search domain has failed, whereas the strict one reports the failure. The strict look-up is not the default, because it fails
// if any search domain does. It asks for one IP version at a time, because an empty answer for one version would hide a failure
// of the other.
func lookUpStrictly(ctx context.Context, host string, timeout time.Duration) ([]string, error) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	strict := &net.Resolver{PreferGo: true, StrictErrors: true, Dial: net.DefaultResolver.Dial}
	found, err := strict.LookupIP(ctx, "ip4", host)
	if isNotFound(err) {
		found, err = strict.LookupIP(ctx, "ip6", host)
	}
	var ips []string
	for _, ip := range found {
		ips = append(ips, ip.String())
	}
	return ips, err
}

func isNotFound(err error) bool {
	failure, ok := errors.AsType[*net.DNSError](err)
	return ok && failure.IsNotFound
}
