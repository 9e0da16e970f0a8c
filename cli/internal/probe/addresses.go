package probe

import (
	"fmt"
	"slices"
	"strings"
)

// forgedAddress is in the range for benchmarks, so it spends no visitor's limit. The next serial has another /24.
func forgedAddress(serial int) string {
	return fmt.Sprintf("198.%d.%d.%d", 18+serial/256%2, serial%256, 1+serial/512%254)
}

// publicAddress is for libraries that skip an address which is not public, as python-ipware does. They take this range for
// public, but it has no visitors either: it was that of 6to4's relays (RFC 7526).
func publicAddress(serial int) string { return fmt.Sprint("192.88.99.", 1+serial%254) }

// severalAddresses is also for a server that trusts more proxies than there are. The entry of forgedAddress tells
// weir's clients that no proxy has sent the list, so that they do not warn of one.
func severalAddresses(serial int) []string {
	list := slices.Repeat([]string{publicAddress(serial)}, 8)
	list[1] = forgedAddress(serial)
	return list
}

func addresses(r request) family {
	f := family{remedy: "Count only the address that your own proxy appends. If you do, probe through that proxy"}
	add := func(header string, value func(serial int) string, variant string, otherValue func(serial int) string) {
		d := forge(r, value, header)[0]
		d.otherwise = &forge(r, otherValue, header)[0]
		d.otherwise.name += " with " + variant
		f.disguises = append(f.disguises, d)
	}
	addList := func(header, prefix string, given []string) {
		join := func(entries ...string) string {
			return strings.Join(append([]string{prefix + strings.Join(entries, ", "+prefix)}, given...), ", ")
		}
		one := func(serial int) string { return join(forgedAddress(serial)) }
		add(header, one, "several entries", func(serial int) string { return join(severalAddresses(serial)...) })
	}
	// Addresses that the user gives stand for those of a proxy, so they stay at the end.
	addList("X-Forwarded-For", "", r.header.Values("X-Forwarded-For"))
	addList("Forwarded", "for=", r.header.Values("Forwarded"))
	addList("X-Real-IP", "", nil)
	for _, header := range []string{
		"X-Client-IP", "Client-IP", "True-Client-IP", "CF-Connecting-IP", "Fastly-Client-IP", "Fly-Client-IP", "X-Cluster-Client-IP",
		"X-Envoy-External-Address", "X-Original-Forwarded-For", "X-Forwarded", "Forwarded-For",
	} {
		add(header, forgedAddress, "a public address", publicAddress)
	}
	return f
}
