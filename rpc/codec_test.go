package rpc_test

import (
	"bytes"
	"encoding/hex"
	"math"
	"reflect"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"weir/leaky"
	"weir/rpc"
)

// wire decodes the hex of a frame. Spaces and groups are for readers.
func wire(tb testing.TB, groups ...string) []byte {
	tb.Helper()
	b, err := hex.DecodeString(strings.ReplaceAll(strings.Join(groups, ""), " ", ""))
	if err != nil {
		tb.Fatal(err)
	}
	return b
}

// If this test fails, raise Protocol, because running nodes do not understand the new frames.
func TestFramesAreStable(t *testing.T) {
	request := &rpc.DecideRequest{Hop: 1, Action: leaky.Refund, Failed: rpc.Node{Name: "c", Boot: 9}, Groups: [][]leaky.Check{{
		{Partition: 5, Fingerprint: 0x0102030405060708, Rule: mustRule(t, leaky.Bucket, 60, 10*time.Second), Cost: 1},
		{Partition: 1020, Fingerprint: math.MaxUint64, Rule: mustRule(t, leaky.Quota, 100, time.Hour)},
	}}}
	reply := &rpc.DecideReply{Groups: []rpc.GroupResult{
		{Degraded: true, Results: []leaky.Result{
			{Allowed: true, Remaining: 59, ResetAfter: 166666666},
			{Never: true, Remaining: 300, RetryAfter: time.Millisecond, ResetAfter: time.Hour},
		}},
		{NotHolder: true, Holder: "b"},
	}}
	tests := []struct {
		name string
		got  []byte
		want []byte
	}{
		{"request", rpc.EncodeRequest(7, request), wire(t,
			"0000003c", "97 03 07 01 02 a163 09", "91 92",
			"97 05 cf0102030405060708 00 3c cf00000002540be400 01 00",
			"97 cd03fc cfffffffffffffffff 01 64 cf00000346 30b8a000 00 00")},
		{"all or nothing", rpc.EncodeRequest(7, &rpc.DecideRequest{Action: leaky.TakeAll, Groups: [][]leaky.Check{{
			{Partition: 5, Fingerprint: 6, Rule: mustRule(t, leaky.Cooldown, 1, time.Second), Cost: 1},
			{Partition: 5, Fingerprint: 7, Rule: mustRule(t, leaky.Lockout, 5, time.Second), Cost: 1, PeekOnly: true},
		}}}), wire(t,
			"00000021", "97 03 07 00 04 a0 00", "91 92",
			"97 05 06 03 01 ce3b9aca00 01 00",
			"97 05 07 02 05 ce3b9aca00 01 01")},
		{"a changed bucket", rpc.EncodeRequest(7, &rpc.DecideRequest{Groups: [][]leaky.Check{{{
			Partition: 5, Fingerprint: 6, Rule: mustRule(t, leaky.Bucket, 5, time.Second), Cost: 1, Shadow: true,
			Former: leaky.Former{Fingerprint: 8, Window: time.Millisecond},
		}}}}), wire(t,
			"0000001b", "97 03 07 00 00 a0 00", "91 91",
			"99 05 06 00 05 ce3b9aca00 01 02 08 ce000f4240")},
		{"peek", rpc.EncodeRequest(300, &rpc.DecideRequest{Action: leaky.Peek}), wire(t,
			"0000000a", "97 03 cd012c 00 01 a0 00", "90")},
		{"reply", rpc.EncodeReply(7, 1_700_000_000_000_000_000, reply), wire(t,
			"00000033", "95 04 07 cf17979cfe362a0000 00", "92",
			"93 02 a0 92", "94 01 3b 00 ce09ef21aa", "94 02 cd012c ce000f4240 cf00000346 30b8a000",
			"93 01 a162 90")},
		{"messages", rpc.EncodeMessages(0, []rpc.Message{
			{Kind: 1, Flags: 255, Partition: 1020, Epoch: 300, Number: 7, Node: rpc.Node{Name: "b", Boot: 3}, Words: []rpc.Word{
				{Fingerprint: 0x0102030405060708, Word: 1_700_000_000_000_000_000}, {Fingerprint: 5}}},
			{Kind: 2},
		}), wire(t,
			"00000040", "93 06 00 92",
			"98 01 ccff cd03fc cd012c 07 a162 03", "94 cf0102030405060708 cf17979cfe362a0000", "cf0000000000000005 cf0000000000000000",
			"98 02 00 00 00 00 a0 00 90")},
		{"error", rpc.EncodeText(7, 0, rpc.CodeOverloaded, "busy"), wire(t,
			"0000000a", "95 04 07 00 05 a462757379")},
		{"query", rpc.EncodeQuery(7, "x", "yz"), wire(t, "00000008", "94 05 07 a178 a2797a")},
		{"answer", rpc.EncodeText(7, 5, 0, "yz"), wire(t, "00000008", "95 04 07 05 00 a2797a")},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			if !reflect.DeepEqual(tt.got, tt.want) {
				t.Errorf("got  %x\nwant %x", tt.got, tt.want)
			}
		})
	}
}

