package rpc

import (
	"cmp"
	"sync"
	"time"
)

// halfWindow is how long each of the two windows of offsets collects samples, in nanoseconds.
const halfWindow = int64(30 * time.Second)

// offsets tracks by how much the peer's clock is ahead of this node's. Each exchange bounds the offset from both sides, however
// the delay was divided between the two ways. The exchange with the shortest round trip counts. Clocks drift, so two windows take
// turns, and an exchange is forgotten after 30 s to 90 s. While there are no exchanges, the last result stays.
//
// If the limits of two exchanges do not overlap, the offset has changed between them, and
// only the later one counts. This happens when a virtual machine is paused, because its
// clock stands still.
type offsets struct {
	// mu protects the fields below.
	mu sync.Mutex
	// now and past are the samples with the shortest round trip in the current window and in the one before.
	now, past sample
	// begun is when the current window began, on this node's clock.
	begun int64
}

// sample is what one exchange shows about the peer's clock.
type sample struct {
	// offset is by how much the peer's clock is ahead if both ways took equally long, and rtt is the round trip. Both are in nanoseconds.
	offset, rtt int64
	// ok is false in the zero sample, which stands for no exchange.
	ok bool
}

// limits returns the least and the greatest offset that the exchange allows: the peer read
// its clock between sending and receiving.
func (s sample) limits() (least, greatest int64) {
	return s.offset - (s.rtt - s.rtt/2), s.offset + s.rtt/2
}

// behind returns the least time by which this node's clock has fallen behind the peer's since an earlier sample. It is negative
// if the peer's clock has fallen behind, and 0 if the offset may be unchanged.
func (s sample) behind(before sample) int64 {
	least, greatest := s.limits()
	leastBefore, greatestBefore := before.limits()
	switch {
	case !before.ok:
		return 0
	case least > greatestBefore:
		return least - greatestBefore
	case greatest < leastBefore:
		return greatest - leastBefore
	}
	return 0
}

// shift returns the time to add to an instant on this node's clock, so that it is no earlier on the peer's.
func (s sample) shift() int64 { return shiftWithin(s.limits()) }

// shiftWithin returns the greatest offset within the limits, rounded up to whole microseconds. If the limits allow an offset of
// 0, it returns 0, so that instants stay unchanged between clocks that agree.
func shiftWithin(least, greatest int64) int64 {
	if least <= 0 && greatest >= 0 {
		return 0
	}
	const tick = int64(time.Microsecond)
	up := min(greatest, maxInt64-tick) / tick * tick
	if up < greatest {
		up += tick
	}
	return up
}

// add adds an exchange: this node's clock at sending and at receiving, and the peer's clock in between. It returns the least time
// by which this node's clock has fallen behind the peer's since earlier exchanges.
func (o *offsets) add(sent, received, peer int64) (behind time.Duration) {
	rtt := received - sent
	if rtt < 0 {
		return 0 // This node's clock was set back.
	}
	s := sample{offset: peer - (sent + rtt/2), rtt: rtt, ok: true}
	o.mu.Lock()
	defer o.mu.Unlock()
	age := received - o.begun
	if !o.now.ok || age < 0 || age >= 2*halfWindow { // There is no sample, or drift could explain any difference to it.
		o.past, o.now, o.begun = sample{}, s, received
		return 0
	}
	changed := cmp.Or(s.behind(o.now), s.behind(o.past))
	switch {
	case changed != 0:
		o.past, o.now, o.begun = sample{}, s, received
	case age >= halfWindow:
		o.past, o.now, o.begun = o.now, s, received
	default:
		o.now = better(s, o.now)
	}
	return time.Duration(max(changed, 0))
}

func (o *offsets) best() sample {
	o.mu.Lock()
	defer o.mu.Unlock()
	return better(o.now, o.past)
}

// ClockAgrees reports whether a reading of the peer's clock that has just arrived fits the known offset,
// within the round trip and 5 ms. It is false without a connection.
func (c *Client) ClockAgrees(peer int64) bool {
	s := c.clock.best()
	difference := time.Duration(peer - c.cfg.Clock() - s.offset)
	return s.ok && c.Connected() && difference.Abs() <= time.Duration(s.rtt)+5*time.Millisecond
}

// better returns the sample of the shorter round trip, and a if they are equal.
func better(a, b sample) sample {
	if !a.ok || b.ok && b.rtt < a.rtt {
		return b
	}
	return a
}
