package weir

import (
	"net/http"
	"net/netip"
	"strings"
)

var (
	sharedAddresses = netip.MustParsePrefix("100.64.0.0/10")  // Some clouds give these to pods and load balancers.
	probeAddresses  = netip.MustParsePrefix("198.18.0.0/15")  // weir probe forges these.
	publicOfProbe   = netip.MustParsePrefix("192.88.99.0/24") // weir probe forges these, too.
)

// maxForwardedBytes bounds the CPU time that a visitor's forwarding headers can cost. Longer ones cause no warning.
const maxForwardedBytes = 512

// forwardedKey is the key under which weirgrpc passes a call's forwarding headers to Acquire, as an http.Header.
var forwardedKey = (*Caller)(nil)

// proxyWriter is the ResponseWriter of weir proxy, which logs its own warning about a proxy in front, with another remedy.
type proxyWriter interface{ WarnsOfProxies() }

// warnOfProxy explains the first request that seems to count by the address of a proxy.
func (c *Client) warnOfProxy(caller *Caller, h http.Header) {
	if caller.Account != "" || c.warnedOfProxy.Load() || !isProxy(caller.IP, h) {
		return
	}
	if !c.warnedOfProxy.Swap(true) {
		c.log.Warn("a forwarded request counts by a private address, so all visitors may share one count; "+
			"this matters only if a limit counts by address; "+
			"if a proxy is in front, let it append to X-Forwarded-For, "+
			"and set Options.TrustedHops, or else the IP in Options.Caller; see docs/addresses.md",
			"ip", caller.IP)
	}
}

// isProxy reports whether an address is private, and the headers show that it has forwarded another sender's request.
func isProxy(address string, h http.Header) bool {
	if size := forwardedBytes(h); size == 0 || size > maxForwardedBytes {
		return false
	}
	ip := parseAddress(address)
	if !isNearby(ip) {
		return false
	}
	senders := sendersIn(h)
	for _, text := range senders {
		if sender := parseAddress(text); sender == ip || probeAddresses.Contains(sender) || publicOfProbe.Contains(sender) {
			return false
		}
	}
	return len(senders) > 0
}

// forwardedBytes returns the length of all values of the forwarding headers.
func forwardedBytes(h http.Header) int {
	size := 0
	for _, name := range [...]string{"X-Forwarded-For", "X-Real-Ip", "Forwarded"} {
		for _, value := range h[name] {
			size += len(value)
		}
	}
	return size
}

func isNearby(ip netip.Addr) bool {
	return ip.IsPrivate() || ip.IsLoopback() || ip.IsLinkLocalUnicast() || sharedAddresses.Contains(ip)
}

// sendersIn returns the entries of the forwarding headers. Not all of them need be addresses.
func sendersIn(h http.Header) []string {
	entries := func(name string) []string {
		return strings.FieldsFunc(strings.Join(h[name], ","), func(r rune) bool { return strings.ContainsRune(",; \t", r) })
	}
	senders := append(entries("X-Forwarded-For"), entries("X-Real-Ip")...)
	for _, pair := range entries("Forwarded") {
		if sender, ok := strings.CutPrefix(strings.ToLower(pair), "for="); ok {
			senders = append(senders, sender)
		}
	}
	return senders
}

// parseAddress ignores quotes, brackets, a port, a zone and ::ffff:. It returns the zero Addr for any other text.
func parseAddress(text string) netip.Addr {
	text = strings.Trim(text, `"`)
	if inner, ok := strings.CutPrefix(text, "["); ok {
		text, _, _ = strings.Cut(inner, "]")
	} else if strings.Count(text, ":") == 1 {
		text, _, _ = strings.Cut(text, ":")
	}
	ip, _ := netip.ParseAddr(text)
	return ip.WithZone("").Unmap()
}