func genChecks(t *rapid.T) []leaky.Check {
	return rapid.SliceOfN(rapid.Custom(func(t *rapid.T) leaky.Check {
		kind := rapid.SampledFrom([]leaky.Kind{leaky.Bucket, leaky.Quota, leaky.Lockout, leaky.Cooldown, leaky.CooldownStart}).Draw(t, "kind")
		limit := int64(1)
		if kind < leaky.Cooldown {
			limit = rapid.Int64Range(1, leaky.MaxCount).Draw(t, "limit")
		}
		window := rapid.Int64Range(int64(leaky.MinWindow), int64(leaky.MaxWindow)).Draw(t, "window")
		rule, err := leaky.NewRule(kind, limit, time.Duration(window))
		if err != nil {
			t.Fatal(err)
		}
		check := leaky.Check{
			Partition:   rapid.Uint32().Draw(t, "partition"),
			Fingerprint: rapid.Uint64Min(1).Draw(t, "fingerprint"),
			Rule:        rule,
			Cost:        rapid.Int64Min(0).Draw(t, "cost"),
			PeekOnly:    rapid.Bool().Draw(t, "look only"),
			Shadow:      rapid.Bool().Draw(t, "shadow"),
		}
		if rapid.Bool().Draw(t, "changed") {
			check.Former = leaky.Former{Fingerprint: rapid.Uint64().Draw(t, "former"), Window: time.Duration(window)}
		}
		return check
	}), 1, 8).Draw(t, "checks")
}

func genNode(t *rapid.T) rpc.Node {
	if rapid.Bool().Draw(t, "nobody") {
		return rpc.Node{}
	}
	return rpc.Node{Name: rapid.StringN(1, 60, rpc.MaxName).Draw(t, "name"), Boot: rapid.Uint64().Draw(t, "boot")}
}

// genEither draws two booleans, at most one of which is true.
func genEither(t *rapid.T) (one, two bool) {
	which := rapid.IntRange(0, 2).Draw(t, "which")
	return which == 1, which == 2
}

func TestDecodesEncodedRequests(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		id := rapid.Uint64().Draw(t, "id")
		req := &rpc.DecideRequest{
			Hop:    rapid.Uint8().Draw(t, "hop"),
			Failed: genNode(t),
			Groups: make([][]leaky.Check, rapid.IntRange(1, 20).Draw(t, "sequences")),
		}
		req.Action = leaky.Action(rapid.IntRange(0, int(leaky.TakeAll)).Draw(t, "mode"))
		for i := range req.Groups {
			req.Groups[i] = genChecks(t)
		}
		gotID, got, err := rpc.DecodeRequest(rpc.EncodeRequest(id, req)[4:])
		if err != nil {
			t.Fatal(err)
		}
		if gotID != id || !reflect.DeepEqual(got, req) {
			t.Fatalf("got %d %+v, want %d %+v", gotID, got, id, req)
		}
	})
}

