package blocks

import (
	"cmp"
	"encoding/binary"
	"errors"
	"hash/fnv"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"weir/internal/records"
)

const (
	// MaxEntries limits the size of a set, so that one message can carry all of it.
	MaxEntries = 4096
	// MaxNote is the most bytes that the reason of a block, the character 0 and the operator's name may have together.
	MaxNote = 128
	// MaxDuration is the longest duration of a block.
	MaxDuration = 30 * 24 * time.Hour
)

// clockSlack is how much the remaining duration of an entry from another node may exceed MaxDuration. Longer ones are cut.
const clockSlack = int64(time.Hour)

// ErrFull means that MaxEntries callers are blocked.
var ErrFull = errors.New("4096 callers are blocked already")

// Entry is the latest change to the block of one caller.
type Entry struct {
	Caller    uint64 // Caller is the hash of the caller, and never 0.
	Change    Change
	Until     int64  // Until is the end of the block, on the clock of the node that stores the entry. It is 0 if the block was lifted.
	KeepUntil int64  // KeepUntil is when the entry can be dropped, because no older block of this caller lasts longer.
	Reason    string // Reason never has the character 0.
	BlockedBy string // BlockedBy names the operator.
}

// Change identifies one change to the block of a caller.
type Change struct {
	At int64  // At is an instant on the clock of the node that made the change, but always after the previous change.
	By uint64 // By is the boot number of that node, or 0 if the entry was restored from a file.
}

func (c Change) compare(other Change) int { return records.Change(c).Compare(records.Change(other)) }

func (e *Entry) blocks(now int64) bool { return now < e.Until }

// merge merges two entries for the same caller. The later change wins.
//
// Two copies of the same change can have different ends. Between running nodes, the earlier end is right, because a slow message
// or a paused machine can only delay an end. Between copies from files, the later end wins, because a clock that was ahead at the
// restart must not end a block.
func merge(a, b Entry) Entry {
	keepUntil := max(a.KeepUntil, b.KeepUntil)
	switch order := a.Change.compare(b.Change); {
	case order < 0:
		a = b
	case order > 0:
	case a.Change.By == 0:
		a.Until = max(a.Until, b.Until)
	default:
		a.Until = min(a.Until, b.Until)
	}
	a.KeepUntil = keepUntil
	return a
}

// Set is the set of blocks that one node knows. The zero Set is empty. It is safe for concurrent
// use.
type Set struct {
	mu      sync.Mutex
	entries map[uint64]Entry // entries has the entry of each caller. mu protects it.
	// ends has the end of each blocked caller's block, for readers without the lock. Each change replaces the map.
	ends atomic.Pointer[map[uint64]int64]
}

// Remaining returns the remaining duration of a caller's block, or 0. It takes no lock.
func (s *Set) Remaining(caller uint64, now int64) time.Duration {
	if ends := s.ends.Load(); ends != nil {
		if until, ok := (*ends)[caller]; ok {
			return max(0, time.Duration(until-now))
		}
	}
	return 0
}

// IsEmpty reports whether no caller was blocked when the set last changed or dropped its expired entries. It takes no lock.
func (s *Set) IsEmpty() bool {
	ends := s.ends.Load()
	return ends == nil || len(*ends) == 0
}

// Block blocks a caller from now on, and replaces an earlier block. It returns the entry to
// send to the other nodes. boot is the boot number of this node.
func (s *Set) Block(caller uint64, now int64, boot uint64, lasts time.Duration, reason, by string) (Entry, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if before := s.entries[caller]; !before.blocks(now) && len(s.blocked(now)) >= MaxEntries {
		return Entry{}, ErrFull
	}
	return s.change(Entry{Caller: caller, Until: now + int64(lasts), Reason: reason, BlockedBy: by}, now, boot), nil
}

// Unblock ends the block of a caller. It returns an entry even if this node knows of no
// block, because another node may know one.
func (s *Set) Unblock(caller uint64, now int64, boot uint64) (e Entry, wasBlocked bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	before := s.entries[caller]
	return s.change(Entry{Caller: caller}, now, boot), before.blocks(now)
}

