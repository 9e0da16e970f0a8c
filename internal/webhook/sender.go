// Package webhook posts events to one receiver, as the Standard Webhooks specification describes.
// Events wait in memory until the receiver accepts them, so it may get one twice, and in any order.
//
// A notice has the timestamp of the request that has caused it. Its field used is the count after that request, and its limit
// includes the customer's overrides. Its key names the customer, even if the bucket is not reported, but lacks e-mail and network
// addresses. The wording of its text may change. A threshold gets a new ID in each period, under each limit, and each time it is
// armed again.
//
// A failed delivery is retried after 1, 2, 4 seconds and so on, and then every 10 minutes. The sender obeys Retry-After up to an
// hour, and drops an event that gets a 410. An event that has waited a minute is a fault. If no other node adopts the queue of a
// stopping node, that node keeps delivering for most of the remaining --drain-timeout. It then saves the undelivered events if it
// has a snapshot, and otherwise logs their IDs.
//
// The URL and its host are never logged. A user:password@ in it becomes basic authentication.
package webhook

import (
	"cmp"
	"context"
	"log/slog"
	"maps"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

const (
	maxQueued  = 10_000 // events, including those in flight
	workers    = 8      // goroutines for first attempts; retries have as many again
	firstDelay = time.Second
	maxDelay   = 10 * time.Minute
	retryFor   = 72 * time.Hour
	idsInALine = 100 // IDs of dropped events in one log line
)

// Config configures a Sender.
type Config struct {
	URL       string // URL must pass [ValidateURL].
	UserAgent string
	Log       *slog.Logger
	// FullLog gets the IDs of the events that a stop drops. It is needed if Log leaves out repeated messages. The default is Log.
	FullLog   *slog.Logger
	Transport http.RoundTripper // Transport defaults to the network, through the proxy that the environment names.
}

// Sender delivers events in the background. It is safe for concurrent use.
type Sender struct {
	config  Config
	client  *http.Client
	secrets atomic.Pointer[Secrets]

	// fresh carries events to their first attempt, and due to a retry. Retries have their own workers, so that events which
	// make the receiver hang do not hold up new ones. Each channel has capacity for all events.
	fresh, due chan *event
	cancel     context.CancelFunc
	running    sync.WaitGroup

	mu          sync.Mutex        // mu protects the fields below.
	queued      map[string]*event // queued has the events that the receiver has not accepted yet, by ID. It includes those in flight.
	pausedUntil time.Time         // pausedUntil delays all attempts after the receiver has signalled that it is overloaded.
	emptied     chan struct{}     // emptied is nil before Close. From then on, it is closed when the queue is empty.
	abandoned   []*event          // abandoned has the events whose last attempt has failed during Close.
	stats       Stats

	leaving   bool // leaving says that HandOver has begun, so the Sender adopts no events.
	forgotten int  // forgotten counts the events that were handed over. They may still be in a channel, so they count against maxQueued.
}

// event is an event in the queue. Sender.mu guards the fields from failures on.
type event struct {
	id       string
	body     []byte
	since    time.Time   // since is when the event was first queued, here or at the Sender that handed it over.
	failures int         // failures counts this Sender's failed attempts.
	timer    *time.Timer // timer starts the next attempt. It is nil before the first failure.

	forgotten bool // forgotten says that another Sender has adopted the event.
}

// Stats describes the deliveries of a Sender. Its texts contain no part of the URL.
type Stats struct {
	Delivered, Dropped uint64 // Delivered and Dropped count events.
	Failures           uint64 // Failures counts failed attempts.
	Queued             int    // Queued is the number of events that the receiver has not accepted yet.
	Failing            int    // Failing is the number of queued events that have failed more than once.

	LastFailure string // LastFailure is the cause of the last failed attempt.
	LastDrop    string // LastDrop is the cause for which an event was last dropped, at DroppedAt.
	DroppedAt   time.Time
}

// New starts a Sender. The caller must close it.
func New(config Config) *Sender {
	ctx, cancel := context.WithCancel(context.Background())
	s := &Sender{
		config: config, client: newClient(config.Transport), cancel: cancel,
		fresh: make(chan *event, maxQueued), due: make(chan *event, maxQueued), queued: make(map[string]*event),
	}
	s.SetSecrets(nil)
	for range workers {
		s.running.Go(func() { s.work(ctx, s.fresh) })
		s.running.Go(func() { s.work(ctx, s.due) })
	}
	return s
}

// SetSecrets replaces the secrets that sign all further attempts. Without any, requests have no signature.
func (s *Sender) SetSecrets(secrets Secrets) { s.secrets.Store(&secrets) }

// Send queues an event with a JSON body, unless its ID is queued already. It never waits for the
// receiver: if the queue is full, it drops the event.
func (s *Sender) Send(id string, body []byte) {
	s.mu.Lock()
	cause := ""
	switch {
	case s.queued[id] != nil:
	case s.emptied != nil:
		cause = "the node stops"
	case s.capacity() == 0:
		cause = "the queue is full"
	default:
		s.enqueue(&event{id: id, body: body, since: time.Now()})
	}
	s.mu.Unlock()
	if cause != "" {
		s.Drop(id, cause)
	}
}

// capacity returns how many further events fit. The caller must hold s.mu.
func (s *Sender) capacity() int { return maxQueued - len(s.queued) - s.forgotten }

// enqueue adds an event that fits. The caller must hold s.mu.
func (s *Sender) enqueue(e *event) {
	s.queued[e.id] = e
	s.fresh <- e
}

// Stats returns the current statistics. They are zero for a nil Sender.
func (s *Sender) Stats() Stats {
	if s == nil {
		return Stats{}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	stats := s.stats
	stats.Queued = len(s.queued)
	return stats
}

// LongestWait returns how long the oldest event has been queued, or 0. The Sender may be nil.
func (s *Sender) LongestWait() (longest time.Duration) {
	if s == nil {
		return 0
	}
	now := time.Now()
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, e := range s.queued {
		longest = max(longest, now.Sub(e.since))
	}
	return longest
}

func (s *Sender) work(ctx context.Context, events <-chan *event) {
	for {
		select {
		case <-ctx.Done():
			return
		case e := <-events:
			if s.isForgotten(e) {
				continue
			}
			last := s.awaitTurn(ctx)
			failed := s.post(ctx, e)
			if failed != nil && ctx.Err() != nil {
				return // Close will return the event as undelivered.
			}
			s.finish(e, failed, last)
		}
	}
}

func (s *Sender) isForgotten(e *event) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return e.forgotten
}

// awaitTurn waits while the receiver is overloaded. It reports whether Close had begun before the wait, which makes this attempt
// the last.
func (s *Sender) awaitTurn(ctx context.Context) (last bool) {
	s.mu.Lock()
	pause, last := time.Until(s.pausedUntil), s.emptied != nil
	s.mu.Unlock()
	if pause > 0 {
		select {
		case <-ctx.Done():
		case <-time.After(pause):
		}
	}
	return last
}

// finish counts the outcome of an attempt, and schedules the next attempt if there should be one.
func (s *Sender) finish(e *event, failed *failure, last bool) {
	s.mu.Lock()
	if e.forgotten {
		s.mu.Unlock()
		return
	}
	if failed == nil {
		s.stats.Delivered++
		s.remove(e)
		s.mu.Unlock()
		return
	}
	s.stats.Failures++
	s.stats.LastFailure = failed.cause
	if e.failures++; e.failures == 2 {
		s.stats.Failing++
	}
	if failed.overloaded {
		s.pausedUntil = time.Now().Add(firstDelay)
	}
	giveUp := failed.final || time.Since(e.since) >= retryFor
	switch {
	case giveUp:
		s.remove(e)
	case last:
		s.remove(e)
		s.abandoned = append(s.abandoned, e)
	case s.emptied != nil:
		s.due <- e
	default:
		e.timer = time.AfterFunc(max(backoff(e.failures), failed.retryAfter), func() { s.due <- e })
	}
	s.mu.Unlock()
	if giveUp {
		s.Drop(e.id, failed.cause)
	} else if !last {
		s.config.Log.Warn("a webhook failed, and will be sent again", "event", e.id, "error", failed.cause,
			"hint", "check the receiver")
	}
}

// backoff returns the delay after a number of failures. It doubles up to maxDelay, and has up to a quarter of jitter.
func backoff(failures int) time.Duration {
	delay := min(firstDelay<<min(failures-1, 20), maxDelay)
	return delay - rand.N(delay/4)
}

// remove takes an event off the queue. The caller must hold s.mu.
func (s *Sender) remove(e *event) {
	delete(s.queued, e.id)
	if e.failures >= 2 {
		s.stats.Failing--
	}
	if s.emptied != nil && len(s.queued) == 0 {
		close(s.emptied)
	}
}

// Drop counts and logs an event that will never be delivered.
func (s *Sender) Drop(id, cause string) {
	s.mu.Lock()
	s.stats.Dropped++
	s.stats.LastDrop, s.stats.DroppedAt = cause, time.Now()
	s.mu.Unlock()
	s.config.Log.Warn("a webhook was dropped", "event", id, "error", cause,
		"hint", droppedHint)
}

const droppedHint = "weir usage --above lists the customers that have reached a threshold"

// Close tries each queued event once more, until the context ends. It returns the events that it could not deliver, the oldest
// first. The caller must save them, or pass them to [Sender.DropAtStop]. Close must be called only once.
func (s *Sender) Close(ctx context.Context) (undelivered []Pending) {
	s.mu.Lock()
	s.emptied = make(chan struct{})
	if len(s.queued) == 0 {
		close(s.emptied)
	}
	for _, e := range s.queued {
		if e.timer != nil && e.timer.Stop() {
			s.due <- e
		}
	}
	s.mu.Unlock()
	select {
	case <-s.emptied:
	case <-ctx.Done():
	}
	s.cancel()
	s.running.Wait()
	s.client.CloseIdleConnections()

	s.mu.Lock()
	defer s.mu.Unlock()
	events := slices.AppendSeq(s.abandoned, maps.Values(s.queued))
	slices.SortFunc(events, byAge)
	for _, e := range events {
		undelivered = append(undelivered, e.pending())
	}
	clear(s.queued)
	s.stats.Failing = 0
	return undelivered
}

// DropAtStop counts the events that [Sender.Close] has returned as dropped, and logs all their IDs.
func (s *Sender) DropAtStop(events []Pending) {
	if len(events) == 0 {
		return
	}
	var lost []string
	for _, e := range events {
		lost = append(lost, e.ID)
	}
	s.mu.Lock()
	s.stats.Dropped += uint64(len(lost))
	s.mu.Unlock()
	s.config.Log.Warn("stopped before all webhooks were delivered", "dropped", len(lost),
		"hint", droppedHint)
	slices.Sort(lost)
	for ids := range slices.Chunk(lost, idsInALine) {
		cmp.Or(s.config.FullLog, s.config.Log).Warn("webhooks dropped at the stop", "events", strings.Join(ids, ","))
	}
}