func TestDecodesEncodedReplies(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		id := rapid.Uint64().Draw(t, "id")
		clock := rapid.Int64Min(0).Draw(t, "clock")
		reply := new(rpc.DecideReply)
		for range rapid.IntRange(0, 20).Draw(t, "outcomes") {
			o := rpc.GroupResult{Holder: rapid.StringN(0, 60, rpc.MaxName).Draw(t, "holder")}
			o.NotHolder, o.Degraded = genEither(t)
			for range rapid.IntRange(0, 8).Draw(t, "results") {
				allowed := rapid.Bool().Draw(t, "allowed")
				full := rapid.Bool().Draw(t, "full")
				o.Results = append(o.Results, leaky.Result{
					Allowed:    allowed,
					Never:      !allowed && !full && rapid.Bool().Draw(t, "never"),
					NoCapacity: full,
					Remaining:  rapid.Int64Min(0).Draw(t, "remaining"),
					RetryAfter: time.Duration(rapid.Int64Min(0).Draw(t, "retry after")),
					ResetAfter: time.Duration(rapid.Int64Min(0).Draw(t, "reset after")),
				})
			}
			reply.Groups = append(reply.Groups, o)
		}
		gotID, gotClock, got, err := rpc.DecodeReply(rpc.EncodeReply(id, clock, reply)[4:])
		if err != nil {
			t.Fatal(err)
		}
		if gotID != id || gotClock != clock || !reflect.DeepEqual(got, reply) {
			t.Fatalf("got %d %d %+v, want %d %d %+v", gotID, gotClock, got, id, clock, reply)
		}
	})
}

// The code relies on this and does not check it.
func TestLargestRequestAndReplyFitFrame(t *testing.T) {
	rule := mustRule(t, leaky.Bucket, leaky.MaxLimit, leaky.MaxWindow)
	req := &rpc.DecideRequest{Groups: make([][]leaky.Check, rpc.MaxGroups)}
	reply := &rpc.DecideReply{Groups: make([]rpc.GroupResult, rpc.MaxGroups)}
	for i := range rpc.MaxGroups {
		for range rpc.MaxChecks / rpc.MaxGroups {
			req.Groups[i] = append(req.Groups[i],
				leaky.Check{Partition: math.MaxUint32, Fingerprint: math.MaxUint64, Rule: rule, Cost: math.MaxInt64, PeekOnly: true, Former: leaky.Former{Fingerprint: math.MaxUint64, Window: leaky.MaxWindow}})
			reply.Groups[i].Results = append(reply.Groups[i].Results,
				leaky.Result{Never: true, Remaining: math.MaxInt64, RetryAfter: math.MaxInt64, ResetAfter: math.MaxInt64})
		}
		reply.Groups[i].Holder = strings.Repeat("x", rpc.MaxName)
	}
	for name, frame := range map[string][]byte{
		"request": rpc.EncodeRequest(math.MaxUint64, req),
		"reply":   rpc.EncodeReply(math.MaxUint64, math.MaxInt64, reply),
	} {
		if len(frame)-4 > rpc.MaxFrame {
			t.Errorf("%s: %d bytes, a frame has at most %d", name, len(frame)-4, rpc.MaxFrame)
		}
	}
	if _, _, err := rpc.DecodeRequest(rpc.EncodeRequest(1, req)[4:]); err != nil {
		t.Errorf("request: %v", err)
	}
	if _, _, _, err := rpc.DecodeReply(rpc.EncodeReply(1, 1, reply)[4:]); err != nil {
		t.Errorf("reply: %v", err)
	}
}

func TestRefusesTruncatedFrames(t *testing.T) {
	frames := map[string][]byte{
		"request": rpc.EncodeRequest(7, request(t, 5))[4:],
		"reply":   rpc.EncodeReply(7, 1, &rpc.DecideReply{Groups: []rpc.GroupResult{{Holder: "b", Results: make([]leaky.Result, 2)}}})[4:],
		"text":    rpc.EncodeText(7, 1, rpc.CodeInternal, "why")[4:],
		"messages": rpc.EncodeMessages(0, []rpc.Message{
			{Kind: 1, Node: nodeB, Words: []rpc.Word{{Fingerprint: 1, Word: 2}, {Fingerprint: 3, Word: 4}}}, {Number: 1000}})[4:],
	}
	for name, frame := range frames {
		for n := range frame {
			if decode(name, frame[:n]) == nil {
				t.Errorf("%s: no error after %d of %d bytes", name, n, len(frame))
			}
		}
		if err := decode(name, frame); err != nil {
			t.Errorf("%s: whole: %v", name, err)
		}
		if err := decode(name, append(frame, 0)); err == nil {
			t.Errorf("%s: no error with a byte too many", name)
		}
	}
}

func decode(name string, frame []byte) (err error) {
	switch name {
	case "request":
		_, _, err = rpc.DecodeRequest(frame)
	case "reply":
		_, _, _, err = rpc.DecodeReply(frame)
	case "text":
		_, _, _, err = rpc.DecodeText(frame)
	case "messages":
		_, err = rpc.DecodeMessages(frame)
	}
	return err
}

