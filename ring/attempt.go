package ring

import (
	"sync"
	"time"
)

// attempt runs a job in the background, one run at a time. A run that times out doubles the timeout of the next run. Only one
// goroutine may use an attempt.
type attempt struct {
	// timeout is the time that the next run gets.
	timeout time.Duration
	// most is the longest that timeout can become.
	most time.Duration
	// result receives the outcome of a run. It is nil unless a run is under way, or has ended and is not yet collected.
	result chan outcome
	// err is the error of the last run that await or poll has collected. Before the first, it is what the creator has set.
	err error
}

// outcome says how a run has ended.
type outcome struct {
	err error
	// timedOut says that the run has failed after its whole timeout, so that the next run gets more time.
	timedOut bool
}

func (a *attempt) running() bool { return a.result != nil }

// begin starts a run. The attempt must not be running.
func (a *attempt) begin(runs *sync.WaitGroup, job func(timeout time.Duration) error) {
	result := make(chan outcome, 1)
	a.result = result
	timeout := a.timeout
	runs.Go(func() {
		began := time.Now()
		err := job(timeout)
		result <- outcome{err, err != nil && time.Since(began) >= timeout}
	})
}

// await waits for the run until stop is closed, and reports whether the run has ended. A run that has not ended goes on.
func (a *attempt) await(stop <-chan struct{}) bool {
	select {
	case o := <-a.result:
		a.end(o)
		return true
	case <-stop:
		return a.poll()
	}
}

// poll is await without waiting.
func (a *attempt) poll() bool {
	select {
	case o := <-a.result:
		a.end(o)
		return true
	default:
		return false
	}
}

func (a *attempt) end(o outcome) {
	a.result = nil
	a.err = o.err
	if o.timedOut {
		a.timeout = min(2*a.timeout, a.most)
	}
}
