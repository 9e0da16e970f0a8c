package fair

import "net"

// Listen returns a listener whose connections are in the set until they are closed.
func (c *Conns) Listen(l net.Listener) net.Listener { return listener{l, c} }

type listener struct {
	net.Listener
	set *Conns
}

func (l listener) Accept() (net.Conn, error) {
	conn, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	l.set.Add(conn)
	return member{conn, l.set}, nil
}

// member is a connection in a set.
type member struct {
	net.Conn
	set *Conns
}

func (m member) Close() error {
	m.set.Remove(m.Conn)
	return m.Conn.Close()
}
