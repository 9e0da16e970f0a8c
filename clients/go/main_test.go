package weir

import (
	"fmt"
	"os"
	"runtime"
	"strings"
	"testing"
	"time"
)

// TestMain fails if a goroutine outlives the tests. It does without goleak, because these tests must import no other module.
func TestMain(m *testing.M) {
	if status := m.Run(); status != 0 {
		os.Exit(status)
	}
	deadline := time.Now().Add(10 * time.Second)
	for len(otherGoroutines()) > 0 && time.Now().Before(deadline) {
		time.Sleep(10 * time.Millisecond)
	}
	if left := otherGoroutines(); len(left) > 0 {
		fmt.Fprintf(os.Stderr, "goroutines have outlived the tests:\n\n%s\n", strings.Join(left, "\n\n"))
		os.Exit(1)
	}
}

// otherGoroutines returns the stacks of all goroutines but the caller, and the one with which fuzzing waits for signals.
func otherGoroutines() (stacks []string) {
	text := make([]byte, 1<<20)
	text = text[:runtime.Stack(text, true)]
	for _, stack := range strings.Split(string(text), "\n\n")[1:] {
		if !strings.Contains(stack, "os/signal.loop") {
			stacks = append(stacks, stack)
		}
	}
	return stacks
}
