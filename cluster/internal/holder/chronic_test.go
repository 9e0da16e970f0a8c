package holder

import (
	"fmt"
	"testing"

	"weir/rpc"
)

// freeze stops the node for some milliseconds. It then reads all answers that have arrived meanwhile.
func (b *heartbeats) freeze(long int64) {
	wakes := b.now + long
	var unread []Outgoing
	for at := b.now + 10; at <= wakes; at += 10 {
		unread = append(unread, b.pong[at]...)
	}
	b.pong[wakes] = unread
	b.now = wakes - 10
	b.until(wakes)
}

// complainsTo reports whether the answer to the peer's heartbeat carries a complaint that the peer is slow.
func (b *heartbeats) complainsTo(name string) bool {
	var out Out
	b.p.Receive(b.at(), id(name), &rpc.Message{Kind: ping}, &out)
	return out.Messages[0].Flags&flagComplaint != 0
}

func TestOwnStallsDoNotRestartTheTenSeconds(t *testing.T) {
	for _, long := range []int64{50, 100, 200} { // all answers are late; a tick is, too; a pause
		b := calmHeartbeats()
		b.trip["B"] = 80
		for at := int64(2000); at <= 10_000; at += 1000 {
			b.until(at)
			b.freeze(long)
		}
		b.until(11_270) // the first late answer came at 1130, and four count as timeouts
		expect(t, fmt.Sprintf("with stalls of %d ms, before the time", long), b.unresponsive("B", "C"), "")
		b.until(11_280)
		expect(t, fmt.Sprintf("with stalls of %d ms, after it", long), b.unresponsive("B", "C"), "B")
	}
}

// The link to B is late. B takes over as soon as the complaints stop.
func TestComplaintOutlastsAStall(t *testing.T) {
	b := calmHeartbeats()
	b.trip["B"] = 80
	b.until(12_000)
	b.freeze(100)
	expect(t, "unresponsive after a stall", b.unresponsive("B", "C"), "?")
	expect(t, "complains after a stall", b.complainsTo("B"), true)
	b.trip["C"] = 80
	b.until(13_000)
	expect(t, "complains when all its links are late", b.complainsTo("B"), false)
}
