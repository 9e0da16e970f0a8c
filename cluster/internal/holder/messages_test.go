package holder

import (
	"testing"
	"time"

	"weir/leaky"
	"weir/rpc"
)

func TestReplyToAnEndedSurveyIsIgnored(t *testing.T) {
	h := newCluster(t, "B", "C")
	h.take("A", 1, 6)
	h.add("J")
	h.view("J", "J", "", "A")
	h.hold = func(m packet) bool { return m.Kind == statusReply && m.to == "J" } // A is not silent
	expect(t, "call at J", h.call("J", Call{}).Action, Fail)
	h.run(longestSurvey)
	expect(t, "J is the holder", h.holds("J"), false)
	late := h.held[0]
	h.waitFor("J starts a survey", func() bool { return h.nodes["J"].p.survey.number != 0 })
	h.receive(late)
	expect(t, "holder known to J after a late reply", h.nodes["J"].p.holder, rpc.Node{})
	h.hold, h.held = nil, nil
	h.run(200 * time.Millisecond)
	expect(t, "call at J", h.call("J", Call{}), Route{Action: Forward, To: id("A")})
	h.expectRoles("unchanged", "A", 1, "B")
	expect(t, "partitions opened", h.sum.Opened, 1) // by A, at the start
}

func TestLateUpdateDoesNotUndoARefund(t *testing.T) {
	h := newCluster(t, "B", "C")
	h.take("A", 1, 9)
	h.hold = func(m packet) bool { return m.Kind == update && m.from == "A" && len(m.Words) > 0 }
	h.run(60 * time.Millisecond)
	expect(t, "updates with the old count", len(h.held), 1)
	a := h.nodes["A"].p
	a.Apply(leaky.Refund, checkOf(1, 9), h.now)
	h.hold = nil
	h.run(200 * time.Millisecond)
	expect(t, "the replica has the refund", a.ReplicaHas(1), true)
	h.deliverHeld()
	expect(t, "units at B", h.units("B", 1), 0)
	h.take("A", 2, 9)
	h.run(100 * time.Millisecond)
	h.views("B", "C", "A")
	h.waitFor("B is the holder", func() bool { return h.holds("B") })
	expect(t, "units at B", h.units("B", 2), 9)
	b := h.nodes["B"].p
	b.Apply(leaky.Refund, checkOf(2, 9), h.now)
	h.run(time.Second)
	h.expectRoles("after the handover", "B", 2, "C")
	for _, name := range []string{"B", "C"} {
		expect(t, name+": key 1", h.units(name, 1), 0)
		expect(t, name+": key 2", h.units(name, 2), 0)
	}
}

// A node has held the partition twice. Its old messages must not affect the copy that it has built
// since.
func TestIgnoresMessagesOfAnEarlierLease(t *testing.T) {
	h := newCluster(t, "B", "C")
	h.views("B", "A", "C")
	h.run(300 * time.Millisecond)
	h.expectRoles("B is the holder", "B", 2, "A")
	h.views("A", "B", "C")
	h.run(300 * time.Millisecond)
	h.expectRoles("A is the holder again", "A", 3, "B")
	for _, kind := range []rpc.MessageKind{revokeReplica, dropCopy} {
		h.receive(packet{"A", "B", rpc.Message{Kind: kind, Epoch: 1, Number: h.nodes["A"].p.number, Stamp: h.nodes["A"].p.stamp()}})
		h.deliver()
		h.expectRoles("unchanged", "A", 3, "B")
	}
}

func TestIgnoresLateMessages(t *testing.T) {
	h := newCluster(t, "B", "C")
	h.take("A", 1, 6)
	h.run(100 * time.Millisecond)
	for _, m := range []rpc.Message{
		{Kind: update, Epoch: 1, Number: 1, Flags: flagNewCopy},
		{Kind: update, Epoch: 0, Number: 1000, Flags: flagNewCopy},
		{Kind: dropCopy, Epoch: 1, Number: 1},
		{Kind: revokeReplica, Epoch: 1, Number: 1},
		{Kind: grantLease, Epoch: 1, Number: 1},
		{Kind: currentHolder, Epoch: 0, Node: id("C")},
		{Kind: statusReply, Number: 77},
		{Kind: suggestTakeover, Epoch: 1, Node: id("C")},
		{Kind: 200},
	} {
		m.Stamp = h.nodes["A"].p.stamp() // so that only its age can speak against it
		h.receive(packet{"A", "B", m})
		h.deliver()
	}
	for _, m := range []rpc.Message{
		{Kind: updateReceived, Epoch: 1, Number: 1},
		{Kind: copyMissing, Epoch: 1, Number: 1},
		{Kind: replicaRevoked, Epoch: 1, Number: 1},
		{Kind: grantAccepted, Epoch: 1},
		{Kind: grantRefused, Epoch: 1},
		{Kind: stillHolder, Number: 1},
		{Kind: notHolder, Epoch: 0, Node: id("B")},
		{Kind: mergeReceived, Number: 1},
	} {
		h.receive(packet{"B", "A", m})
		h.deliver()
	}
	h.expectRoles("unchanged", "A", 1, "B")
	expect(t, "units at B", h.units("B", 1), 6)
	expect(t, "units at A", h.units("A", 1), 6)
}

