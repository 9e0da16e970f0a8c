package weir

import (
	"log/slog"
	"net"
	"net/http"
	"net/netip"
	"strings"
	"sync"
)

// addressOf returns the IP address of a request's connection. It is empty for a Unix socket.
func addressOf(r *http.Request) string {
	if host, _, err := net.SplitHostPort(r.RemoteAddr); err == nil {
		return host
	}
	if _, err := netip.ParseAddr(r.RemoteAddr); err == nil {
		return r.RemoteAddr // Middleware for proxies sets an address without a port.
	}
	return ""
}

// ForwardedAddress returns the address that the outermost trusted proxy has appended to the values of X-Forwarded-For, or "".
// It reads from the right, because the visitor may have written the rest. The middleware calls it for [Options.TrustedHops].
func ForwardedAddress(values []string, trustedHops int) string {
	if trustedHops <= 0 {
		return ""
	}
	list, entry := strings.Join(values, ","), ""
	for range trustedHops {
		comma := strings.LastIndexByte(list, ',')
		list, entry = list[:max(comma, 0)], list[comma+1:]
	}
	if ip := parseAddress(strings.TrimSpace(entry)); ip.IsValid() {
		return ip.String()
	}
	return ""
}

// warnedOfAddress is the set of loggers that have received the warning of warnOfAddress. It is not a field of the middleware,
// because some frameworks call Limit for each request.
var warnedOfAddress sync.Map

// warnOfAddress explains the first refusal of a caller without an account or address.
func warnOfAddress(log *slog.Logger, remote string) {
	if _, warned := warnedOfAddress.LoadOrStore(log, true); !warned {
		log.Warn("requests without an account or a usable address get a 403; set the IP in Options.Caller", "remote", remote)
	}
}
