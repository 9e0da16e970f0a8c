package weir

import (
	"net/http"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// stoppable is a client whose only node hangs until it is resumed.
type stoppable struct {
	t       *testing.T
	client  *Client
	resumed atomic.Bool
}

func newStoppable(t *testing.T, w *world) *stoppable {
	s := &stoppable{t: t}
	w.serve("a", func(w http.ResponseWriter, r *http.Request) {
		if s.resumed.Load() {
			time.Sleep(time.Millisecond)
			allowAll(w, r)
		} else {
			hang(w, r)
		}
	})
	s.client = w.client(Config{}, "a")
	return s
}

// uncounted makes so many calls at once, and returns how many of them no node has answered.
func (s *stoppable) uncounted(calls int) int64 {
	var away atomic.Int64
	var callers sync.WaitGroup
	for range calls {
		callers.Go(func() {
			all, err := s.client.DecideAll(s.t.Context(), []Request{request})
			if err != nil {
				s.t.Error(err)
			} else if all[0].Away {
				away.Add(1)
			}
		})
	}
	callers.Wait()
	return away.Load()
}

func TestSequentialCallerStopsWaitingForHungNode(t *testing.T) {
	simulate(t, func(t *testing.T, w *world) {
		s := newStoppable(t, w)
		same(t, "20 requests", elapsed(func() {
			for range 20 {
				same(t, "uncounted", s.uncounted(1), 1)
			}
		}), maxTimeouts*DefaultTimeout)
		synctest.Wait()
		s.resumed.Store(true)
		time.Sleep(skipTime)
		same(t, "the request that starts the test", s.uncounted(1), 1)
		time.Sleep(2 * time.Millisecond)
		same(t, "the retry", s.uncounted(1), 0)
		same(t, "after it", s.uncounted(10), 0)
	})
}

func TestAnsweredTestPermitsOneRetry(t *testing.T) {
	simulate(t, func(t *testing.T, w *world) {
		k := newWorker(w, Config{}, "a")
		k.change(func() { k.Hang = "a" })
		k.work(10, time.Second)
		k.change(func() { k.Hang, k.hungTakes = "", "a" })
		k.work(1, busy)
		var waited atomic.Int64
		var callers sync.WaitGroup
		for range 10 {
			callers.Go(func() { waited.Add(int64(k.work(1, 0).waited)) })
			time.Sleep(busy)
		}
		callers.Wait()
		same(t, "requests that waited", waited.Load(), 1)
	})
}

func TestCallsThatTimeOutTogetherOpenNothing(t *testing.T) {
	simulate(t, func(t *testing.T, w *world) {
		s := newStoppable(t, w)
		same(t, "during the stall", s.uncounted(10), 10)
		s.resumed.Store(true)
		same(t, "after it", s.uncounted(10), 0)
	})
}

func TestIdleClientForgetsThatNodeHung(t *testing.T) {
	simulate(t, func(t *testing.T, w *world) {
		s := newStoppable(t, w)
		for range maxTimeouts {
			s.uncounted(1)
		}
		time.Sleep(time.Minute)
		same(t, "a node that still hangs", elapsed(func() { s.uncounted(10); s.uncounted(10) }), DefaultTimeout)
		s.resumed.Store(true)
		time.Sleep(time.Minute)
		same(t, "a node that is back", s.uncounted(10), 0)
	})
}
