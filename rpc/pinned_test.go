package rpc

import (
	"bytes"
	"net"
	"testing"
	"time"

	"weir/leaky"
	"weir/tests/kit/pin"
)

// TestFramesAreStable and testdata/kinds.txt pin the other frames.
func TestRareFramesNeverChange(t *testing.T) {
	rule, err := leaky.NewRule(leaky.Bucket, 5, time.Second)
	if err != nil {
		t.Fatal(err)
	}
	penalty := &leaky.Penalty{Fingerprint: 8, PeriodLeft: 9, For: []time.Duration{10, 11}, Bucket: 12}
	check := leaky.Check{Partition: 3, Fingerprint: 4, Rule: rule, Cost: 1, Penalty: penalty, Attempt: true}
	pin.Bytes(t, "a check with the penalty of a bucket", EncodeRequest(7, &DecideRequest{Groups: [][]leaky.Check{{check}}}),
		"0000001d", "97 03 07 00 00 a0 00", "91 91", "96", "97 03 04 00 05 ce3b9aca00 01 00", "08 01 09 92 0a 0b 0c")

	slots, err := leaky.NewRule(leaky.Slots, 5, time.Second)
	if err != nil {
		t.Fatal(err)
	}
	queuing := leaky.Queuing{Waited: 7, Length: 8, KeepsPlace: true}
	waiter := &DecideRequest{Groups: [][]leaky.Check{{{Partition: 3, Fingerprint: 4, Rule: slots, Cost: 1, Ticket: 6, Queuing: queuing}}}}
	const head = "97 03 07 00 00 a0 00 91 91"
	plain := &DecideRequest{Groups: [][]leaky.Check{{{Partition: 3, Fingerprint: 4, Rule: slots, Cost: 1, Ticket: 6}}}}
	pin.Bytes(t, "a check for a slot", EncodeRequest(7, plain)[4:], head, "98 03 04 08 05 ce3b9aca00 01 00 06")
	pin.Bytes(t, "a waiter's check", EncodeRequest(7, waiter)[4:], head, "99 03 04 08 05 ce3b9aca00 01 00 06", "93 07 08 01")
	queued := []leaky.Result{{Remedy: leaky.Queued, RetryAfter: 9}}
	pin.Bytes(t, "a reply with a place", EncodeReply(7, 5, &DecideReply{Groups: []GroupResult{{Results: queued}}})[4:],
		"95 04 07 05 00", "91 93 00 a0 91", "94 40 00 09 00")

	results := []leaky.Result{{NoCapacity: true}, {ShadowRefused: true}, {Remaining: -3}}
	pin.Bytes(t, "a reply", EncodeReply(7, 5, &DecideReply{Groups: []GroupResult{{Results: results}}}),
		"00000019", "95 04 07 05 00", "91 93 00 a0 93", "94 04 00 00 00", "94 08 00 00 00", "94 10 03 00 00")

	short := Stamp{Lineage: 3, Revised: 4, Number: 5}
	long := Stamp{Lineage: 3, Revised: 4, Number: 5, Clock: 6, Size: 7, Offset: 8, Chunk: []byte{9}}
	pin.Bytes(t, "a frame with stamps", EncodeMessages(0, []Message{{Kind: 1, Stamp: short}, {Kind: 2, Stamp: long}}),
		"00000024", "93 06 00 92", "99 01 00 00 00 00 a0 00 90", "93 03 04 05", "99 02 00 00 00 00 a0 00 90", "97 03 04 05 06 07 08 c40109")
}

// A node sends up to its own bounds, and rejects a frame that exceeds them. Other tests pin the remaining bounds.
func TestBoundsOfFramesNeverChange(t *testing.T) {
	pin.Equal(t, "MaxQuery", MaxQuery, 1_047_552)
	pin.Equal(t, "MaxMessages", MaxMessages, 8192)
	pin.Equal(t, "MaxChunk", MaxChunk, 65_536)
}

