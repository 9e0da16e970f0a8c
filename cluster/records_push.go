package cluster

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"time"

	"weir/internal/features"
	"weir/internal/records"
	"weir/rpc"
)

const (
	// diskTimeout is how long a write waits for a disk, or for a busy peer to take a page.
	diskTimeout = 5 * time.Second
	// diskTimePerEntry extends the wait for a disk, and that for the remaining peers.
	diskTimePerEntry = 50 * time.Microsecond
	// stragglerTimeout is how long a durable write waits for the remaining peers.
	stragglerTimeout = 250 * time.Millisecond
	// noteDelay is how long notes gather before they are written.
	noteDelay = 100 * time.Millisecond

	// pushPage is the size of a push in bytes. The peer merges one in about two milliseconds, and the connection
	// keeps its buffers for it.
	pushPage = 32 << 10

	maxNotes     = 1 << 16
	maxNoteBytes = 16 << 20
)

// The first byte of a push.
const (
	pushChunk = "p" // a chunk of entries follows
	pushSync  = "s" // nothing follows; the peer answers when its disk has all records
)

// The answers to a push.
const (
	pushedToMemory = "memory"
	pushedToDisk   = "disk"
	pushedBusy     = "busy" // the disk needs longer than a query may take; ask again
)

// Storage says how safe a write is.
type Storage string

// The kinds of storage. Nodes go on copying a write after the answer, so it may become safer.
const (
	Durable  Storage = "durable"  // on the disks of two nodes, or of the only one
	OneDisk  Storage = "one_disk" // no second node with a working disk could be reached
	InMemory Storage = "memory"   // no node with a working disk could be reached
)

// Written is the outcome of a write of records.
type Written struct {
	Storage   Storage
	Unreached int // other members that have not confirmed the write; they fetch it later
}

// WriteRecords applies a batch of changes on all nodes, and returns when it is on the disks of two. If that is
// impossible, the write still applies, and the result says so. After an error nothing has changed: it is an
// [*OlderMemberError], [records.ErrFull] or [records.ErrInvalid].
func (c *Cluster) WriteRecords(ctx context.Context, batch []records.Record) (Written, error) {
	if err := c.gate.Check(ctx, features.Records); err != nil {
		return Written{}, err
	}
	entries, err := c.records.set.Write(batch, c.self.Boot)
	if err != nil {
		return Written{}, err
	}
	m := c.members.Load()
	disks, reached := c.replicate(ctx, m.living(), entries)
	written := Written{Unreached: len(m.byName) - reached} // failed members count: they may only be cut off
	single := len(m.byName) == 0 && c.config.Expect <= 1 && !c.Alone()
	switch stats := &c.records.stats; {
	case disks >= 2 || disks == 1 && single:
		written.Storage = Durable
		stats.Durable.Add(1)
	case disks == 1:
		written.Storage = OneDisk
		stats.OneDisk.Add(1)
	default:
		written.Storage = InMemory
		stats.InMemory.Add(1)
	}
	return written, nil
}

// replicate saves entries here and on the peers at the same time. It returns the number of disks that have
// them, and of peers that have them at least in memory.
func (c *Cluster) replicate(ctx context.Context, peers []*peer, entries []records.Entry) (disks, reached int) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	type outcome struct{ reached, onDisk bool }
	outcomes := make(chan outcome, 1+len(peers))
	var calls sync.WaitGroup
	defer calls.Wait()
	extension := time.Duration(len(entries)) * diskTimePerEntry
	patience := diskTimeout + extension
	calls.Go(func() {
		ctx, cancel := context.WithTimeout(ctx, patience)
		defer cancel()
		outcomes <- outcome{onDisk: c.syncRecords(ctx) == nil}
	})
	for _, p := range peers {
		calls.Go(func() {
			reached := c.pushEntries(ctx, p, entries)
			outcomes <- outcome{reached, reached && c.syncPeer(ctx, p, patience)}
		})
	}
	for range cap(outcomes) {
		o := <-outcomes
		if o.reached {
			reached++
		}
		if o.onDisk {
			if disks++; disks == 2 {
				defer time.AfterFunc(stragglerTimeout+extension, cancel).Stop()
			}
		}
	}
	return disks, reached
}

// pushEntries reports whether the peer has merged all entries. It repeats a page while the peer is only busy.
func (c *Cluster) pushEntries(ctx context.Context, p *peer, entries []records.Entry) bool {
	if !p.takesRecords() {
		return false
	}
	for chunk := range records.Chunks(slices.Values(entries), pushPage) {
		if _, err := c.queryPatiently(ctx, p, subjectPush, pushChunk+string(chunk)); err != nil {
			return false
		}
	}
	return true
}

