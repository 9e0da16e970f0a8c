package blocks_test

import (
	"encoding/hex"
	"errors"
	"reflect"
	"strings"
	"testing"
	"time"

	"weir/internal/records/blocks"
)

const hour = int64(time.Hour)

func TestBlockEndsWhenDueOrLifted(t *testing.T) {
	var s blocks.Set
	blocked := func(what string, now int64, want map[uint64]int64) {
		t.Helper()
		if got := s.Blocked(now); !reflect.DeepEqual(got, want) {
			t.Errorf("%s: %v, want %v", what, got, want)
		}
	}
	block := func(caller uint64, now int64, lasts time.Duration) {
		t.Helper()
		if _, err := s.Block(caller, now, 9, lasts, "", ""); err != nil {
			t.Fatal(err)
		}
	}
	blocked("none", 0, map[uint64]int64{})
	block(7, 100, time.Hour)
	block(8, 100, 2*time.Hour)
	blocked("two", 100, map[uint64]int64{7: 100 + hour, 8: 100 + 2*hour})
	blocked("one has ended", 100+hour, map[uint64]int64{8: 100 + 2*hour})
	block(8, 200, time.Hour)
	blocked("one is shortened", 200, map[uint64]int64{7: 100 + hour, 8: 200 + hour})
	if _, was := s.Unblock(7, 300, 9); !was {
		t.Error("the caller was not blocked")
	}
	if _, was := s.Unblock(7, 300, 9); was {
		t.Error("the caller is still blocked")
	}
	blocked("lifted", 300, map[uint64]int64{8: 200 + hour})
	block(7, 300, time.Hour) // at the very same instant
	blocked("blocked again", 300, map[uint64]int64{7: 300 + hour, 8: 200 + hour})
	blocked("two hours later", 100+2*hour, map[uint64]int64{})
	s.Merge(nil, 302+int64(blocks.MaxDuration))
	if left := s.Entries(); len(left) != 0 {
		t.Errorf("the set still holds %+v after the longest possible block", left)
	}
}

// many returns a full set of entries, for callers and instants first, first+step, …
func many(first, step int64) []blocks.Entry {
	entries := make([]blocks.Entry, blocks.MaxEntries)
	for i := range entries {
		at := first + int64(i)*step
		entries[i] = blocks.Entry{
			Caller: uint64(at), Change: blocks.Change{At: at, By: 9}, Until: at + hour, KeepUntil: at + hour,
			Reason: strings.Repeat("x", blocks.MaxNote-5), BlockedBy: "anna",
		}
	}
	return entries
}

// One node lifts a block while it cannot reach the node that has just extended it.
func TestLiftedBlockDoesNotReturn(t *testing.T) {
	var a, b blocks.Set
	for _, s := range []*blocks.Set{&a, &b} {
		if _, err := s.Block(7, 100, 9, time.Minute, "", ""); err != nil {
			t.Fatal(err)
		}
	}
	if _, err := a.Block(7, 200, 1, blocks.MaxDuration, "", ""); err != nil {
		t.Fatal(err)
	}
	b.Unblock(7, 300, 2)
	b.Merge(nil, 100+2*hour)
	b.Merge(a.Entries(), 100+2*hour)
	if ends := b.Blocked(100 + 2*hour); len(ends) != 0 {
		t.Errorf("blocked again: %v", ends)
	}
}

// A node that restarts from a file ends a block when a running node does, however wrong
// its clock is about the time since the file was saved.
func TestRestoredBlockEndsAsElsewhere(t *testing.T) {
	const minute = int64(time.Minute)
	for _, tt := range []struct {
		name   string
		passed int64 // between saving and restoring, as the restarted node believes
	}{
		{"right clock", minute}, {"ahead", 11 * minute}, {"behind", 0}, {"ahead by more than the longest block", int64(2 * blocks.MaxDuration)},
	} {
		t.Run(tt.name, func(t *testing.T) {
			var running, before, after blocks.Set
			if _, err := running.Block(7, 0, 9, 5*time.Minute, "spam", ""); err != nil {
				t.Fatal(err)
			}
			before.Merge(running.Entries(), 0)
			saved := before.Encode(before.Entries(), 0)

			now := minute
			_, entries, err := blocks.Decode(saved, now-tt.passed)
			if err != nil {
				t.Fatal(err)
			}
			after.Restore(entries, now)
			if after.Digest(now) == running.Digest(now) {
				t.Error("the digests are equal before the nodes have met")
			}
			if lacks := after.Merge(running.Entries(), now); len(lacks) != 0 {
				t.Errorf("the running node lacks %+v", lacks)
			}
			running.Merge(after.Entries(), now)
			for _, s := range []*blocks.Set{&running, &after} {
				if ends := s.Blocked(now); !reflect.DeepEqual(ends, map[uint64]int64{7: 5 * minute}) {
					t.Errorf("blocked until %v", ends)
				}
			}
		})
	}
}

