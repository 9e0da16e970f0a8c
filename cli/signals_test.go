package cli

import (
	"os"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"
)

func TestOnlyLaterSignalsCutTheHandOverShort(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		start := time.Now()
		var calls []string
		record := func(name string) func() {
			return func() { calls = append(calls, name+" after "+time.Since(start).String()) }
		}
		signals, done := make(chan os.Signal), make(chan struct{})
		go func() {
			defer close(done)
			obey(signals, record("stop"), record("abort"))
		}()
		signals <- syscall.SIGTERM
		signals <- syscall.SIGTERM
		time.Sleep(sameStop)
		signals <- os.Interrupt
		time.Sleep(time.Millisecond)
		signals <- syscall.SIGTERM
		<-done
		same(t, "calls", strings.Join(calls, ", "), "stop after 0s, abort after 1.001s")
	})
}
