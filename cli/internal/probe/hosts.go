package probe

import (
	"cmp"
	"fmt"
	"net"
	"net/netip"
	"net/url"
	"strings"
)

// hosts returns disguises that spell the header Host differently, which a server may take for another site. The requests still go
// to the URL's address and port.
func hosts(r request) family {
	f := family{remedy: "Count the host in lower case, without its port and final dot; or reject that spelling", reroutes: true}
	sent := url.URL{Host: cmp.Or(r.header.Get("Host"), r.url.Host)}
	name := sent.Hostname()
	withNewPort := func(serial int) request {
		return r.withHeader("Host", net.JoinHostPort(name, fmt.Sprint(1024+serial%60000)))
	}
	f.disguises = []disguise{{name: "a new port in Host", apply: withNewPort}}
	if _, err := netip.ParseAddr(name); err == nil {
		return f
	}
	add := func(what, spelling string) {
		f.disguises = append(f.disguises, fixed(what+" in Host", r.withHeader("Host", spelling+strings.TrimPrefix(sent.Host, name))))
	}
	add("another letter case", otherCase(name))
	if bare, hasDot := strings.CutSuffix(name, "."); hasDot {
		add("no final dot", bare)
	} else {
		add("a final dot", name+".")
	}
	return f
}

// forwardedHosts returns a disguise that forges X-Forwarded-Host. Its names cannot exist (RFC 6761), because an application may
// put them into links.
func forwardedHosts(r request) family {
	forgedHost := func(serial int) string { return forgedName(serial) + ".invalid" }
	return family{disguises: forge(r, forgedHost, "X-Forwarded-Host"), remedy: "Let your proxy overwrite that header on every request"}
}