// syncPeer reports whether the peer has all its records on its disk.
func (c *Cluster) syncPeer(ctx context.Context, p *peer, patience time.Duration) bool {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	for ctx.Err() == nil {
		if answer, _ := c.queryPatiently(ctx, p, subjectPush, pushSync); answer != pushedBusy {
			if answer == pushedToDisk {
				p.keepsRecords.Store(true)
			}
			return answer == pushedToDisk
		}
	}
	return false
}

// queryPatiently repeats a query that times out, as long as the peer answers heartbeats.
func (c *Cluster) queryPatiently(ctx context.Context, p *peer, subject, text string) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, diskTimeout)
	defer cancel()
	for {
		answer, err := p.messages.Query(ctx, subject, text) // package rpc counts errors
		if rpc.CodeOf(err) != rpc.CodeTimeout || ctx.Err() != nil || c.peers.Silent(c.now(), p.node) {
			return answer, err
		}
	}
}

// takesRecords reports whether the peer is known to understand queries about records.
func (p *peer) takesRecords() bool { return p.has(features.Records) }

func (c *Cluster) answerPush(ctx context.Context, text string) (string, error) {
	if text == pushSync {
		ctx, cancel := context.WithTimeout(ctx, rpc.DefaultTimeout/2)
		defer cancel()
		switch err := c.syncRecords(ctx); {
		case err == nil:
			return pushedToDisk, nil
		case errors.Is(err, context.DeadlineExceeded):
			return pushedBusy, nil
		}
		return pushedToMemory, nil
	}
	chunk, ok := strings.CutPrefix(text, pushChunk)
	entries, err := records.Decode(chunk)
	if !ok || err != nil {
		return "", &rpc.Error{Code: rpc.CodeInvalid, Text: "malformed records"}
	}
	c.records.set.Merge(entries)
	return pushedToMemory, nil
}

// NoteRecord queues a change, and never waits. Within a moment the node writes it, unless the set has the same
// value and expiry already, or the table is full. NoteRecord reports false if the queue is full.
func (c *Cluster) NoteRecord(r records.Record) bool {
	s := &c.records
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.notes) >= maxNotes || s.noteBytes >= maxNoteBytes {
		s.stats.DroppedNotes.Add(1)
		return false
	}
	s.notes, s.noteBytes = append(s.notes, r), s.noteBytes+len(r.Key)+len(r.Value)
	if len(s.notes) == 1 {
		select {
		case s.noted <- struct{}{}:
		default:
		}
	}
	return true
}

// applyNotes moves the queued notes into the set, and returns the entries to push.
func (c *Cluster) applyNotes() []records.Entry {
	s := &c.records
	s.applying.Lock()
	defer s.applying.Unlock()
	s.mu.Lock()
	notes := s.notes
	s.notes, s.noteBytes = nil, 0
	s.mu.Unlock()
	entries, refused := s.set.Offer(notes, c.self.Boot)
	s.stats.DroppedNotes.Add(uint64(refused))
	return entries
}

// writeNotes writes the notes in batches. It waits for no disk, and only briefly for peers.
func (c *Cluster) writeNotes(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-c.records.noted:
		}
		select {
		case <-ctx.Done():
			return
		case <-time.After(noteDelay):
		}
		c.pushNotes(ctx)
	}
}

func (c *Cluster) pushNotes(ctx context.Context) {
	entries := c.applyNotes()
	pushing, cancel := context.WithTimeout(ctx, sendTimeout/2)
	defer cancel()
	var calls sync.WaitGroup
	for _, p := range c.members.Load().living() {
		calls.Go(func() { c.pushEntries(pushing, p, entries) })
	}
	calls.Wait()
}

// FlushNotes brings the notes of all members into this node's set. It waits up to [Cluster.QueryTimeout] for them.
func (c *Cluster) FlushNotes(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, c.QueryTimeout())
	defer cancel()
	var calls sync.WaitGroup
	calls.Go(func() { c.pushNotes(ctx) })
	for _, p := range c.members.Load().living() {
		if !p.takesRecords() {
			continue
		}
		calls.Go(func() {
			if _, err := p.messages.Query(ctx, subjectFlush, ""); err == nil {
				_, _ = c.pullFrom(ctx, p, records.Tables()...) // an earlier push may still be on its way
			}
		})
	}
	calls.Wait()
}

func (c *Cluster) answerFlush(ctx context.Context, _ string) (string, error) {
	c.pushNotes(ctx)
	return "", nil
}
