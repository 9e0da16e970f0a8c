package membership

import (
	"encoding/binary"
	"fmt"
	"time"

	"weir/cluster/snapshot"
	"weir/internal/records/blocks"
	"weir/rpc"
)

// Local describes this node. Its fields never change.
type Local struct {
	Self   rpc.Node
	Origin snapshot.Origin // Origin identifies the cluster in files.
	Clock  func() int64    // Clock reads the deciding clock, which words refer to.
	// Wall reads the wall clock, by which files are dated and records expire.
	Wall func() time.Time
	// Blocks has the callers that operators have blocked, which snapshots and backups include.
	Blocks *blocks.Set
	Closed <-chan struct{} // Closed is closed when the cluster closes.
}

// SavingClock reads both clocks for a file that is being saved. It reads the deciding clock first, so that time between the
// readings makes counts fuller, not emptier.
func (l Local) SavingClock() snapshot.Clock {
	at := l.Clock()
	return snapshot.Clock{Deciding: at, Wall: l.Wall().UnixNano()}
}

// LoadingClock reads both clocks for a file that is being loaded. It reads the wall clock first, so that time between the
// readings makes counts fuller, not emptier.
func (l Local) LoadingClock() snapshot.Clock {
	wall := l.Wall().UnixNano()
	return snapshot.Clock{Deciding: l.Clock(), Wall: wall}
}

const _ = uint(snapshot.MaxText - blocks.MaxText) // This compiles only if the text can hold all blocks.

// Text returns the text of a snapshot or a backup: the size of the blocks, the blocks, and the note. The note is opaque here; the
// limiter keeps its calendars and former windows in it.
func (l Local) Text(note string, clock snapshot.Clock) string {
	blocked := l.Blocks.Encode(l.Blocks.Entries(), clock.Deciding)
	text := string(binary.AppendUvarint(nil, uint64(len(blocked)))) + blocked + note
	return text[:min(len(text), snapshot.MaxText)]
}

// ParseText returns the blocks and the note of a [Local.Text]. It shortens the blocks by the time that has passed since the text
// was saved.
func ParseText(text string, saved, now snapshot.Clock) (blocked []blocks.Entry, note string, err error) {
	size, read := binary.Uvarint([]byte(text[:min(len(text), binary.MaxVarintLen64)]))
	if read <= 0 || size > uint64(len(text)-read) {
		return nil, "", fmt.Errorf("%w: the list of blocks is cut", snapshot.ErrDamaged)
	}
	passed, _ := now.Since(saved)
	_, blocked, err = blocks.Decode(text[read:][:size], now.Deciding-int64(passed))
	return blocked, text[read:][size:], err
}
