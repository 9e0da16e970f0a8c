package webhook

import (
	"errors"
	"maps"
	"slices"
	"time"
)

// Pending is an event that one Sender hands to another, or that a node saves when it stops. Files hold its JSON.
type Pending struct {
	ID   string `json:"id"`
	Body []byte `json:"body"`
	// Since is when the event was first queued.
	Since time.Time `json:"since"`
}

func (e *event) pending() Pending { return Pending{e.id, e.body, e.since.UTC()} }

func byAge(a, b *event) int { return a.since.Compare(b.since) }

// handOverBytes is the size at which HandOver ends a list of events.
const handOverBytes = 32 << 10

// HandOver offers the queued events to accept, the oldest first and in small lists, until accept declines a list. The Sender
// forgets the accepted events, and returns their number. It adopts no events afterwards.
//
// Deliveries go on meanwhile, so the receiver may get an event from both senders.
func (s *Sender) HandOver(accept func([]Pending) bool) (count int) {
	s.mu.Lock()
	s.leaving = true
	events := slices.SortedFunc(maps.Values(s.queued), byAge)
	s.mu.Unlock()
	for len(events) > 0 {
		var list []Pending
		for size := 0; size < handOverBytes && len(list) < len(events); {
			e := events[len(list)]
			list = append(list, e.pending())
			size += len(e.id) + len(e.body)
		}
		if !accept(list) {
			break
		}
		count += s.forget(events[:len(list)])
		events = events[len(list):]
	}
	return count
}

// forget takes events off the queue, and returns how many were still on it.
func (s *Sender) forget(events []*event) (count int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, e := range events {
		if s.queued[e.id] != e {
			continue
		}
		if e.timer != nil {
			e.timer.Stop()
		}
		e.forgotten = true
		s.remove(e)
		count++
	}
	s.forgotten += count
	return count
}

// Adopt queues the events of another Sender: all of them, or none if it returns an error. An event keeps its age, so Adopt drops
// an event whose time for retries is over. A nil Sender returns an error.
func (s *Sender) Adopt(events []Pending) error {
	if s == nil {
		return errors.New("this node has no webhook")
	}
	expired, err := s.enqueueUnexpired(events)
	for _, id := range expired {
		s.Drop(id, "undelivered for three days")
	}
	return err
}

func (s *Sender) enqueueUnexpired(events []Pending) (expired []string, _ error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.leaving || s.emptied != nil {
		return nil, errors.New("this node stops")
	}
	if len(events) > s.capacity() {
		return nil, errors.New("the queue is full")
	}
	now := time.Now()
	for _, e := range events {
		age := max(now.Sub(e.Since), 0) // The other node's clock may be ahead.
		if age >= retryFor {
			expired = append(expired, e.ID)
		} else if s.queued[e.ID] == nil {
			s.enqueue(&event{id: e.ID, body: e.Body, since: now.Add(-age)})
		}
	}
	return expired, nil
}
