package holder

import (
	"slices"

	"weir/leaky"
)

// The answer to the release of a slot waits for the replica. Otherwise a failure could bring the slot back, and it would stay
// occupied until its hold ends. But a slot that was taken and released between two batches has never left this node. Nothing can
// bring it back, so its release need not wait.

// maxUncopied bounds the tickets that a partition remembers. The releases of further tickets wait for the replica.
const maxUncopied = 64

// ticket identifies an occupied slot: the fingerprint of its count, and the number in leaky.Check.Ticket.
type ticket struct{ fingerprint, number uint64 }

// uncopied has tickets whose slots were taken since words last went to a copy or the disk.
type uncopied []ticket

// note remembers the ticket of an action that has changed words, if that action took a slot. The repetition of an earlier take
// must not be remembered. It changes no words unless its count has a penalty, so note skips such counts.
func (u *uncopied) note(action leaky.Action, check *leaky.Check) {
	if !action.Takes() || check.Penalty != nil || !check.Rule.Traits().Tickets {
		return
	}
	if len(*u) < maxUncopied {
		*u = append(*u, ticket{check.Fingerprint, check.Ticket})
	}
}

// release forgets the ticket of a release, and reports whether it was known.
func (u *uncopied) release(action leaky.Action, check *leaky.Check) bool {
	i := slices.Index(*u, ticket{check.Fingerprint, check.Ticket})
	if action != leaky.Release || i < 0 {
		return false
	}
	*u = slices.Delete(*u, i, i+1)
	return true
}

// copied forgets all tickets. It must be called whenever words go to a copy or the disk.
func (u *uncopied) copied() { *u = (*u)[:0] }