// All nodes restart from files, and the clock of one is ahead. The latest end counts.
func TestClockAheadAfterRestartEndsNoBlock(t *testing.T) {
	const now = int64(1000)
	saved := func(ends int64) []blocks.Entry {
		return []blocks.Entry{{Caller: 7, Change: blocks.Change{At: 1, By: 9}, Until: ends, KeepUntil: now + hour}}
	}
	var right, ahead blocks.Set
	right.Restore(saved(now+5), now)
	ahead.Restore(saved(now-5), now)
	if right.Digest(now) == ahead.Digest(now) {
		t.Error("the digests are equal")
	}
	if lacks := right.Merge(ahead.Entries(), now); !reflect.DeepEqual(lacks, right.Entries()) {
		t.Errorf("the other node lacks %+v", lacks)
	}
	ahead.Merge(right.Entries(), now)
	for _, s := range []*blocks.Set{&right, &ahead} {
		if ends := s.Blocked(now); !reflect.DeepEqual(ends, map[uint64]int64{7: now + 5}) {
			t.Errorf("blocked until %v", ends)
		}
	}
}

// A paused node ends its blocks late. The first exchange after the right end corrects it.
func TestExchangeCorrectsLateEnd(t *testing.T) {
	entry := func(ends int64) []blocks.Entry {
		return []blocks.Entry{{Caller: 7, Change: blocks.Change{At: 1, By: 9}, Until: ends, KeepUntil: hour}}
	}
	var right, late blocks.Set
	right.Merge(entry(100), 0)
	late.Merge(entry(200), 0)
	if right.Digest(99) != late.Digest(99) {
		t.Error("the digests differ while both nodes block the caller")
	}
	if right.Digest(100) == late.Digest(100) {
		t.Error("the digests are equal though only one node blocks the caller")
	}
	late.Merge(right.Entries(), 100)
	if ends := late.Blocked(100); len(ends) != 0 {
		t.Errorf("blocked until %v", ends)
	}
}

// A full set still allows to change or lift the blocks that it has.
func TestFullSetRefusesNewBlocks(t *testing.T) {
	const now = blocks.MaxEntries
	var s blocks.Set
	s.Merge(many(1, 1), now)
	if n := len(s.Encode(s.Entries(), 0)); n != blocks.MaxText {
		t.Errorf("the full set has %d bytes, want %d", n, blocks.MaxText)
	}
	block := func(caller uint64) error {
		_, err := s.Block(caller, now, 9, time.Hour, "", "")
		return err
	}
	if err := block(blocks.MaxEntries + 1); !errors.Is(err, blocks.ErrFull) {
		t.Errorf("one more: %v", err)
	}
	if err := block(1); err != nil {
		t.Errorf("the first one again: %v", err)
	}
	s.Unblock(5, now, 9)
	if err := block(blocks.MaxEntries + 1); err != nil {
		t.Errorf("one more, in the place of another: %v", err)
	}
	if ends := s.Blocked(now); len(ends) != blocks.MaxEntries || len(s.Entries()) != blocks.MaxEntries {
		t.Errorf("%d callers are blocked, with %d entries, want %d", len(ends), len(s.Entries()), blocks.MaxEntries)
	}
}

// Two halves of a split cluster have each blocked as many callers as possible. When they
// meet, both keep the latest blocks.
func TestMergeOfFullSetsKeepsLatest(t *testing.T) {
	const now = 2 * blocks.MaxEntries
	var a, b blocks.Set
	a.Merge(many(1, 2), now)
	b.Merge(many(2, 2), now)
	b.Merge(a.Merge(b.Entries(), now), now)
	if a.Digest(now) != b.Digest(now) {
		t.Error("the digests differ")
	}
	left := a.Entries()
	if len(left) != blocks.MaxEntries || left[0].Caller != blocks.MaxEntries+1 || left[blocks.MaxEntries-1].Caller != 2*blocks.MaxEntries {
		t.Errorf("%d entries, from caller %d on", len(left), left[0].Caller)
	}
}

