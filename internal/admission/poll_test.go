package admission

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestCallsThatNeverWaitFillTheQueueWhileMoreHaveArrived(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := &front{Queue: NewSized(4, busy)}
		hasReadAll := make(chan struct{})
		f.poll = func() { <-hasReadAll }
		for range 10 {
			f.send(1, Call{Host: "a"})
		}
		f.send(1, Call{Host: "b"})
		same(t, "half the limit before the poll, and the limit during it", f.started(), "aaaaaa")
		time.Sleep(100 * ms)
		same(t, "overloaded", f.Overloaded(0), true)
		close(hasReadAll)
		f.calls.Wait()
		same(t, "served at the end", len(f.started()), 11)
		same(t, "units that still run", f.running, 0)
	})
}

func TestEveryPollEnds(t *testing.T) {
	q := NewSized(2, busy)
	q.ReadAhead()
	for range 1000 {
		ticket := q.Join(Call{Host: "a"})
		same(t, "admitted", ticket.Wait(), true)
		ticket.Finish()
	}
}
