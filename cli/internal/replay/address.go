package replay

import (
	"cmp"
	"net/netip"
	"strings"

	"weir/internal/clientip"
)

// headerForm says whether a format logs X-Forwarded-For with or without its last entry. The last proxy appends its peer to the
// header before a node gets it.
type headerForm uint8

const (
	eitherForm  headerForm = iota // With eitherForm, both proxies and applications write the format. weir assumes withoutPeer.
	withoutPeer                   // withoutPeer is the header as it arrives at the last proxy.
	withPeer                      // withPeer is the header as a node gets it.
)

// chooseAddress decides between the logged address and X-Forwarded-For, as far as that does not depend on a policy.
func (r *rawEntry) chooseAddress(f *Format) {
	r.setMissingHops(f.MissingHops)
	switch {
	case r.forwarded == "":
	case f.ForwardedFor:
		r.address = r.forwarded
		r.relayed = r.forwarded
		r.hasHeader = true
	default:
		r.proxied = isAddressList(r.forwarded) && !listHas(r.forwarded, r.address)
	}
	switch {
	case r.peer == "":
		r.isPeer = f.ForwardedFor && !r.hasHeader
	case r.address != r.peer && clientip.Trim(r.address) != clientip.Trim(r.peer):
		r.needsHop = true
		r.relayed = r.forwarded // Caddy's client_ip may be the first entry, which visitors can forge
	case r.relayed == "": // Caddy's log does not show whether its forward auth has passed a header on
		r.isPeer = true
		r.hasHeader = r.hasHeader && r.forwarded != "" // Traefik's ClientHost is only the peer
	}
	isNamedHeader := f.Address != "" && f.MissingHops != nil
	if r.form == withPeer && r.hasHeader || isNamedHeader {
		r.relayed = r.address
	}
}

func (r *rawEntry) setMissingHops(given *int) {
	switch {
	case given != nil:
		r.missingHops = int16(*given)
	case r.form != withPeer:
		r.missingHops = 1
		r.hopsAssumed = r.form == eitherForm
	}
}

// client returns the address that a node with that number of trusted hops would find, or "". If that address is among the entries
// that the log lacks, client returns the logged address, or the last entry of the logged header.
func (e *entry) client(hops int) string {
	logged := hops - int(e.missingHops)
	switch {
	case e.isPeer && hops > 1 && logged > 0:
		return ""
	case e.usesRelayed(hops):
		return clientip.FromList(e.relayed, max(logged, 1))
	case strings.Contains(e.address, ","), strings.Contains(e.address, "="):
		return clientip.FromList(e.address, max(logged, 1))
	}
	return e.address
}

// hasTwoReadings reports whether the client would be another one if the logged header lacked no entry.
func (e *entry) hasTwoReadings(hops int) bool {
	if !e.hopsAssumed || hops == 1 {
		return false
	}
	other := clientip.FromList(cmp.Or(e.relayed, e.address), hops)
	return other != "" && other != e.client(hops)
}

func (e *entry) usesRelayed(hops int) bool { return hops > 1 && e.relayed != "" }

func lastOf(list string) string { return strings.TrimSpace(list[strings.LastIndexByte(list, ',')+1:]) }

// isAddressList reports whether text is an IP address, or a list that ends with one. The earlier entries do not matter, because
// clients can invent them.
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

// withoutPort removes the port from an address that always has one. An IPv6 address need not be in brackets.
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
