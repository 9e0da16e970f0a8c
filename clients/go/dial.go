package weir

import (
	"context"
	"errors"
	"net"
	"sync/atomic"
	"syscall"
	"time"
)

// dialTimeout ends dials and handshakes, which net/http continues after their call has ended.
const dialTimeout = 10 * time.Second

// dialer tries the IP address that failed last after all others. A name can stand for several
// nodes, and one that hangs still accepts connections, so net.Dialer would choose it every time.
type dialer struct {
	net.Dialer
	failed atomic.Value // an IP address and port, as a string
}

func (d *dialer) avoid(conn net.Conn) {
	if address := conn.RemoteAddr(); address != nil {
		d.failed.Store(address.String())
	}
}

func (d *dialer) dial(ctx context.Context, network, address string) (net.Conn, error) {
	var skipped atomic.Bool
	var latest atomic.Value
	others := d.Dialer
	others.Control = func(_, address string, _ syscall.RawConn) error {
		if d.failed.Load() == address {
			skipped.Store(true)
			return errors.New("this address has failed lately")
		}
		latest.Store(address)
		return nil
	}
	conn, err := others.DialContext(ctx, network, address)
	if err != nil && latest.Load() != nil {
		d.failed.Store(latest.Load())
	}
	if err != nil && skipped.Load() {
		return d.DialContext(ctx, network, address)
	}
	return conn, err
}
