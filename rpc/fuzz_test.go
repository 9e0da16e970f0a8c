package rpc_test

import (
	"bytes"
	"net"
	"reflect"
	"runtime"
	"slices"
	"testing"
	"time"

	"weir/leaky"
	"weir/rpc"
)

// bombs announce 4 GiB in five bytes each: an array, a string, bytes, a map and an extension.
var bombs = [][]byte{
	{0xdd, 0xff, 0xff, 0xff, 0xff},
	{0xdb, 0xff, 0xff, 0xff, 0xff},
	{0xc6, 0xff, 0xff, 0xff, 0xff},
	{0xdf, 0xff, 0xff, 0xff, 0xff},
	{0xc9, 0xff, 0xff, 0xff, 0xff},
}

// addSeeds adds the frame, and variants with a bomb at each place: instead of the rest of the frame,
// and before it.
func addSeeds(f *testing.F, frame []byte) {
	f.Add(frame)
	for _, bomb := range bombs {
		f.Add(bomb)
		for i := range frame {
			f.Add(append(append([]byte(nil), frame[:i]...), bomb...))
			f.Add(append(append(append([]byte(nil), frame[:i]...), bomb...), frame[i:]...))
		}
	}
	nested := make([]byte, rpc.MaxFrame)
	for i := range nested {
		nested[i] = 0x91 // array of one array of one array ...
	}
	f.Add(nested)
	f.Add(append(append([]byte(nil), frame[:len(frame)-1]...), nested[:1<<16]...))
}

// frugal fails if the decoder allocates more than a small multiple of its input: the size of a value
// in memory divided by its least size in a frame.
func frugal(t *testing.T, frame []byte, decode func([]byte)) {
	t.Helper()
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	decode(frame)
	runtime.ReadMemStats(&after)
	took, allowed := after.TotalAlloc-before.TotalAlloc, uint64(64<<10+24*len(frame))
	if took > allowed {
		t.Errorf("%d bytes allocated for a frame of %d", took, len(frame))
	}
}

func FuzzDecodeRequest(f *testing.F) {
	req := request(f, 5)
	req.Groups = append(req.Groups, append(req.Groups[0], req.Groups[0]...))
	addSeeds(f, rpc.EncodeRequest(7, req)[4:])
	req.Action, req.Failed = leaky.TakeAll, nodeB
	addSeeds(f, rpc.EncodeRequest(1<<40, req)[4:])
	f.Fuzz(func(t *testing.T, frame []byte) {
		if len(frame) > rpc.MaxFrame {
			return
		}
		var id uint64
		var req *rpc.DecideRequest
		var err error
		frugal(t, frame, func(frame []byte) { id, req, err = rpc.DecodeRequest(frame) })
		if err != nil {
			return
		}
		// An accepted request is valid, so that it can be encoded and decoded again.
		_, again, err := rpc.DecodeRequest(rpc.EncodeRequest(id, req)[4:])
		if err != nil || !reflect.DeepEqual(again, req) {
			t.Errorf("%+v became %+v, %v", req, again, err)
		}
	})
}

func FuzzDecodeReply(f *testing.F) {
	addSeeds(f, rpc.EncodeReply(7, 1, &rpc.DecideReply{Groups: []rpc.GroupResult{
		{Results: []leaky.Result{{Allowed: true, Remaining: 1000, ResetAfter: 1 << 40}}},
		{NotHolder: true, Holder: "another"},
		{Degraded: true, Results: []leaky.Result{{Never: true}}},
	}})[4:])
	f.Fuzz(func(t *testing.T, frame []byte) {
		if len(frame) > rpc.MaxFrame {
			return
		}
		frugal(t, frame, func(frame []byte) { _, _, _, _ = rpc.DecodeReply(frame) })
	})
}

func FuzzDecodeText(f *testing.F) {
	addSeeds(f, rpc.EncodeText(7, 1, rpc.CodeInvalid, "text")[4:])
	f.Fuzz(func(t *testing.T, frame []byte) {
		if len(frame) > rpc.MaxFrame {
			return
		}
		frugal(t, frame, func(frame []byte) { _, _, _, _ = rpc.DecodeText(frame) })
	})
}

func FuzzDecodeMessages(f *testing.F) {
	addSeeds(f, rpc.EncodeMessages(0, []rpc.Message{
		{Kind: 1, Flags: 2, Partition: 1020, Epoch: 3, Number: 1 << 40, Node: nodeB, Words: []rpc.Word{{Fingerprint: 1 << 63, Word: 1 << 60}, {Fingerprint: 1}}},
		{Kind: 255},
	})[4:])
	// The shortest possible words, in messages that waste the most memory.
	short := append([]byte{0x93, 6, 0, 0xdc, 0, 60}, bytes.Repeat(slices.Concat(
		[]byte{0x98, 1, 2, 3, 4, 5, 0xa0, 0, 0xdc, 0x20, 0}, bytes.Repeat([]byte{1}, 2*rpc.MaxWords),
		[]byte{0x98, 1, 2, 3, 4, 5, 0xa0, 0, 0x92, 1, 1}), 30)...)
	f.Add(short)
	f.Fuzz(func(t *testing.T, frame []byte) {
		if len(frame) > rpc.MaxFrame {
			return
		}
		var messages []rpc.Message
		var err error
		frugal(t, frame, func(frame []byte) { messages, err = rpc.DecodeMessages(frame) })
		if err != nil {
			return
		}
		again := rpc.EncodeMessages(0, messages)[4:]
		if len(again) > 512<<10 {
			return // short words are encoded longer, and may not fit
		}
		got, err := rpc.DecodeMessages(again)
		if err != nil || !reflect.DeepEqual(got, messages) {
			t.Errorf("%+v became %+v, %v", messages, got, err)
		}
	})
}

// recorded is a connection on which the peer sends the same bytes whatever it receives.
type recorded struct {
	net.Conn
	*bytes.Reader
}

func (r recorded) Read(p []byte) (int, error)     { return r.Reader.Read(p) }
func (recorded) Write(p []byte) (int, error)      { return len(p), nil }
func (recorded) SetReadDeadline(time.Time) error  { return nil }
func (recorded) SetWriteDeadline(time.Time) error { return nil }

func FuzzHandshake(f *testing.F) {
	for _, keys := range []string{"", "a"} {
		f.Add(keys, slices.Concat(clientHello(1), clientProof(string(make([]byte, 32)))))
		f.Add(keys, []byte{0, 0, 0, 5, 0xdd, 0xff, 0xff, 0xff, 0xff})
		f.Add(keys, []byte{0, 0, 0, 5, 0x93, 2, 2, 0xa1, 'x'})
	}
	f.Fuzz(func(t *testing.T, keys string, sent []byte) {
		cfg := rpc.Config{Self: nodeB, Keys: keyring(keys)}
		if peer, err := rpc.GreetClient(cfg, recorded{Reader: bytes.NewReader(sent)}); err == nil {
			t.Errorf("%+v was accepted, whatever the server's number", peer)
		}
		if err := rpc.GreetServer(cfg, recorded{Reader: bytes.NewReader(sent)}, nodeA); err == nil {
			t.Error("the server was accepted, whatever the client's number")
		}
	})
}