// The test plays a client with literal frames. Other tests show that today's client agrees with today's server.
func TestHandshakeNeverChanges(t *testing.T) {
	key := Key{1}
	known := nonces{client: [32]byte{2}, server: [32]byte{3}}
	pin.Bytes(t, "the client's proof", key.prove(ofClient, &known), "d0d7b3a8b2fc0f11cf753fafce8e2e080dca6a9d02581dee62314520c63c7591")
	pin.Bytes(t, "the server's proof", key.prove(ofServer, &known), "30a7fa05ade5561ee560578e45dbf8b9e5f434f21491094b72b484e1d8edc2de")

	config := Config{Self: Node{"b", 22}, Zone: "z", Primary: "p", Keys: NewKeyring([]Key{key}), Clock: func() int64 { return 5 }}
	client, server := net.Pipe()
	defer client.Close()
	go func() {
		defer server.Close()
		_, _ = GreetClient(config, server) // the frames show any error
	}()
	frames := newFrameReader(client)
	exchange := func(frame string) []byte {
		t.Helper()
		if _, err := client.Write(append([]byte{0, 0, 0, byte(len(frame))}, frame...)); err != nil {
			t.Fatal(err)
		}
		answer, err := frames.next(maxHello, time.Time{})
		if err != nil {
			t.Fatal(err)
		}
		return answer
	}

	hello := exchange("\x93\x01\x06\xd9\x20" + string(known.client[:])) // protocol 6
	afterHead, isHello := bytes.CutPrefix(hello, []byte("\x93\x01\xd9\x20"))
	if !isHello {
		t.Fatalf("the server answers %q", hello)
	}
	copy(known.server[:], afterHead)
	pin.Equal(t, "the end of the server's first hello", string(afterHead[32:]), "\xd9\x20"+key.prove(ofServer, &known))
	hello = exchange("\x95\x01\xd9\x20" + key.prove(ofClient, &known) + "\xa1a\x0b\x01")
	// Release 0.23 sends the features 00060000, but reads only the higher of those bits.
	pin.Bytes(t, "the server's second hello", hello, "97 01 a162 16 05 ce00040000 a17a a170")
}

// The test plays a server with literal frames, which are those of release 0.23.
func TestClientsHelloNeverChanges(t *testing.T) {
	key := Key{1}
	config := Config{Self: Node{"a", 11}, Keys: NewKeyring([]Key{key}), Clock: func() int64 { return 5 }}
	client, server := net.Pipe()
	defer server.Close()
	h := handshake{cfg: &config, nc: client, fr: newFrameReader(client)}
	greeted := make(chan error, 1)
	go func() {
		defer client.Close()
		_, _, _, err := h.greetServer(Node{"b", 22})
		greeted <- err
	}()
	frames := newFrameReader(server)
	receive := func() string {
		t.Helper()
		frame, err := frames.next(maxHello, time.Time{})
		if err != nil {
			t.Fatal(err)
		}
		return string(frame)
	}
	send := func(frame string) {
		t.Helper()
		if _, err := server.Write(append([]byte{0, 0, 0, byte(len(frame))}, frame...)); err != nil {
			t.Fatal(err)
		}
	}

	const head = "\x93\x01\x06\xd9\x20" // protocol 6
	hello := receive()
	pin.Equal(t, "the head of the client's first hello", hello[:len(head)], head)
	known := nonces{server: [32]byte{3}}
	copy(known.client[:], hello[len(head):])
	send("\x93\x01\xd9\x20" + string(known.server[:]) + "\xd9\x20" + key.prove(ofServer, &known))
	pin.Equal(t, "the client's second hello", receive(), "\x95\x01\xd9\x20"+key.prove(ofClient, &known)+"\xa1a\x0b\x01")
	send("\x97\x01\xa1b\x16\x05\xce\x00\x06\x00\x00\xa1z\xa1p")
	if err := <-greeted; err != nil {
		t.Fatal(err)
	}
	pin.Equal(t, "what the server has stated", h.stated, statement{zone: "z", primary: "p"})
}
