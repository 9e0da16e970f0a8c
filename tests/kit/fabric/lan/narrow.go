package lan

import "time"

const (
	segment = 1448 // the payload of a packet
	headers = 66   // of Ethernet, IP and TCP
	never   = 1000 * time.Hour
	resend  = 200 * time.Millisecond // TCP's shortest retransmission timeout in Linux
)

// Port limits the traffic of a host with all others. A field that is 0 limits nothing.
type Port struct {
	Out, In int // bits a second; all connections and packets wait in one queue for each direction
	MTU     int // a longer packet vanishes, and a longer write stalls its connection for good

	// These make Out a token bucket, as in tc-tbf(8).
	Burst int           // bytes that leave at once after a pause
	Queue time.Duration // what would wait longer is lost, and arrives after a retransmission timeout
}

type port struct {
	Port
	outFree, inFree time.Time // when the queues will be empty
	lost            int
}

// Narrow limits what a host sends and receives from now on.
func (n *Network) Narrow(host string, limits Port) {
	n.ports.Store(host, &port{Port: limits})
}

// Lost returns how many writes and packets have overflowed a host's queue.
func (n *Network) Lost(host string) int {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.portOf(host).lost
}

// travel queues bytes at the ports of two hosts, and returns how long the last of them takes to arrive.
func (n *Network) travel(from, to string, bytes int) time.Duration {
	delay := n.delay(from, to)
	sender, receiver := n.portOf(from), n.portOf(to)
	if sender.drops(bytes) || receiver.drops(bytes) {
		return never
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	now := time.Now()
	sent := sender.send(now, bytes)
	return pass(&receiver.inFree, receiver.In, sent, bytes).Sub(now) + delay
}

var unlimited port

func (n *Network) portOf(host string) *port {
	if p, ok := n.ports.Load(host); ok {
		return p.(*port)
	}
	return &unlimited
}

func (p *port) drops(bytes int) bool { return p.MTU > 0 && bytes > p.MTU }

// send returns when bytes have left the host.
func (p *port) send(now time.Time, bytes int) time.Time {
	if p.Out == 0 {
		return now
	}
	credit := time.Duration(8*p.Burst) * time.Second / time.Duration(p.Out)
	wait := max(pass(&p.outFree, p.Out, now.Add(-credit), bytes).Sub(now), 0)
	if p.Queue > 0 && wait > p.Queue {
		wait += resend
		p.lost++
	}
	return now.Add(wait)
}

// pass returns when bytes that enter a queue at the given time have left it.
func pass(free *time.Time, rate int, at time.Time, bytes int) time.Time {
	if rate == 0 {
		return at
	}
	if free.Before(at) {
		*free = at
	}
	packets := (bytes + segment - 1) / segment
	*free = free.Add(time.Duration(8*(bytes+packets*headers)) * time.Second / time.Duration(rate))
	return *free
}
