package admin

import (
	"net/netip"

	"weir/httpfront/adminapi"
	"weir/internal/clientip"
)

// The block of a network is that of a caller with the hash [weir/limiter/customers.Service.Subnet]. The history has its name.

// namesNetwork reports whether the request has a network in place of a caller's address.
func namesNetwork(ref *adminapi.CallerRef) bool {
	return ref.Caller != nil && ref.Caller.Account == "" && clientip.IsNetwork(ref.Caller.IP)
}

// networkHash returns the hash of the network in a field of a request.
func (a *Admin) networkHash(field, text string) (uint64, error) {
	network, err := clientip.ParseSubnet(text)
	if err != nil {
		return 0, badRequest(field, err.Error())
	}
	return a.Customers.Subnet(network.Addr()), nil
}

// subnetOf returns the network that a text names, or that of its address. The result is invalid for other texts.
func subnetOf(text string) netip.Prefix {
	if addr, ok := clientip.Parse(text); ok {
		return clientip.Subnet(addr)
	}
	network, _ := clientip.ParseSubnet(text)
	return network
}
