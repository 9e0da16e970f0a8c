package recordsync

import (
	"context"
	"sync"
	"time"

	"weir/cluster/internal/mesh"
	"weir/internal/features"
	"weir/internal/records"
)

const (
	noteDelay    = 100 * time.Millisecond // how long notes gather before they are written
	pushNotesFor = 500 * time.Millisecond // a peer that takes longer pulls them later

	maxNotes     = 1 << 16
	maxNoteBytes = 16 << 20
)

// Note queues a change, and never waits. Within a moment the node writes it, unless the set has the same
// value and expiry already, or the table is full. Note reports false if the queue is full, which never holds an urgent record back.
func (s *Store) Note(r records.Record) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	isFull := len(s.notes) >= maxNotes || s.noteBytes >= maxNoteBytes
	if isFull && !r.Urgent { // a caller notes each urgent record only once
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
func (s *Store) applyNotes() []records.Entry {
	s.applying.Lock()
	defer s.applying.Unlock()
	s.mu.Lock()
	notes := s.notes
	s.notes, s.noteBytes = nil, 0
	s.mu.Unlock()
	entries, refused := s.set.Offer(notes, s.local.Self.Boot)
	s.stats.DroppedNotes.Add(uint64(refused))
	return entries
}

// writeNotes writes the notes in batches. It waits for no disk, and only briefly for peers.
func (s *Store) writeNotes(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-s.noted:
		}
		select {
		case <-ctx.Done():
			return
		case <-time.After(noteDelay):
		}
		s.PushNotes(ctx)
	}
}

// PushNotes writes the queued notes now.
func (s *Store) PushNotes(ctx context.Context) {
	entries := s.applyNotes()
	pushing, cancel := context.WithTimeout(ctx, pushNotesFor)
	defer cancel()
	var calls sync.WaitGroup
	for _, p := range mesh.Living(s.members) {
		calls.Go(func() { s.Push(pushing, p, entries) })
	}
	calls.Wait()
}

// FlushNotes brings the notes of all members into this node's set. It waits up to the timeout of a query for them.
func (s *Store) FlushNotes(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, s.queryTimeout)
	defer cancel()
	var calls sync.WaitGroup
	calls.Go(func() { s.PushNotes(ctx) })
	for _, p := range mesh.Living(s.members) {
		if !p.Has(features.Records) {
			continue
		}
		calls.Go(func() {
			if _, err := p.Query(ctx, subjectFlush, ""); err == nil {
				_, _ = s.pullFrom(ctx, p, records.Tables()...) // an earlier push may still be on its way
			}
		})
	}
	calls.Wait()
}

func (s *Store) answerFlush(ctx context.Context, _ string) (string, error) {
	s.PushNotes(ctx)
	return "", nil
}
