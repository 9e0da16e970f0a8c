package httpfront

import (
	"strings"

	"weir/httpfront/server"
	"weir/internal/clientip"
	"weir/policy"
)

// clientAddress returns the client's address as a proxy wrote it, or "" if there is none. The last
// entries of the header come from trusted proxies. The client can forge all entries before those.
func clientAddress(r *server.Request, from policy.ClientIP) string {
	return clientip.FromList(strings.Join(r.Headers(from.Header), ","), from.TrustedHops)
}
