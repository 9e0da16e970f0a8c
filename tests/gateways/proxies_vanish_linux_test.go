package gateways

import (
	"fmt"
	"net"
	"net/netip"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"weir/tests/kit/effort"
	"weir/tests/kit/nodetest"
)

// dropConnections makes Linux drop the packets that would open a connection to the address. It fills a listener's backlog.
func dropConnections(t *testing.T, address string) {
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	socket, err := syscall.Socket(syscall.AF_INET, syscall.SOCK_STREAM|syscall.SOCK_CLOEXEC, 0)
	check(err)
	t.Cleanup(func() { syscall.Close(socket) })
	at := netip.MustParseAddrPort(address)
	check(syscall.Bind(socket, &syscall.SockaddrInet4{Addr: at.Addr().As4(), Port: int(at.Port())}))
	check(syscall.Listen(socket, 0))
	filler, err := net.Dial("tcp", address)
	check(err)
	t.Cleanup(func() { filler.Close() })
}

func TestProxiesFailClosedWhenAllNodesVanish(t *testing.T) {
	effort.Gate(t)
	t.Parallel()
	for name, kind := range proxyKinds() {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			p := &proxied{t: t, net: nodetest.NewLoopback(t)}
			dropConnections(t, p.net.At(1, 8080))
			p.start(kind, []string{p.host(1)}, kind.brisk)
			same(t, "fails", fmt.Sprint(p.fails()), "true")
		})
	}
}

// Envoy's timeout of a try begins only with its connection, which a node that has vanished never accepts.
// A test with real timeouts would depend on the speed of the machine, so this one reads the file.
func TestExtAuthzHasTimeForAnotherNodeAfterConnectTimeout(t *testing.T) {
	file := nodetest.ReadFile(t, docs+"proxies/envoy-ext-authz.yaml")
	timeouts := regexp.MustCompile(`(weir, timeout|max_interval|connect_timeout): \w+`).FindAllString(file, -1)
	same(t, "of the call, a try and a connection", strings.Join(timeouts, "; "), "weir, timeout: 5s; max_interval: 3s; connect_timeout: 3s")
}
