package admin

import (
	"net/netip"

	"weir/httpfront/adminapi"
	"weir/internal/clientip"
)

// A network is blocked like a caller, under the hash from [weir/limiter/customers.Service.Subnet]. The history keeps the
// network's readable form.

// namesNetwork reports whether the request has a network in place of a caller's address.
func namesNetwork(ref *adminapi.CallerRef) bool {
	return ref.Caller != nil && ref.Caller.Account == "" && clientip.IsNetwork(ref.Caller.IP)
}

// networkHash parses a network and returns its hash. An error names the given field of the request.
func (a *Admin) networkHash(field, text string) (uint64, error) {
	network, err := clientip.ParseSubnet(text)
	if err != nil {
		return 0, badRequest(field, err.Error())
	}
	return a.Customers.Subnet(network.Addr()), nil
}

// subnetOf returns the network that a text names, or the network of the address that it names. The result is invalid for any
// other text.
func subnetOf(text string) netip.Prefix {
	if addr, ok := clientip.Parse(text); ok {
		return clientip.Subnet(addr)
	}
	network, _ := clientip.ParseSubnet(text)
	return network
}