func TestNewHolderCorrectsTheReplacedOne(t *testing.T) {
	h := newCluster(t, "B", "C")
	h.take("A", 1, 6)
	h.run(100 * time.Millisecond)
	h.failOver("A", "B")
	h.view("B", "B", "", "C") // so that B sends nothing else
	h.view("C", "B", "", "B")
	h.run(100 * time.Millisecond)
	for _, c := range []struct {
		m      rpc.Message
		answer rpc.MessageKind
	}{
		{rpc.Message{Kind: update, Epoch: 1, Number: 900, Flags: flagNewCopy}, notHolder},
		{rpc.Message{Kind: update, Epoch: 1, Number: 901, Words: []rpc.Word{{Fingerprint: 1}}}, notHolder},
		{rpc.Message{Kind: revokeReplica, Epoch: 1, Number: 902}, notHolder},
		{rpc.Message{Kind: dropCopy, Epoch: 1, Number: 903}, notHolder},
		{rpc.Message{Kind: offerLease, Epoch: 1}, notHolder},
		{rpc.Message{Kind: askStillHolder, Epoch: 1, Number: 904}, notHolder},
		{rpc.Message{Kind: grantLease, Epoch: 2, Number: 905}, grantRefused},
	} {
		var out Out
		c.m.Stamp = h.nodes["B"].p.stamp()
		h.nodes["B"].p.Receive(h.now, id("A"), &c.m, &out)
		what := messageNames[c.m.Kind]
		if len(out.Messages) != 1 {
			t.Fatalf("%s: %d messages, want 1", what, len(out.Messages))
		}
		expect(t, what+" is answered with", messageNames[out.Messages[0].Kind], messageNames[c.answer])
		expect(t, what+": receiver", out.Messages[0].To, id("A"))
		if c.answer == notHolder {
			expect(t, what+": holder", out.Messages[0].Node, id("B"))
			expect(t, what+": epoch", out.Messages[0].Epoch, 3)
		}
		h.expectRoles(what, "B", 3, "")
		expect(t, what+": units at B", h.units("B", 1), 6)
	}
}

func TestAcknowledgementCountsForOneUpdate(t *testing.T) {
	h := newCluster(t, "B", "C")
	h.hold = func(m packet) bool { return m.Kind == updateReceived }
	h.take("A", 1, 6)
	h.run(60 * time.Millisecond)
	expect(t, "delayed acknowledgements", len(h.held), 1)
	h.take("A", 1, 2)
	a := h.nodes["A"].p
	expect(t, "admitted since the last acknowledgement", a.Status(h.now).Admitted, 8)
	m := h.held[0]
	for _, other := range []rpc.Message{
		{Kind: updateReceived, Epoch: m.Epoch, Number: m.Number - 1},
		{Kind: updateReceived, Epoch: m.Epoch, Number: m.Number + 1},
		{Kind: updateReceived, Epoch: m.Epoch - 1, Number: m.Number},
		{Kind: copyMissing, Epoch: m.Epoch, Number: m.Number - 1},
	} {
		h.receive(packet{"B", "A", other})
		expect(t, "admitted", a.Status(h.now).Admitted, 8)
		h.expectRoles("unchanged", "A", 1, "B")
	}
	h.hold = nil
	h.receive(m)
	expect(t, "admitted, after the acknowledgement", a.Status(h.now).Admitted, 2)
	expect(t, "the replica has all changes", a.ReplicaHas(1), false)
	h.run(100 * time.Millisecond)
	expect(t, "admitted", a.Status(h.now).Admitted, 0)
	h.receive(m) // twice
	h.take("A", 1, 3)
	h.receive(m)
	expect(t, "admitted", a.Status(h.now).Admitted, 3)
	// If B has no copy, A builds a new one.
	h.receive(packet{"B", "A", rpc.Message{Kind: copyMissing, Epoch: 1, Number: m.Number}})
	h.expectRoles("unchanged", "A", 1, "B")
}

