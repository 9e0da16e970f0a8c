package clientip

import (
	"errors"
	"net/netip"
	"strings"
)

// Parse returns the same address for all its spellings. It ignores ports, brackets, zones,
// surrounding space and letter case, and returns an IPv4 address within IPv6 as IPv4, see [Unmap].
func Parse(text string) (addr netip.Addr, ok bool) {
	if text = Trim(text); text == "" {
		return netip.Addr{}, false // ParseAddr would allocate an error.
	}
	text, _, _ = strings.Cut(text, "%")
	parsed, err := netip.ParseAddr(text)
	return Unmap(parsed), err == nil
}

// translated is the prefix under which a site with only IPv6 sees its IPv4 visitors (RFC 6052). Counted as one /64, they would
// all share a count.
var translated = netip.MustParsePrefix("64:ff9b::/96")

// Unmap returns the IPv4 address that an address in ::ffff:0:0/96 or 64:ff9b::/96 stands for. It returns any other address
// unchanged.
func Unmap(addr netip.Addr) netip.Addr {
	if !translated.Contains(addr) {
		return addr.Unmap()
	}
	bytes := addr.As16()
	return netip.AddrFrom4([4]byte(bytes[12:]))
}

// UnmapNetwork is [Unmap] for a network.
func UnmapNetwork(network netip.Prefix) netip.Prefix {
	if network.Bits() < translated.Bits() || !translated.Overlaps(network) {
		return network
	}
	return netip.PrefixFrom(Unmap(network.Addr()), network.Bits()-translated.Bits())
}

// Subnet returns the network that the key part subnet counts: the /24 of an IPv4 address, or the /48 of an IPv6 address.
func Subnet(addr netip.Addr) netip.Prefix {
	bits := 48
	if addr.Is4() {
		bits = 24
	}
	prefix, _ := addr.Prefix(bits) // These lengths are always valid.
	return prefix
}

var errSubnet = errors.New("give one address, a /24 of IPv4 such as 203.0.113.0/24, or a /48 of IPv6 such as 2001:db8:1::/48")

// IsNetwork reports whether a text is meant as a network rather than an address.
func IsNetwork(text string) bool { return strings.Contains(text, "/") }

// ParseSubnet parses a network of the size that [Subnet] returns. Any of the network's addresses may stand before the slash.
func ParseSubnet(text string) (netip.Prefix, error) {
	prefix, err := netip.ParsePrefix(strings.TrimSpace(text))
	if err != nil || prefix.Masked() != Subnet(Unmap(prefix.Addr())) {
		return netip.Prefix{}, errSubnet
	}
	return prefix.Masked(), nil
}
