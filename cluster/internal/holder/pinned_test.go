package holder

import (
	"testing"

	"weir/tests/kit/pin"
)

func TestNumbersInMessagesNeverChange(t *testing.T) {
	pin.Numbered(t, "kinds of message", 1,
		ping, pong, update, revokeReplica, dropCopy, offerLease, grantLease, askStillHolder, updateReceived, copyMissing,
		replicaRevoked, copyDropped, offerAccepted, grantAccepted, grantRefused, stillHolder, askCopyNeeded, notHolder, currentHolder,
		mergeCounts, mergeReceived, askStatus, statusReply, askCounts, suggestTakeover)
	pin.Numbered(t, "roles in a statusReply", 0, roleNone, roleCopy, roleReplica, roleRecovering, roleGranting, roleHolder)
	pin.Numbered(t, "activities in a ping", 0, working, idle, resting, overloaded)
	pin.Equal(t, "flagNewCopy", flagNewCopy, 1)
	pin.Equal(t, "flagMayOpen", flagMayOpen, 1)
	pin.Equal(t, "flagReplica", flagReplica, 2)
	pin.Equal(t, "flagComplaint", flagComplaint, 2)
	pin.Equal(t, "flagWantsLease", flagWantsLease, 4)
	pin.Equal(t, "flagIntact", flagIntact, 4)
	pin.Equal(t, "flagLast", flagLast, 8)
	pin.Equal(t, "flagHolderGone", flagHolderGone, 32)
	pin.Equal(t, "flagReplaced", flagReplaced, 32)
	pin.Equal(t, "flagCopy", flagCopy, 64)
}
