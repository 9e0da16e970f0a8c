// Package forwarded reads the values that gateways put into headers. Forward auth and weir proxy both use it, so that a
// request has the same count and plan in either.
package forwarded

import "strings"

// IsHostHeader reports whether a header names the site that a visitor has asked for.
func IsHostHeader(name string) bool {
	return strings.EqualFold(name, "Host") || strings.EqualFold(name, "X-Forwarded-Host")
}

// Host returns the host name in a Host or X-Forwarded-Host header, in lower case and without port and final dot. Servers ignore
// those differences when they choose a site, so a visitor could otherwise get a fresh limit with each spelling.
//
// Some proxies append to X-Forwarded-Host. If the list has different names, the visitor may have written one, and ok is false.
func Host(header string) (host string, ok bool) {
	for entry := range strings.SplitSeq(header, ",") {
		name := hostName(strings.TrimSpace(entry))
		if host != "" && name != host {
			return "", false
		}
		host = name
	}
	return host, true
}

// hostName returns the normalized host of an authority. It does not validate the port, because nginx accepts any text after the
// colon.
func hostName(authority string) string {
	name, _, _ := strings.Cut(authority, ":")
	if end := strings.IndexByte(authority, ']'); end > 0 && authority[0] == '[' { // an IPv6 address
		name = authority[:end+1]
	}
	return strings.ToLower(strings.TrimRight(name, "."))
}
