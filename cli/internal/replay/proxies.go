package replay

import (
	"fmt"
	"slices"

	"weir/internal/english"
)

const (
	// maxProxies is the most private addresses that look like proxies. More are probably the clients of an internal service.
	maxProxies  = 8
	minEvidence = 20 // minEvidence is the least number of requests that counts as a sign.
)

// proxySigns collects signs that the log's addresses are those of load balancers.
type proxySigns struct {
	proxied  int64 // proxied counts the requests with an unused X-Forwarded-For.
	needsHop int64 // needsHop counts the requests that forward auth would count for a balancer.
	address  majority
	account  majority
	private  []string // private has all addresses, unless varied is true.
	varied   bool     // varied is true if there are accounts, public addresses or many private ones.
}

func (s *proxySigns) add(e *plannedEntry, hops int) {
	if e.proxied && !e.usesRelayed(hops) {
		s.proxied++
	}
	if e.needsHop && hops == 1 {
		s.needsHop++
	}
	if e.account != "" {
		s.account.add(e.account)
	}
	if e.ip == "" {
		return
	}
	s.address.add(e.ip)
	if !s.varied && !slices.Contains(s.private, e.ip) {
		s.private = append(s.private, e.ip)
		s.varied = len(s.private) > maxProxies || !e.addr().IsPrivate()
	}
	s.varied = s.varied || e.account != ""
}

// warning returns a warning if the addresses look like those of proxies, and otherwise "".
func (s *proxySigns) warning(requests int64) string {
	const remedies = "see --forwarded-for, --address-field and client_ip.trusted_hops"
	switch n := s.address.count; {
	case s.proxied > 0 && s.proxied*20 >= requests: // a few clients send the header themselves
		return fmt.Sprintf("%s of the requests have another client address in X-Forwarded-For; if a proxy of yours sets it, pass --forwarded-for", english.Percent(s.proxied, requests))
	case s.needsHop > 0 && s.needsHop*20 >= requests:
		return fmt.Sprintf("%s of the requests come through a balancer, and forward auth would count them for its address; "+
			"if Caddy or Traefik ask weir, raise client_ip.trusted_hops", english.Percent(s.needsHop, requests))
	case s.account.count >= minEvidence && s.account.count*10 >= requests*9 && isHost(s.account.name):
		return fmt.Sprintf("%s of the requests have the account %s; if that is a host, pass --ignore-accounts",
			english.Percent(s.account.count, requests), s.account.name)
	case n >= minEvidence && n*10 >= requests*9:
		return fmt.Sprintf("%s of the requests come from %s, which is probably a proxy; %s", english.Percent(n, requests), printable(s.address.name), remedies)
	case requests >= minEvidence && len(s.private) > 1 && !s.varied:
		return fmt.Sprintf("all requests come from %d private addresses, which are probably proxies; %s", len(s.private), remedies)
	}
	return ""
}
