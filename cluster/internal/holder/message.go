package holder

import "weir/rpc"

// These are the kinds of message. Each one, except ping and pong, names a partition and an epoch. The sender repeats a message
// until it is answered. Epochs and numbers reveal late and duplicate messages. The comment of each kind gives its meaning, and
// the fields of rpc.Message that it uses.
const (
	ping rpc.MessageKind = iota + 1 // Number: the sender's clock; Epoch: its activity
	pong                            // Number: copied from the ping; Epoch: the answering node's clock, which package cluster sets

	// From the holder to a copy.
	update         // store these counts; Number, Words; Stamp: see update.go
	revokeReplica  // you must not take over any more; Number
	dropCopy       // your copy is not needed any more; Number; Stamp: the holder's lineage
	offerLease     // do you want the partition?
	grantLease     // you are the holder from now on; Epoch: the new one; Number; Words: the last changes
	askStillHolder // am I still the holder?; Number

	// From a copy to the holder.
	updateReceived // Number: of the update
	copyMissing    // there is no copy that the update belongs to; Number: of the update
	replicaRevoked // Number: of the revokeReplica
	copyDropped
	offerAccepted
	grantAccepted // Epoch: of the grant
	grantRefused  // Epoch: of the grant, which the sender will never accept
	stillHolder   // Number: of the askStillHolder
	askCopyNeeded // is my copy still needed?

	notHolder     // corrects a node that wrongly believes it is the holder; Epoch, Node: the holder
	currentHolder // names the holder to any other node; Epoch, Node

	// From a node that was the holder or has a copy, to the holder.
	mergeCounts   // merge this copy; Number; Stamp: its version and a chunk of it, or else Words
	mergeReceived // the answer; Number: of the mergeCounts; Stamp: the offset of the next chunk

	// To find the holder when no node is known to be it.
	askStatus       // which role do you have, and which node is the holder?; Number: of the survey
	statusReply     // Number: of the survey; Flags: the role; Epoch, Node: the holder; Stamp: see breakStamp
	askCounts       // I recover the partition: send me what you have; Epoch: the new one
	suggestTakeover // your holder, Node, seems to have failed

	lastKind
)

// These are the flags of messages, each with the kinds that use it. Some have the same value, because no message can have both.
// The other bits of a statusReply are the sender's role.
const (
	flagNewCopy    = 1  // update: discard the copy that there was
	flagMayOpen    = 1  // askStatus: the sender opens the partition if no node has it
	flagReplica    = 2  // update, currentHolder: the receiver is the replica
	flagWantsLease = 4  // updateReceived: the sender's view makes it the owner
	flagLast       = 8  // mergeCounts: there are no more words; mergeReceived: the holder has the copy
	flagCopy       = 64 // mergeCounts: the stamp is that of a copy, not of a local table
	flagHolderGone = 32 // notHolder, currentHolder: the sender believes that the holder it names is gone
	flagReplaced   = 32 // statusReply: the holder it names has started again since
)

// AboutPartition reports whether the message is for a partition, not for the failure detector.
func AboutPartition(m *rpc.Message) bool { return m.Kind > pong && m.Kind < lastKind }

// CallsAwait reports whether calls wait for the message, because no node decides the partition while it is under way. Send such a
// message on the connection for calls. It then neither waits behind copies, nor is overtaken by calls that would find no holder.
func CallsAwait(m *rpc.Message) bool {
	switch m.Kind {
	case grantLease, grantAccepted, grantRefused, askStillHolder, stillHolder:
		return true
	}
	return false
}

// IsPong reports whether the message answers a heartbeat.
func IsPong(m *rpc.Message) bool { return m.Kind == pong }

// Outgoing is a message with its destination.
type Outgoing struct {
	To rpc.Node
	rpc.Message
}

// Out collects what a step asks its caller to do, and counts what happened.
type Out struct {
	// Messages has the messages that the caller must send.
	Messages   []Outgoing
	Ready      []Ready    // Ready has the calls that have waited, each with its route.
	Copied     int        // Copied is the number of counts that new copies have acknowledged.
	TakenFrom  []rpc.Node // TakenFrom has the failed holder of each partition that was taken over.
	HandedOver int        // HandedOver is the number of partitions that another node has accepted.
	Opened     int        // Opened is the number of partitions opened because no node held them, as at the first start.
	Cleared    int        // Cleared is the number of copies deleted because other nodes have newer ones.
}

// Ready is a call that has stopped waiting, with its route.
type Ready struct {
	*Call
	Route
}

func (o *Out) send(to rpc.Node, m rpc.Message) {
	o.Messages = append(o.Messages, Outgoing{to, m})
}
