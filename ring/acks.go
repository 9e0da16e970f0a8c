package ring

import (
	"maps"
	"sync"
	"time"

	"github.com/hashicorp/memberlist"
)

// ackMemory is how long an answer shows that UDP works. A node probes each of 50 members about five times in it.
const ackMemory = time.Minute

// udpAcks remembers which members have answered a probe over UDP, so that warnings can distinguish a slow member from a closed
// port. It implements [memberlist.PingDelegate].
type udpAcks struct {
	mu sync.Mutex
	// last has the time of each member's latest answer, by the member's name. It is nil before the first answer. mu protects it.
	last map[string]time.Time
}

func (*udpAcks) AckPayload() []byte { return nil }

func (a *udpAcks) NotifyPingComplete(member *memberlist.Node, _ time.Duration, _ []byte) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.last == nil {
		a.last = map[string]time.Time{}
	}
	if _, known := a.last[member.Name]; !known {
		maps.DeleteFunc(a.last, func(_ string, at time.Time) bool { return time.Since(at) >= ackMemory })
	}
	a.last[member.Name] = time.Now()
}

// recent reports whether the member has answered within ackMemory.
func (a *udpAcks) recent(name string) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	at, known := a.last[name]
	return known && time.Since(at) < ackMemory
}
