package policy

import (
	"net/netip"
	"slices"

	"weir/internal/clientip"
)

// ForwardAuth lists the proxies and headers that a node trusts to identify a caller.
type ForwardAuth struct {
	From            []netip.Prefix    // From has the networks of the trusted proxies.
	IdentityHeaders []string          // IdentityHeaders has the trusted headers, in lower case.
	Params          map[string]string // Params maps a parameter to the trusted header that has its value, in lower case.
}

// These are the headers in which proxies identify callers.
const (
	HeaderAccount     = "x-weir-account"
	HeaderCredential  = "x-weir-credential"
	HeaderApplication = "x-weir-application"
	HeaderBot         = "x-weir-bot"
	HeaderFlags       = "x-weir-flags"
	HeaderLocale      = "x-weir-locale"
)

// Trusts reports whether a proxy with that address may identify callers.
func (f *ForwardAuth) Trusts(proxy netip.Addr) bool {
	return contains(f.From, clientip.Unmap(proxy))
}

func contains(networks []netip.Prefix, addr netip.Addr) bool {
	return len(networks) > 0 && slices.ContainsFunc(networks, func(network netip.Prefix) bool { return network.Contains(addr) })
}