// Later versions must be able to decode this text.
func TestTextFormatIsStable(t *testing.T) {
	var s blocks.Set
	if _, err := s.Block(0xa1a2a3a4a5a6a7a8, 0x1000, 0xb1b2b3b4b5b6b7b8, 0x20, "spam", "anna"); err != nil {
		t.Fatal(err)
	}
	if _, err := s.Block(0xc1, 0x1000, 2, 0x30, "scum", ""); err != nil {
		t.Fatal(err)
	}
	s.Unblock(0xc1, 0x1000, 2)
	text := s.Encode(s.Entries(), 0x1010)
	want := strings.ReplaceAll("596875c7c55595da"+
		"00000000000000c1 0000000000001001 0000000000000002 0000000000000000 000935690741fff0 00"+
		"a1a2a3a4a5a6a7a8 0000000000001000 b1b2b3b4b5b6b7b8 0000000000000010 000935690741fff0 09 7370616d 00 616e6e61", " ", "")
	if got := hex.EncodeToString([]byte(text)); got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
	digest, back, err := blocks.Decode(text, 0x1010)
	if err != nil || digest != s.Digest(0x1010) || !reflect.DeepEqual(back, s.Entries()) {
		t.Errorf("%x %+v, %v", digest, back, err)
	}
}

// A note need not have an operator.
func TestDecodesEarlierText(t *testing.T) {
	text, err := hex.DecodeString(strings.ReplaceAll("0000000000000007"+
		"00000000000000c1 0000000000001000 0000000000000002 0000000000000010 0000000000000020 04 7370616d", " ", ""))
	if err != nil {
		t.Fatal(err)
	}
	_, got, err := blocks.Decode(string(text), 100)
	want := []blocks.Entry{{Caller: 0xc1, Change: blocks.Change{At: 0x1000, By: 2}, Until: 116, KeepUntil: 132, Reason: "spam"}}
	if err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("%+v, %v", got, err)
	}
}

// FuzzDecode checks that Decode refuses a text, or returns entries that can be encoded again.
func FuzzDecode(f *testing.F) {
	var s blocks.Set
	f.Add("", int64(0))
	f.Add(s.Encode(nil, 0), int64(0))
	if _, err := s.Block(7, 100, 9, time.Hour, "spam", ""); err != nil {
		f.Fatal(err)
	}
	s.Unblock(8, 100, 9)
	text := s.Encode(s.Entries(), 0)
	f.Add(text, int64(0))
	f.Add(text, -hour)
	f.Add(text[:len(text)-1], int64(1))
	f.Add(strings.Replace(text, "spam", "a\x00\x00b", 1), int64(1))
	f.Add(text+"x", int64(1))
	f.Fuzz(func(t *testing.T, text string, now int64) {
		now %= 1 << 61
		_, entries, err := blocks.Decode(text, now)
		if err != nil {
			return
		}
		if _, again, err := blocks.Decode(s.Encode(entries, now), now); err != nil || !reflect.DeepEqual(again, entries) {
			t.Errorf("got  %+v, %v\nwant %+v", again, err, entries)
		}
		var other blocks.Set
		other.Merge(entries, 100)
		for _, e := range other.Entries() {
			if e.Caller == 0 || e.KeepUntil <= 100 || len(e.Reason)+len(e.BlockedBy) > blocks.MaxNote {
				t.Errorf("%+v", e)
			}
		}
	})
}

// The entry comes from a clock at the very end of its range.
func TestUnblockAfterLatestPossibleChange(t *testing.T) {
	var s blocks.Set
	const last = 1<<62 - 1
	s.Merge([]blocks.Entry{{Caller: 7, Change: blocks.Change{At: last, By: 9}, Until: hour, KeepUntil: last}}, 0)
	if _, blocked := s.Unblock(7, 1, 9); !blocked {
		t.Error("the caller was not blocked")
	}
	if _, entries, err := blocks.Decode(s.Encode(s.Entries(), 0), 0); err != nil || len(entries) != 1 || entries[0].Until != 0 {
		t.Errorf("%+v, %v", entries, err)
	}
}
