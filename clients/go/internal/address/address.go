// Package address reads the addresses in forwarding headers, for the middleware and the interceptors.
package address

import (
	"net/netip"
	"strings"
)

// Forwarded returns the address that the outermost trusted proxy has appended to X-Forwarded-For, or "".
// It reads from the right, because the visitor may have written the rest.
func Forwarded(lines []string, trustedHops int) string {
	if trustedHops <= 0 {
		return ""
	}
	list, entry := strings.Join(lines, ","), ""
	for range trustedHops {
		comma := strings.LastIndexByte(list, ',')
		list, entry = list[:max(comma, 0)], list[comma+1:]
	}
	if ip := Parse(strings.TrimSpace(entry)); ip.IsValid() {
		return ip.String()
	}
	return ""
}

// Parse ignores quotes, brackets, a port, a zone and ::ffff:. It returns the zero Addr for any other text.
func Parse(text string) netip.Addr {
	text = strings.Trim(text, `"`)
	if inner, ok := strings.CutPrefix(text, "["); ok {
		text, _, _ = strings.Cut(inner, "]")
	} else if strings.Count(text, ":") == 1 {
		text, _, _ = strings.Cut(text, ":")
	}
	ip, _ := netip.ParseAddr(text)
	return ip.WithZone("").Unmap()
}
