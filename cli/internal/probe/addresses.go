package probe

import (
	"fmt"
	"slices"
	"strings"
)

// forgedAddress returns an address in the range for benchmarks, so that it spends no visitor's limit. Consecutive serials get
// different /24 networks.
func forgedAddress(serial int) string {
	return fmt.Sprintf("198.%d.%d.%d", 18+serial/256%2, serial%256, 1+serial/512%254)
}

// publicAddress returns an address for libraries that skip any address which is not public, as python-ipware does. They take this
// range for public, but it has no visitors either: it was that of 6to4's relays (RFC 7526).
func publicAddress(serial int) string { return fmt.Sprint("192.88.99.", 1+serial%254) }

// maxEntries is the longest list of addresses that the probe forges.
const maxEntries = 8

// variant is another value of a forged header, which is tried if the earlier ones are refused.
type variant struct {
	name  string
	value func(serial int) string
}

// addresses returns the disguises that forge a header with the client's address.
func addresses(r request) family {
	f := family{remedy: "Count only the address that your own proxy appends. If you do, probe through that proxy"}
	add := func(header string, value func(serial int) string, variants ...variant) {
		first := &forge(r, value, header)[0]
		last := first
		for _, v := range variants {
			last.otherwise = &forge(r, v.value, header)[0]
			last = last.otherwise
			last.name += " with " + v.name
		}
		f.disguises = append(f.disguises, *first)
	}
	// A server that trusts more proxies than there are is fooled only by several entries, and some only by an exact number.
	addList := func(header, prefix string, given []string) {
		list := func(address func(serial int) string, entries int) func(serial int) string {
			return func(serial int) string {
				return strings.Join(append(slices.Repeat([]string{prefix + address(serial)}, entries), given...), ", ")
			}
		}
		variants := []variant{{"a public address", list(publicAddress, 1)}, {"several entries", list(publicAddress, maxEntries)}}
		for entries := 2; entries < maxEntries; entries++ {
			variants = append(variants, variant{fmt.Sprint(entries, " entries"), list(publicAddress, entries)})
		}
		add(header, list(forgedAddress, 1), variants...)
	}
	// Addresses that the user gives stand for those of a proxy, so they stay at the end.
	addList("X-Forwarded-For", "", r.header.Values("X-Forwarded-For"))
	addList("Forwarded", "for=", r.header.Values("Forwarded"))
	for _, header := range []string{
		"X-Real-IP", "X-Client-IP", "Client-IP", "True-Client-IP", "CF-Connecting-IP", "Fastly-Client-IP", "Fly-Client-IP",
		"X-Cluster-Client-IP", "X-Envoy-External-Address", "X-Original-Forwarded-For", "X-Forwarded", "Forwarded-For",
	} {
		add(header, forgedAddress, variant{"a public address", publicAddress})
	}
	return f
}
