package socket

import "net"

// Abort closes a connection, with or without TLS, and discards the bytes that its peer has not acknowledged. After an ordinary
// close, the kernel would go on sending them for minutes.
func Abort(nc net.Conn) {
	if secured, ok := nc.(interface{ NetConn() net.Conn }); ok {
		nc = secured.NetConn()
	}
	if tcp, ok := nc.(interface{ SetLinger(seconds int) error }); ok {
		_ = tcp.SetLinger(0) // it fails only after Close
	}
	_ = nc.Close()
}
