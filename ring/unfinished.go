package ring

// A member that was leaving vanishes from the View when it ends. If it could not hand everything over, it must stay in the View
// as failed. The metadata has no state for that, so the member announces it in a message.

import (
	"fmt"
	"time"

	"github.com/hashicorp/memberlist"
)

// unfinishedRepeats is how often the message is sent, because packets get lost.
const unfinishedRepeats = 3

func unfinishedMessage(m Member) string { return fmt.Sprint("unfinished ", m.Boot, " ", m.Name) }

// announceUnfinished asks all members to list this one as failed once it has ended.
func (r *Ring) announceUnfinished() {
	message := []byte(unfinishedMessage(r.Self()))
	for range unfinishedRepeats {
		for _, m := range r.members.all() {
			to := memberlist.Address{Addr: m.Gossip, Name: m.Name}
			_ = r.gossip.SendToAddress(to, message) // This node could do nothing about an error.
		}
		time.Sleep(gossipInterval)
	}
}

// noteUnfinished handles the message of announceUnfinished, and ignores any other.
func (t *memberTable) noteUnfinished(message string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for name, m := range t.members {
		if m.State == Leaving && message == unfinishedMessage(m) {
			t.unfinished[name] = true
		}
	}
}