// The changes do not fit into one update.
func TestStatusCountsWhatTheReplicaLacks(t *testing.T) {
	h := newCluster(t, "B", "C")
	for key := range uint64(3000) {
		h.take("A", key+1, 1)
	}
	for range 10 {
		h.run(10 * time.Millisecond)
		unknown := int64(0)
		for key := range uint64(3000) {
			unknown += 1 - h.units("B", key+1)
		}
		if s := h.nodes["A"].p.Status(h.now); s.Admitted < unknown || (s.Lag > 0) != (unknown > 0) {
			t.Errorf("B lacks %d units, but the status of A is %+v", unknown, s)
		}
	}
	h.run(200 * time.Millisecond)
	expect(t, "units in the end", h.nodes["A"].p.Status(h.now).Admitted, 0)
}

func TestRefusesASecondGrantOfTheSameEpoch(t *testing.T) {
	h := newCluster(t, "B", "C")
	h.views("B", "A", "C")
	h.waitFor("B is the holder", func() bool { return h.holds("B") })
	var out Out
	h.nodes["B"].p.Receive(h.now, id("C"), &rpc.Message{Kind: grantLease, Epoch: 2, Number: 900, Stamp: h.nodes["B"].p.stamp()}, &out)
	expect(t, "answers", len(out.Messages), 1)
	expect(t, "answer to another node's grant", messageNames[out.Messages[0].Kind], messageNames[grantRefused])
	out = Out{}
	h.nodes["B"].p.Receive(h.now, id("A"), &rpc.Message{Kind: grantLease, Epoch: 2, Number: 900, Stamp: h.nodes["B"].p.stamp()}, &out)
	expect(t, "answer to the repeated grant", messageNames[out.Messages[0].Kind], messageNames[grantAccepted])
}

// B has received a later update, so A must have taken the lease back since.
func TestRefusesAGrantBeforeTheLastUpdate(t *testing.T) {
	h := newCluster(t, "B", "C")
	h.view("B", "B", "A", "C")
	var out Out
	h.nodes["B"].p.Receive(h.now, id("A"), &rpc.Message{Kind: grantLease, Epoch: 2, Number: 1, Stamp: h.nodes["B"].p.stamp()}, &out)
	expect(t, "answer", messageNames[out.Messages[0].Kind], messageNames[grantRefused])
	expect(t, "B is the holder", h.holds("B"), false)
}

func TestIgnoresHugeEpochs(t *testing.T) {
	h := newCluster(t, "B", "C")
	for kind := ping; kind < lastKind; kind++ {
		for _, to := range h.order {
			h.receive(packet{"C", to, rpc.Message{Kind: kind, Epoch: 1<<64 - 1, Node: id("C")}})
		}
	}
	h.views("C", "A", "B")
	h.run(time.Second)
	h.expectRoles("after the handover", "C", 2, "A")
}

// Messages are repeated less and less often. A new view may mean that the receiver is reachable
// again.
func TestMergeIsRepeatedSoonAfterAViewChange(t *testing.T) {
	h := newCluster(t, "B", "C")
	h.take("A", 1, 5)
	h.run(100 * time.Millisecond)
	h.take("A", 2, 3)
	h.lose = func(m packet) bool { return m.Kind == mergeCounts }
	h.nodes["B"].peers.NoteDisconnected(h.now, id("A"))
	expect(t, "call at B", h.call("B", Call{Hop: 1, Failed: id("A")}).Action, Decide)
	for range 300 {
		if h.sent[mergeCounts] < 5 { // the next one would be sent 800 ms later
			h.run(10 * time.Millisecond)
		}
	}
	expect(t, "lost merges", h.sent[mergeCounts], 5)
	expect(t, "units of key 2 at B", h.units("B", 2), 0)
	h.lose = nil
	h.views("A", "B", "C")
	h.run(150 * time.Millisecond)
	expect(t, "units of key 2 at B, after the view change", h.units("B", 2), 3)
}
