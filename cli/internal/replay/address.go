package replay

import (
	"net/netip"
	"strings"

	"weir/internal/clientip"
)

// chooseAddress decides between the logged address and X-Forwarded-For, as far as that does not depend on a policy.
func (r *record) chooseAddress(forwardedFor bool) {
	switch {
	case r.forwarded == "":
	case forwardedFor:
		r.endsWithPeer = strings.Contains(r.forwarded, ",") && clientip.Trim(lastOf(r.forwarded)) == r.address
		r.address = r.forwarded
		r.relayed = r.forwarded
		r.hasHeader = true
	default:
		r.proxied = isAddressList(r.forwarded) && !listHas(r.forwarded, r.address)
	}
	if r.peer == "" {
		return
	}
	switch {
	case r.address != r.peer && clientip.Trim(r.address) != clientip.Trim(r.peer):
		r.needsHop = true
		r.relayed = r.forwarded // Caddy's client_ip may be the first entry, which visitors can forge
	case r.forwarded == "":
		r.hasHeader = false // Traefik's ClientHost is only the peer
	case mayBeBalancer(r.peer): // the log does not show whom Caddy's forward_auth trusts
		r.relayed = r.forwarded
	}
}

func mayBeBalancer(peer string) bool {
	addr, _ := clientip.Parse(peer)
	return addr.IsPrivate() || addr.IsLoopback()
}

// client returns the address that a node with so many trusted hops finds.
//
// The node gets X-Forwarded-For with the peer of the last proxy. Only Envoy logs it so. Other servers log it as it
// arrived, which is one entry shorter. With one hop that would leave only the peer, so the last entry counts.
func (e *entry) client(hops int) string {
	list := e.address
	if e.usesRelayed(hops) {
		list = e.relayed
	} else if !strings.Contains(list, ",") && !strings.Contains(list, "=") {
		return list
	}
	if !e.hasPeer {
		hops = max(hops-1, 1)
	}
	return clientip.FromList(list, hops)
}

func (e *entry) usesRelayed(hops int) bool { return hops > 1 && e.relayed != "" }

func lastOf(list string) string { return strings.TrimSpace(list[strings.LastIndexByte(list, ',')+1:]) }

// isAddressList reports whether text is an IP address, or a list that ends with one. Clients can invent the others.
func isAddressList(text string) bool {
	text = lastOf(text)
	if strings.Contains(text, ":") || strings.HasPrefix(text, "[") {
		text = clientip.Trim(text)
	} else if !strings.Contains(text, ".") {
		return false
	}
	_, err := netip.ParseAddr(text)
	return err == nil
}

// isDotted reports whether text has only digits and dots. Such an address has no other spelling.
func isDotted(text string) bool {
	for i := range len(text) {
		if !isDigit(text[i]) && text[i] != '.' {
			return false
		}
	}
	return true
}

// hasPort reports whether the last address of a list has a port.
func hasPort(list string) bool { return clientip.Trim(lastOf(list)) != lastOf(list) }

func listHas(list, address string) bool {
	address = clientip.Trim(lastOf(address))
	for each := range strings.SplitSeq(list, ",") {
		if clientip.Trim(each) == address {
			return true
		}
	}
	return false
}

// withoutPort removes a port that is always there, even after an IPv6 address without brackets.
func withoutPort(address string) string {
	if colon := strings.LastIndexByte(address, ':'); colon >= 0 {
		return address[:colon]
	}
	return address
}

// isHost reports whether a field without a name looks like a domain name, with or without a port.
func isHost(text string) bool {
	name, _, _ := strings.Cut(text, ":")
	dot := strings.LastIndexByte(name, '.')
	isLetter := func(c rune) bool { return 'a' <= c|0x20 && c|0x20 <= 'z' }
	return dot > 0 && dot < len(name)-2 && isLetter(rune(name[dot+1])) &&
		!strings.ContainsFunc(name, func(c rune) bool { return !isLetter(c) && (c < '0' || c > '9') && c != '.' && c != '-' })
}