// change stores e as this node's latest change for its caller, and returns the stored entry.
func (s *Set) change(e Entry, now int64, boot uint64) Entry {
	e.Change = Change{At: now, By: boot}
	e.KeepUntil = now + int64(MaxDuration) // Another node may have just blocked the caller for so long.
	if before, known := s.entries[e.Caller]; known {
		e.Change = Change(records.Change(e.Change).After(records.Change(before.Change), maxInstant))
		e = merge(before, e)
	}
	s.add([]Entry{e}, now)
	return e
}

// state is the part of an entry that two nodes compare.
type state struct {
	Change
	blocks bool
}

func (e *Entry) state(now int64) state { return state{e.Change, e.blocks(now)} }

// Merge adds the entries of another node. If others is that node's whole set, missing has the entries to send back: those that
// the other node lacks, and those for which only one of the two nodes blocks the caller.
func (s *Set) Merge(others []Entry, now int64) (missing []Entry) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.add(others, now)
	theirs := make(map[uint64]state, len(others))
	for _, e := range others {
		theirs[e.Caller] = e.state(now)
	}
	for _, e := range s.entries {
		if e.state(now) != theirs[e.Caller] {
			missing = append(missing, e)
		}
	}
	return missing
}

// Restore adds entries from a file. The time since they were saved comes from the wall clock, which may be wrong after a restart.
// So Restore makes each entry lose against the change that it was saved from, and the original entry of a node that kept running
// replaces it.
func (s *Set) Restore(saved []Entry, now int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for i := range saved {
		saved[i].Change.By = 0
	}
	s.add(saved, now)
}

// DropExpired drops the entries that are no longer needed.
func (s *Set) DropExpired(now int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.add(nil, now)
}

// add merges entries into the set, and drops those that are no longer needed. The caller must hold mu, as for all unexported
// methods below.
func (s *Set) add(entries []Entry, now int64) {
	// An expired entry must not win over a new one with an earlier clock, so drop it first.
	maps.DeleteFunc(s.entries, func(_ uint64, e Entry) bool { return e.KeepUntil <= now })
	if s.entries == nil {
		s.entries = make(map[uint64]Entry)
	}
	latest := now + int64(MaxDuration) + clockSlack
	for _, e := range entries {
		if e.KeepUntil <= now {
			continue
		}
		e.Until, e.KeepUntil = min(e.Until, latest), min(e.KeepUntil, latest)
		if own, known := s.entries[e.Caller]; known {
			e = merge(own, e)
		}
		s.entries[e.Caller] = e
	}
	s.dropExcess(now)
	ends := s.blocked(now)
	s.ends.Store(&ends)
}

// dropExcess drops entries beyond MaxEntries: first those without a block, then the
// oldest. A set can grow too large when two halves of a split cluster meet again.
func (s *Set) dropExcess(now int64) {
	if len(s.entries) <= MaxEntries {
		return
	}
	all := s.sorted()
	slices.SortFunc(all, func(a, b Entry) int {
		if a.blocks(now) != b.blocks(now) {
			if b.blocks(now) {
				return -1
			}
			return 1
		}
		return cmp.Or(a.Change.compare(b.Change), cmp.Compare(a.Caller, b.Caller))
	})
	for _, e := range all[:len(all)-MaxEntries] {
		delete(s.entries, e.Caller)
	}
}

// Entries returns all entries, sorted by caller.
func (s *Set) Entries() []Entry {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.sorted()
}

func (s *Set) sorted() []Entry {
	return slices.SortedFunc(maps.Values(s.entries), func(a, b Entry) int { return cmp.Compare(a.Caller, b.Caller) })
}

// blocked returns the blocked callers and the ends of their blocks.
func (s *Set) blocked(now int64) map[uint64]int64 {
	blocked := make(map[uint64]int64)
	for caller, e := range s.entries {
		if e.blocks(now) {
			blocked[caller] = e.Until
		}
	}
	return blocked
}

// Digest returns a hash of all changes and of which callers are blocked at now. It does
// not depend on the node's clock otherwise.
func (s *Set) Digest(now int64) uint64 {
	digest := fnv.New64a()
	var b []byte
	for _, e := range s.Entries() {
		b = binary.BigEndian.AppendUint64(b[:0], e.Caller)
		b = binary.BigEndian.AppendUint64(b, uint64(e.Change.At))
		b = binary.BigEndian.AppendUint64(b, e.Change.By)
		if e.blocks(now) {
			b = append(b, 1)
		}
		_, _ = digest.Write(b) // Writing to a hash never fails.
	}
	return digest.Sum64()
}
