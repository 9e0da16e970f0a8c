package recordsync

import (
	"cmp"
	"context"
	"sync"
	"time"

	"weir/cluster/internal/membership"
	"weir/internal/records"
)

const (
	noteDelay    = 100 * time.Millisecond // noteDelay is how long notes gather before they are written.
	pushNotesFor = 500 * time.Millisecond // pushNotesFor limits a push. A peer that takes longer pulls the notes later.

	maxNotes     = 1 << 16
	maxNoteBytes = 16 << 20
)

// Note queues a change of a record, and never waits. Within a moment the node writes it, unless the set has the same value and
// expiry already, or the table is full. Note returns false if the queue is full. It always accepts an urgent record.
func (s *Store) Note(r records.Record) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	isFull := len(s.notes) >= maxNotes || s.noteBytes >= maxNoteBytes
	if isFull && !r.Urgent { // A caller notes each urgent record only once, so their number is limited.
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

// writeNotes writes the notes in batches. It waits for neither disk nor peers, or the queue would overflow meanwhile.
func (s *Store) writeNotes(ctx context.Context) {
	var pushes sync.WaitGroup // At most pushNotesFor/noteDelay pushes run at a time.
	defer pushes.Wait()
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
		entries := s.applyNotes()
		pushes.Go(func() { s.pushToAll(ctx, entries) })
	}
}

// PushNotes writes the queued notes now.
func (s *Store) PushNotes(ctx context.Context) { s.pushToAll(ctx, s.applyNotes()) }

// pushToAll pushes entries to all living peers. Each peer gets one batch at a time, so that names do not crowd a narrow link. A
// peer pulls the entries that it has missed, at the latest in [Store.Gather].
func (s *Store) pushToAll(ctx context.Context, entries []records.Entry) {
	if len(entries) == 0 || len(s.greetedPeers()) == 0 {
		return
	}
	b := s.newBatch(entries)
	s.unshared.add(b)
	ctx, cancel := context.WithTimeout(ctx, pushNotesFor)
	defer cancel()
	var calls sync.WaitGroup
	for p, turn := range s.turnsOfLiving() {
		calls.Go(func() {
			select {
			case turn <- struct{}{}:
				if s.Push(ctx, p, entries) {
					s.unshared.remove(b)
				}
				<-turn
			case <-ctx.Done():
			}
		})
	}
	calls.Wait()
}

// turnsOfLiving returns a channel for each living peer, which holds a value while notes are pushed to it.
func (s *Store) turnsOfLiving() map[membership.Peer]chan struct{} {
	s.mu.Lock()
	defer s.mu.Unlock()
	turns := make(map[membership.Peer]chan struct{})
	for _, p := range membership.Living(s.members) {
		turns[p] = cmp.Or(s.turns[p], make(chan struct{}, 1))
	}
	s.turns = turns
	return turns
}

func (s *Store) answerFlush(ctx context.Context, _ string) (string, error) {
	s.PushNotes(ctx)
	return "", nil
}
