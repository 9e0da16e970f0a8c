package weir

import (
	"fmt"
	"runtime"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// In a flood, an answer that has arrived waits for a turn of its goroutine. One turn here takes at least 50 ms.
func TestTimeoutLeavesOutTheWaitBehindOtherGoroutines(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	var isOver atomic.Bool
	var flood sync.WaitGroup
	defer flood.Wait()
	defer isOver.Store(true)
	for range 50 {
		flood.Go(func() {
			for !isOver.Load() {
				for began := time.Now(); time.Since(began) < time.Millisecond; {
				}
				runtime.Gosched()
			}
		})
	}
	ctx, cancel := withTimeout(t.Context(), 10*time.Millisecond, nil)
	defer cancel()
	for range 3 { // to connect, to write, and to read
		runtime.Gosched()
	}
	if ctx.Err() != nil {
		t.Error("the timeout has ended within three turns")
	}
	<-ctx.Done()
}

// In a busy process, each turn takes as long as all other goroutines compute.
func TestTimeoutYieldsOnlyInItsLastStep(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		began := time.Now()
		var turns []time.Duration
		ctx, cancel := withYieldingTimeout(t.Context(), time.Second, nil, func() { turns = append(turns, time.Since(began)) })
		defer cancel()
		<-ctx.Done()
		if got := fmt.Sprint(turns); got != "[1s 1s 1s 1s]" {
			t.Errorf("it has yielded at %s", got)
		}
	})
}

// The answer to a ping waits for its turn, too. If it came too late, the call would go to another node and count twice.
func TestTimeoutIsExtendedByAnAnswerThatWaitsBehindOtherGoroutines(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		began := time.Now()
		var timeout atomic.Int64
		timeout.Store(int64(time.Second))
		extend := func(time.Duration) time.Duration { return time.Duration(timeout.Load()) }
		ctx, cancel := withYieldingTimeout(t.Context(), time.Second, extend, func() { timeout.Store(int64(2 * time.Second)) })
		defer cancel()
		<-ctx.Done()
		if took := time.Since(began); took != 2*time.Second {
			t.Errorf("it has ended after %s of virtual time", took)
		}
	})
}
