package weir

import (
	"runtime"
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

const floodSize = 50

// startFlood keeps the only CPU busy until the test ends. It counts the slices of work, of which each takes at least a
// millisecond. A goroutine that yields waits for one turn, which has floodSize slices.
func startFlood(t *testing.T) (slices *atomic.Int64) {
	slices = new(atomic.Int64)
	cpus := runtime.GOMAXPROCS(1)
	var isOver atomic.Bool
	var flood sync.WaitGroup
	t.Cleanup(func() {
		isOver.Store(true)
		flood.Wait()
		runtime.GOMAXPROCS(cpus)
	})
	for range floodSize {
		flood.Go(func() {
			for !isOver.Load() {
				for began := time.Now(); time.Since(began) < time.Millisecond; {
				}
				slices.Add(1)
				runtime.Gosched()
			}
		})
	}
	return slices
}

func takeTurnsOfACall() {
	for range 3 { // to connect, to write, and to read
		runtime.Gosched()
	}
}

// In a flood, an answer that has arrived waits for a turn of its goroutine.
func TestTimeoutLeavesOutTheWaitBehindOtherGoroutines(t *testing.T) {
	startFlood(t)
	ctx, cancel := withTimeout(t.Context(), 10*time.Millisecond, nil)
	defer cancel()
	takeTurnsOfACall()
	if ctx.Err() != nil {
		t.Error("the timeout has ended within three turns")
	}
	<-ctx.Done()
}

// The answer to a ping waits for its turn, too. If it came too late, the call would go to another node and count twice.
func TestTimeoutIsExtendedByAnAnswerThatWaitsBehindOtherGoroutines(t *testing.T) {
	startFlood(t)
	var isAnswered atomic.Bool
	extended := make(chan struct{})
	noteExtension := sync.OnceFunc(func() { close(extended) })
	ctx, cancel := withTimeout(t.Context(), 10*time.Millisecond, func(time.Duration) time.Duration {
		if !isAnswered.Load() {
			return 10 * time.Millisecond
		}
		noteExtension()
		return time.Hour
	})
	defer cancel()
	takeTurnsOfACall()
	isAnswered.Store(true)
	select {
	case <-extended:
	case <-ctx.Done():
		t.Error("the timeout has ended without the extension")
	}
}

func TestTimeoutDoesNotWaitForATurnInEachStep(t *testing.T) {
	slices := startFlood(t)
	ctx, cancel := withTimeout(t.Context(), 10*time.Millisecond, nil)
	defer cancel()
	<-ctx.Done()
	if turns := slices.Load() / floodSize; turns > 7 {
		t.Errorf("the timeout has taken %d turns", turns)
	}
}
