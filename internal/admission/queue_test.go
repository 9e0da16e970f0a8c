package admission

import (
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

const ms = time.Millisecond

func same[T comparable](t *testing.T, what string, got, want T) {
	t.Helper()
	if got != want {
		t.Errorf("%s: got %v, want %v", what, got, want)
	}
}

func busy() bool { return false }

// front serves calls that each take the same time.
type front struct {
	*Queue
	work  time.Duration
	calls sync.WaitGroup

	mu     sync.Mutex
	served string // the hosts, in order
}

func (f *front) send(n int, call Call) {
	for range n {
		f.calls.Go(func() {
			ticket := f.Join(call)
			defer ticket.Finish()
			if !ticket.Wait() {
				return
			}
			f.mu.Lock()
			f.served += call.Host
			f.mu.Unlock()
			time.Sleep(f.work)
		})
	}
	synctest.Wait()
}

func (f *front) started() string {
	synctest.Wait()
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.served
}

func TestIdleTimeStartsFewLongBodies(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := &front{Queue: NewSized(128, func() bool { return true }), work: time.Second}
		f.send(100, Call{Host: "a", Bytes: 12 << 10})
		same(t, "at once", len(f.started()), 10)
		time.Sleep(100 * ms)
		same(t, "later", len(f.started()), 15)
		f.calls.Wait()
	})
}

func TestStartsMoreOnlyWhileIdle(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var idle atomic.Bool
		f := &front{Queue: NewSized(4, idle.Load), work: time.Second}
		f.send(40, Call{Host: "a"})
		time.Sleep(99 * ms)
		same(t, "while busy", len(f.started()), 4)
		same(t, "overloaded", f.Overloaded(time.Second), false)
		idle.Store(true)
		time.Sleep(ms)
		same(t, "after an idle millisecond", len(f.started()), 6)
		time.Sleep(100 * ms)
		same(t, "at most", len(f.started()), 32)
		same(t, "overloaded", f.Overloaded(time.Second), true)
		f.calls.Wait()
		same(t, "overloaded afterwards", f.Overloaded(time.Second), false)
		same(t, "running", f.running, 0)
	})
}

func TestHostsTakeTurns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := &front{Queue: NewSized(1, busy), work: ms}
		f.send(100, Call{Host: "a"})
		f.send(2, Call{Host: "b"})
		f.calls.Wait()
		same(t, "calls before those of b", strings.Index(f.served, "bb"), 1+quantum)
	})
}

func TestLongListsDoNotHoldUpShortCalls(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := &front{Queue: NewSized(64, busy), work: 10 * ms}
		f.send(100, Call{Host: "a", Bytes: 15 << 10})
		same(t, "lists at once", len(f.started()), 4)
		began := time.Now()
		ticket := f.Join(Call{Host: "a"})
		ticket.Wait()
		ticket.Finish()
		same(t, "wait", time.Since(began), 10*ms)
		f.calls.Wait()
	})
}

func TestFullQueueTurnsTheHeaviestSenderAway(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := &front{Queue: NewSized(1, busy), work: ms}
		f.send(1+32, Call{Host: "a", Bytes: 1 << 20})
		same(t, "waiting and turned away", fmt.Sprint(f.Stats()), "32 0")
		f.send(3, Call{Host: "b", Bytes: 1 << 20})
		same(t, "waiting and turned away", fmt.Sprint(f.Stats()), "32 3")
		f.calls.Wait()
		same(t, "served", fmt.Sprint(strings.Count(f.served, "a"), strings.Count(f.served, "b")), "30 3")
	})
}

func TestFullQueueTurnsTheNewestCallAway(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q := NewSized(1, busy)
		var tickets []Ticket
		for range 4 { // one runs, and two fill the queue
			tickets = append(tickets, q.Join(Call{Bytes: maxBytes / 2}))
		}
		var admitted []bool
		for _, ticket := range tickets {
			admitted = append(admitted, ticket.Wait())
			ticket.Finish()
			ticket.Finish() // releases nothing more
		}
		same(t, "admitted", fmt.Sprint(admitted), "[true true true false]")
		same(t, "running units and calls", fmt.Sprint(q.running, q.calls), "0 0")
	})
}

func TestCallThatStartsAtOnceAllocatesNothing(t *testing.T) {
	q := NewSized(1, busy)
	same(t, "allocations", testing.AllocsPerRun(10, func() {
		ticket := q.Join(Call{})
		ticket.Finish()
	}), 0)
}

// Twice as many calls arrive as the node can answer. In strict order it would soon answer each just too late.
func TestAnswersInTimeWhileCallersLeave(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q := NewSized(1, busy)
		var calls sync.WaitGroup
		var inTime, late atomic.Int64
		for range 1000 {
			deadline := time.Now().Add(time.Second)
			left := func() bool { return time.Now().After(deadline) }
			calls.Go(func() {
				ticket := q.Join(Call{Caller: callerFunc(left)})
				defer ticket.Finish()
				ticket.Wait()
				if left() {
					return
				}
				time.Sleep(20*ms + 1)
				if left() {
					late.Add(1)
				} else {
					inTime.Add(1)
				}
			})
			time.Sleep(10 * ms)
		}
		calls.Wait()
		same(t, "answered in time, and too late", fmt.Sprint(inTime.Load(), late.Load()), "539 3")
	})
}

type callerFunc func() bool

func (f callerFunc) HasLeft() bool { return f() }
