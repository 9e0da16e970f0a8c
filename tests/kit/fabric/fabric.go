// Package fabric is the network in memory of package lan, with transports for gossip.
//
// The two packages are apart because this one imports memberlist, which the tests of the Go client must not do.
package fabric

import (
	"net"
	"time"

	"github.com/hashicorp/memberlist"

	"weir/tests/kit/fabric/lan"
)

// Anyone stands for all hosts in [lan.Network.Block].
const Anyone = lan.Anyone

// ErrRefused says that there is no listener at the address.
var ErrRefused = lan.ErrRefused

// Port limits the traffic of a host.
type Port = lan.Port

// Network is one network. Set its fields before you use it.
type Network struct{ *lan.Network }

// New returns a network without delays.
func New() *Network { return &Network{lan.New()} }

// Transport is a memberlist.Transport for one node. After Shutdown or a crash of its host it sends
// and receives nothing.
type Transport struct {
	*lan.Socket
	packets chan *memberlist.Packet
}

// packetQueue is the number of packets that may wait for a node. More are lost, as from a full
// socket buffer.
const packetQueue = 1024

// Transport returns a gossip transport at the address, whose host is an IP. It replaces an earlier
// transport or listener.
func (n *Network) Transport(address string) *Transport {
	t := &Transport{packets: make(chan *memberlist.Packet, packetQueue)}
	t.Socket = n.Open(address, t.receive)
	return t
}

func (t *Transport) receive(from net.Addr, payload []byte) {
	select {
	case t.packets <- &memberlist.Packet{Buf: payload, From: from, Timestamp: time.Now()}:
	default:
	}
}

// PacketCh implements memberlist.Transport.
func (t *Transport) PacketCh() <-chan *memberlist.Packet { return t.packets }
