package cluster

import (
	"encoding/binary"
	"fmt"
	"time"

	"weir/cluster/blocks"
	"weir/cluster/snapshot"
	"weir/leaky"
	"weir/ring"
)

// origin identifies this cluster in snapshots.
func (c *Cluster) origin() snapshot.Origin {
	return snapshot.Origin{HashKey: c.config.HashKey, Format: ring.Format, Partitions: ring.Partitions}
}

const _ = uint(snapshot.MaxText - blocks.MaxText) // compiles only if the text can hold all blocks

// Save writes the words of all partitions and copies on this node, and the blocks, to a
// file. It returns the number of words.
func (c *Cluster) Save(path string) (int, error) { return c.SaveWithNote(path, "") }

// SaveWithNote is Save with a text of the caller, which [Cluster.Restore] returns. It cuts the note
// where blocks and note together exceed [snapshot.MaxText].
func (c *Cluster) SaveWithNote(path, note string) (int, error) {
	at := c.clock() // before the wall clock, so that time between the readings makes buckets fuller, not emptier
	clock := snapshot.Clock{Deciding: at, Wall: c.config.Wall().UnixNano()}
	blocked := c.blocks.Encode(c.blocks.Entries(), at)
	text := string(binary.AppendUvarint(nil, uint64(len(blocked)))) + blocked + note
	text = text[:min(len(text), snapshot.MaxText)]
	n, err := snapshot.Save(path, c.origin(), clock, text, func(yield func(snapshot.Entry) bool) {
		var entries []snapshot.Entry
		for i := range c.partitions {
			entries = entries[:0] // a copy, so that no decision waits for the disk
			p := &c.partitions[i]
			p.mu.Lock()
			p.Range(at, func(fingerprint uint64, word leaky.Word) {
				entries = append(entries, snapshot.Entry{Partition: uint32(i), Fingerprint: fingerprint, Word: word})
			})
			p.mu.Unlock()
			for _, e := range entries {
				if !yield(e) {
					return
				}
			}
		}
	})
	if err != nil {
		return 0, fmt.Errorf("cluster: %w", err)
	}
	c.saved.Store(clock.Wall)
	return n, nil
}

// Saved returns the wall time of the last snapshot that this node has saved or loaded, or zero.
func (c *Cluster) Saved() time.Time {
	if at := c.saved.Load(); at != 0 {
		return time.Unix(0, at)
	}
	return time.Time{}
}

// Restore loads a snapshot, less the time that has passed since it was saved. Call it before
// Open. After an error the cluster is unchanged.
func (c *Cluster) Restore(path string) (snapshot.Info, error) {
	var entries []snapshot.Entry
	clock := snapshot.Clock{Wall: c.config.Wall().UnixNano()}
	at := c.clock() // after the wall clock, for the same reason as in Save
	clock.Deciding = at
	info, err := snapshot.Load(path, c.origin(), clock, func(e snapshot.Entry) { entries = append(entries, e) })
	if err != nil {
		return snapshot.Info{}, fmt.Errorf("cluster: %w", err)
	}
	size, read := binary.Uvarint([]byte(info.Text[:min(len(info.Text), binary.MaxVarintLen64)]))
	if read <= 0 || size > uint64(len(info.Text)-read) {
		return snapshot.Info{}, fmt.Errorf("cluster: %s: %w: the list of blocks is cut", path, snapshot.ErrDamaged)
	}
	_, blocked, err := blocks.Decode(info.Text[read:][:size], at-int64(info.Passed))
	if err != nil {
		return snapshot.Info{}, fmt.Errorf("cluster: %s: %w", path, err)
	}
	info.Note = info.Text[read:][size:]
	c.blocks.Restore(blocked, at)
	for _, e := range entries {
		p := &c.partitions[e.Partition]
		p.mu.Lock()
		p.Restore(e.Fingerprint, e.Word, at)
		p.mu.Unlock()
	}
	c.saved.Store(info.Saved.UnixNano())
	return info, nil
}
