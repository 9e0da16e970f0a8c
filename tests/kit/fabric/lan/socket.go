package lan

import (
	"bytes"
	"context"
	"net"
	"strconv"
	"time"
)

// Socket sends and receives the packets and connections of one address. After Shutdown or a crash of its host it sends
// and receives nothing. Its methods are those of memberlist.Transport, except PacketCh.
type Socket struct {
	network *Network
	address string
	receive func(from net.Addr, payload []byte)
	backlog *backlog
}

// Open returns a socket at the address, whose host is an IP. It replaces an earlier socket or listener.
// The network calls receive for each packet that arrives. That function must not block.
func (n *Network) Open(address string, receive func(from net.Addr, payload []byte)) *Socket {
	s := &Socket{network: n, address: address, receive: receive, backlog: n.listen(address)}
	n.mu.Lock()
	defer n.mu.Unlock()
	n.sockets[address] = s
	return s
}

// FinalAdvertiseAddr implements memberlist.Transport.
func (s *Socket) FinalAdvertiseAddr(string, int) (net.IP, int, error) {
	host, text, err := net.SplitHostPort(s.address)
	if err != nil {
		return nil, 0, err
	}
	port, err := strconv.Atoi(text)
	return net.ParseIP(host), port, err
}

// WriteTo implements memberlist.Transport. A packet is lost if the hosts are cut off when it is sent
// or when it would arrive.
func (s *Socket) WriteTo(b []byte, to string) (time.Time, error) {
	now := time.Now()
	if over(s.backlog.gone) {
		return now, net.ErrClosed
	}
	from, host := hostOf(s.address), hostOf(to)
	s.network.sent(from, host, len(b))
	if ok, _ := s.network.passable(from, host); !ok {
		return now, nil
	}
	payload := bytes.Clone(b)
	if d := s.network.travel(from, host, len(b)); d > 0 {
		time.AfterFunc(d, func() { s.network.deliver(payload, s.address, to) })
	} else {
		s.network.deliver(payload, s.address, to)
	}
	return now, nil
}

// deliver passes a packet to the socket at its destination, if there is one.
func (n *Network) deliver(payload []byte, from, to string) {
	if ok, _ := n.reaches(hostOf(from), to); !ok {
		return
	}
	n.mu.Lock()
	target := n.sockets[to]
	n.mu.Unlock()
	if target == nil || over(target.backlog.gone) {
		return
	}
	target.receive(addr(from), payload)
}

// DialTimeout implements memberlist.Transport.
func (s *Socket) DialTimeout(to string, timeout time.Duration) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	return s.network.dial(ctx, s.backlog.gone, hostOf(s.address), to)
}

// StreamCh implements memberlist.Transport.
func (s *Socket) StreamCh() <-chan net.Conn { return s.backlog.conns }

// Shutdown implements memberlist.Transport.
func (s *Socket) Shutdown() error {
	s.network.unlisten(s.address, s.backlog)
	return nil
}
