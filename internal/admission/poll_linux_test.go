package admission

import (
	"os"
	"runtime"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
)

// With one processor, the runtime polls only when the test blocks. But its monitor thread also polls now and then, which
// can turn a single round either way. So the median of the rounds decides.
func TestPollWakesTheReadersOfAllReadableSockets(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	q := NewSized(2, busy)
	q.ReadAhead()
	var asleep []int
	for range 15 {
		asleep = append(asleep, readersAsleepAfter(t, q.poll))
	}
	slices.Sort(asleep)
	same(t, "readers that still sleep", asleep[len(asleep)/2], 0)
}

// readersAsleepAfter sends a byte to each of many sleeping readers, polls, and returns how many have not been woken.
func readersAsleepAfter(t *testing.T, poll func()) int {
	const sockets = 200 // the runtime fetches only 128 events at a time
	var readers sync.WaitGroup
	defer readers.Wait()
	var senders []int
	for range sockets {
		pair, err := syscall.Socketpair(syscall.AF_UNIX, syscall.SOCK_STREAM|syscall.SOCK_NONBLOCK, 0)
		if err != nil {
			t.Fatal(err)
		}
		defer syscall.Close(pair[0])
		senders = append(senders, pair[0])
		readers.Go(func() {
			socket := os.NewFile(uintptr(pair[1]), "socket")
			defer socket.Close()
			_, _ = socket.Read(make([]byte, 1))
		})
	}
	stacks := make([]byte, 1<<20) // not later, because a garbage collection polls, too
	for sleepingReaders(stacks) < sockets {
		runtime.Gosched()
	}
	for _, sender := range senders {
		if _, err := syscall.Write(sender, []byte{0}); err != nil {
			t.Fatal(err)
		}
	}
	poll()
	return sleepingReaders(stacks)
}

func sleepingReaders(buffer []byte) (n int) {
	for stack := range strings.SplitSeq(string(buffer[:runtime.Stack(buffer, true)]), "\n\n") {
		if strings.Contains(stack, "[IO wait") && strings.Contains(stack, "readersAsleepAfter") {
			n++
		}
	}
	return n
}
