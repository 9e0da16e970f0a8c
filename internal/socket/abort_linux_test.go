package socket

import (
	"crypto/tls"
	"errors"
	"net"
	"syscall"
	"testing"
)

func TestAbortResetsTheConnection(t *testing.T) {
	for name, wrap := range map[string]func(net.Conn) net.Conn{
		"plain": func(nc net.Conn) net.Conn { return nc },
		"TLS":   func(nc net.Conn) net.Conn { return tls.Client(nc, new(tls.Config)) },
	} {
		near, far := pair(t)
		Abort(wrap(near))
		if _, err := far.Read(make([]byte, 1)); !errors.Is(err, syscall.ECONNRESET) {
			t.Errorf("%s: the peer reads %v, want a reset", name, err)
		}
	}
}
