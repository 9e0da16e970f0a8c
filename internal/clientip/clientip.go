// Package clientip finds a client's IP address in the headers that gateways write.
package clientip

import (
	"strconv"
	"strings"
)

// Trim returns an address without surrounding space, port and brackets. It does not validate the rest.
func Trim(text string) string {
	text = trimPort(strings.TrimSpace(text))
	if strings.HasPrefix(text, "[") && strings.HasSuffix(text, "]") {
		return text[1 : len(text)-1]
	}
	return text
}

// Canonical returns the same text for all spellings of an address, such as 192.0.2.1 for ::ffff:192.0.2.1. It only trims a text
// that is no address. The usual spellings need no allocation.
func Canonical(text string) string {
	addr, ok := Parse(text)
	text = Trim(text)
	if !ok {
		return text
	}
	canonical := addr.AppendTo(make([]byte, 0, 64))
	if end := text[max(0, len(text)-len(canonical)):]; end == string(canonical) {
		return end
	}
	return string(canonical)
}

// trimPort removes the port from an address, unless it could be the last group of an IPv6 address.
// RFC 7239 lets proxies replace a port by a name that begins with an underscore.
func trimPort(text string) string {
	colon := strings.LastIndexByte(text, ':')
	if colon < 0 {
		return text
	}
	host, port := text[:colon], text[colon+1:]
	eightGroups := strings.Count(host, ":") == 7 && !strings.Contains(text, "::")
	if !eightGroups && !strings.ContainsAny(host, ".]") {
		return text
	}
	if _, err := strconv.ParseUint(port, 10, 16); err != nil && !strings.HasPrefix(port, "_") {
		return text
	}
	return host
}