// The error names the field.
func TestRefusesBadValues(t *testing.T) {
	const good = "97 05 01 00 3c ce3b9aca00 01 00" // 60 per second
	tests := []struct{ what, name, frame, want string }{
		{"request", "good", "97 03 07 00 00 a0 00 91 91" + good, ""},
		{"request", "fingerprint 0", "97 03 07 00 00 a0 00 91 91 97 05 00 00 3c ce3b9aca00 01 00", "fingerprint"},
		{"request", "negative cost", "97 03 07 00 00 a0 00 91 91 97 05 01 00 3c ce3b9aca00 ff 00", "cost"},
		{"request", "cost of 2^63", "97 03 07 00 00 a0 00 91 91 97 05 01 00 3c ce3b9aca00 cf8000000000000000 00", "cost"},
		{"request", "signed cost", "97 03 07 00 00 a0 00 91 91 97 05 01 00 3c ce3b9aca00 d3ffffffffffffffff 00", "cost"},
		{"request", "nil cost", "97 03 07 00 00 a0 00 91 91 97 05 01 00 3c ce3b9aca00 c0 00", "cost"},
		{"request", "float cost", "97 03 07 00 00 a0 00 91 91 97 05 01 00 3c ce3b9aca00 cb3ff0000000000000 00", "cost"},
		{"request", "lockout of limit 0", "97 03 07 00 00 a0 00 91 91 97 05 01 02 00 ce3b9aca00 01 00", "limit"},
		{"request", "limit too high", "97 03 07 00 00 a0 00 91 91 97 05 01 00 ce3b9aca01 ce3b9aca00 01 00", "limit"},
		{"request", "interval under 1µs", "97 03 07 00 00 a0 00 91 91 97 05 01 00 ce3b9aca00 ce3b9aca00 01 00", "window/limit"},
		{"request", "window 0", "97 03 07 00 00 a0 00 91 91 97 05 01 00 3c 00 01 00 c2c2c2c2", "window"},
		{"request", "unknown kind", "97 03 07 00 00 a0 00 91 91 97 05 01 7f 3c ce3b9aca00 01 00", "kind"},
		{"request", "partition of 2^32", "97 03 07 00 00 a0 00 91 91 97 cf0000000100000000 01 00 3c ce3b9aca00 01 00", "partition"},
		{"request", "hop 256", "97 03 07 cd0100 00 a0 00 91 91" + good, "hop"},
		{"request", "action is a boolean", "97 03 07 00 c3 a0 00 91 91" + good, "action"},
		{"request", "unknown action", "97 03 07 00 08 a0 00 91 91" + good, "action"},
		{"request", "check of 8", "97 03 07 00 00 a0 00 91 91 98 05 01 00 3c ce3b9aca00 01 00 00", "former window"},
		{"request", "check of 11 that neither waits nor pauses", "97 03 07 00 00 a0 00 91 91 9b 05 01 00 3c ce3b9aca00 01 00 00 00 00 00", "rule"},
		{"request", "check of 12", "97 03 07 00 00 a0 00 91 91 9c 05 01 00 3c ce3b9aca00 01 00 00 00 00 00 00", "check"},
		{"request", "unknown flag of a check", "97 03 07 00 00 a0 00 91 91 97 05 01 00 3c ce3b9aca00 01 08", "flags"},
		{"request", "a former bucket", "97 03 07 00 00 a0 00 91 91 99 05 01 00 3c ce3b9aca00 01 00 01 ce3b9aca00", ""},
		{"request", "a former window of 0", "97 03 07 00 00 a0 00 91 91 99 05 01 00 3c ce3b9aca00 01 00 01 00", "former window"},
		{"request", "failed name of 257 bytes", "97 03 07 00 00 da0101" + strings.Repeat("61", 257) + "00 91 91" + good, "failed"},
		{"request", "failed is nil", "97 03 07 00 00 c0 01 91 91" + good, "failed"},
		{"request", "empty group", "97 03 07 00 00 a0 00 91 90" + strings.Repeat("00", 20), "checks"},
		{"request", "nil group", "97 03 07 00 00 a0 00 91 c0" + strings.Repeat("00", 20), "checks"},
		{"request", "more checks than bytes", "97 03 07 00 00 a0 00 91 92" + good, "checks"},
		{"request", "2049 groups", "97 03 07 00 00 a0 00 dc0801" + strings.Repeat("91"+good, 2049), "groups"},
		{"request", "8193 checks", "97 03 07 00 00 a0 00 91 dc2001" + strings.Repeat(good, 8193), "checks"},
		{"reply", "good", "95 04 07 01 00 91 93 00 a0 91 94 01 00 00 00", ""},
		{"reply", "unknown flag", "95 04 07 01 00 91 93 04 a0 91 94 01 00 00 00", "flags"},
		{"reply", "not owner is a boolean", "95 04 07 01 00 91 93 c3 a0 91 94 01 00 00 00", "flags"},
		{"reply", "unknown flag of a result", "95 04 07 01 00 91 93 00 a0 91 94 cc80 00 00 00", "flags"},
		{"reply", "negative remaining", "95 04 07 01 00 91 93 00 a0 91 94 01 ff 00 00", "remaining"},
		{"reply", "holder of 257 bytes", "95 04 07 01 00 91 93 01 da0101" + strings.Repeat("61", 257) + "90", "holder"},
		{"reply", "holder longer than the frame", "95 04 07 01 00 91 93 01 d920 90", "holder"},
		{"messages", "good", "93 06 00 91 98 01 02 03 04 05 a161 06 92 07 08", ""},
		{"messages", "none", "93 06 00 90", ""},
		{"messages", "fingerprint 0", "93 06 00 91 98 01 02 03 04 05 a161 06 92 00 08", "fingerprint"},
		{"messages", "negative word", "93 06 00 91 98 01 02 03 04 05 a161 06 92 07 ff", "word"},
		{"messages", "word of 2^63", "93 06 00 91 98 01 02 03 04 05 a161 06 92 07 cf8000000000000000", "word"},
		{"messages", "half a word", "93 06 00 91 98 01 02 03 04 05 a161 06 92 07 cf80000000000000", "word"},
		{"messages", "no word", "93 06 00 91 98 01 02 03 04 05 a161 06 91 07", "bytes after the last element"},
		{"messages", "nil words", "93 06 00 91 98 01 02 03 04 05 a161 06 c0", "words"},
		{"messages", "kind 256", "93 06 00 91 98 cd0100 02 03 04 05 a161 06 92 07 08", "kind"},
		{"messages", "flags 256", "93 06 00 91 98 01 cd0100 03 04 05 a161 06 92 07 08", "flags"},
		{"messages", "partition of 2^32", "93 06 00 91 98 01 02 cf0000000100000000 04 05 a161 06 90", "partition"},
		{"messages", "name of 257 bytes", "93 06 00 91 98 01 02 03 04 05 da0101" + strings.Repeat("61", 257) + "06 90", "node"},
		{"messages", "7 elements", "93 06 00 91 97 01 02 03 04 05 a161 06 92 07 08", "message"},
		{"messages", "more messages than bytes", "93 06 00 92 98 01 02 03 04 05 a161 06 90", "messages"},
		{"messages", "4097 words", "93 06 00 91 98 01 02 03 04 05 a161 06 dc2002" + strings.Repeat("07", 8194), "words"},
		{"messages", "8193 messages", "93 06 00 dc2001" + strings.Repeat("98 01 02 03 04 05 a0 00 90", 8193), "messages"},
		{"text", "unknown code", "95 04 07 00 09 a0", "code"},
	}
	for _, tt := range tests {
		t.Run(tt.what+"/"+tt.name, func(t *testing.T) {
			err := decode(tt.what, wire(t, tt.frame))
			switch {
			case tt.want == "" && err != nil:
				t.Errorf("got %v", err)
			case tt.want != "" && (err == nil || !strings.Contains(err.Error(), tt.want)):
				t.Errorf("got error %v, want one naming %q", err, tt.want)
			}
		})
	}
}

// Otherwise a malicious peer that guesses the id would change the text while it is written.
func TestAnswerLeavesQueryUnchanged(t *testing.T) {
	got, err := rpc.EncodeAnsweredQuery(1, "subject", "question", "answer")
	if want := rpc.EncodeQuery(1, "subject", "question"); err != nil || !bytes.Equal(got, want) {
		t.Errorf("the query becomes %q, want %q; %v", got, want, err)
	}
}
