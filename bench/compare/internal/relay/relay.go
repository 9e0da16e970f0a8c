// Package relay delays TCP connections on loopback, as the network between two hosts does. It needs neither root
// nor netem. It loses nothing, and limits no bandwidth.
package relay

import (
	"context"
	"net"
	"slices"
	"sync"
	"time"
)

// Network delays all its connections by the same time.
type Network struct {
	oneWay   time.Duration
	underWay chan segment // in the order of arrival

	ctx     context.Context // ends with Close
	cancel  context.CancelFunc
	running sync.WaitGroup
}

// segment is the result of one read.
type segment struct {
	to      *net.TCPConn
	data    []byte // nil at the end of the stream
	arrives time.Time
	ended   func() // called after the end has arrived
}

// maxUnderWay is the number of segments from which on senders wait.
const maxUnderWay = 1 << 12

// New returns a network with that round trip.
func New(roundTrip time.Duration) *Network {
	n := &Network{oneWay: roundTrip / 2, underWay: make(chan segment, maxUnderWay)}
	n.ctx, n.cancel = context.WithCancel(context.Background())
	n.running.Go(n.deliver)
	return n
}

// Close ends all listeners and connections.
func (n *Network) Close() {
	n.cancel()
	n.running.Wait()
}

// Forward listens at an address, and relays its connections to a server. It returns the address with its port.
func (n *Network) Forward(address, server string) (string, error) {
	listener, err := net.Listen("tcp", address)
	if err != nil {
		return "", err
	}
	context.AfterFunc(n.ctx, func() { listener.Close() })
	n.running.Go(func() {
		for {
			client, err := listener.Accept()
			if err != nil {
				return
			}
			n.running.Go(func() { n.connect(client.(*net.TCPConn), server) })
		}
	})
	return listener.Addr().String(), nil
}

// connect relays a connection until both directions have ended.
func (n *Network) connect(client *net.TCPConn, address string) {
	defer client.Close()
	time.Sleep(2 * n.oneWay) // the handshake of TCP; pause would block a thread for each of a burst of connections
	conn, err := new(net.Dialer).DialContext(n.ctx, "tcp", address)
	if err != nil {
		return
	}
	server := conn.(*net.TCPConn)
	defer server.Close()
	ended := make(chan struct{}, 2)
	end := func() { ended <- struct{}{} }
	n.running.Go(func() { n.carry(client, server, end) })
	n.running.Go(func() { n.carry(server, client, end) })
	for range cap(ended) {
		select {
		case <-ended:
		case <-n.ctx.Done():
		}
	}
}

// carry sends one direction of a connection on its way.
func (n *Network) carry(from, to *net.TCPConn, ended func()) {
	buffer := make([]byte, 32<<10)
	for {
		length, err := from.Read(buffer)
		s := segment{to: to, arrives: time.Now().Add(n.oneWay), ended: ended}
		if err == nil {
			s.data = slices.Clone(buffer[:length])
		}
		select {
		case n.underWay <- s:
		case <-n.ctx.Done():
			return
		}
		if err != nil {
			return
		}
	}
}

// deliver writes each segment when it arrives. A peer that stops reading therefore stalls the whole network.
func (n *Network) deliver() {
	for {
		select {
		case <-n.ctx.Done():
			return
		case s := <-n.underWay:
			pause(time.Until(s.arrives))
			if s.data != nil {
				_, _ = s.to.Write(s.data) // if it fails, the other direction reads the error
				continue
			}
			_ = s.to.CloseWrite()
			s.ended()
		}
	}
}
