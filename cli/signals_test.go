package cli

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"weir/node"
	"weir/tests/kit/effort"
	"weir/tests/kit/nodetest"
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

// awaitReader waits until a process reads from the pipe, which then hangs until the test ends.
func awaitReader(t *testing.T, pipe string) {
	t.Helper()
	nodetest.Eventually(t, "the node reads the file", func() bool {
		f, err := os.OpenFile(pipe, os.O_WRONLY|syscall.O_NONBLOCK, 0)
		if err == nil {
			t.Cleanup(func() { f.Close() })
		}
		return err == nil
	})
}

func TestSignalStopsANodeWhoseFileHangs(t *testing.T) {
	effort.Long(t)
	t.Parallel()
	path := filepath.Join(t.TempDir(), "secret")
	same(t, "writing", fmt.Sprint(os.WriteFile(path, []byte(node.NewSecret()), 0o600)), "<nil>")
	l := nodetest.NewLoopback(t)
	running := nodetest.Run(t, nil, l.Flags(1, "--secret-file", path)...)
	running.AwaitReady()
	same(t, "making a pipe", fmt.Sprint(syscall.Mkfifo(path+".pipe", 0o600)), "<nil>")
	same(t, "renaming", fmt.Sprint(os.Rename(path+".pipe", path)), "<nil>")
	same(t, "SIGHUP", fmt.Sprint(running.Cmd.Process.Signal(syscall.SIGHUP)), "<nil>")
	awaitReader(t, path)
	same(t, "SIGTERM", fmt.Sprint(running.Cmd.Process.Signal(syscall.SIGTERM)), "<nil>")
	same(t, "exit status", fmt.Sprint(running.Wait()), fmt.Sprint(exitOK))
}

func TestSignalStopsAStartThatHangs(t *testing.T) {
	effort.Long(t)
	t.Parallel()
	path := filepath.Join(t.TempDir(), "secret")
	same(t, "making a pipe", fmt.Sprint(syscall.Mkfifo(path, 0o600)), "<nil>")
	starting := nodetest.Run(t, nil, nodetest.NewLoopback(t).Flags(1, "--secret-file", path, "--drain-timeout", "1s")...)
	awaitReader(t, path)
	same(t, "SIGTERM", fmt.Sprint(starting.Cmd.Process.Signal(syscall.SIGTERM)), "<nil>")
	same(t, "exit status", fmt.Sprint(starting.Wait()), fmt.Sprint(exitFailed))
	same(t, "it says why", fmt.Sprint(strings.Contains(starting.Stderr.String(), "check the disks and mounts")), "true")
}
