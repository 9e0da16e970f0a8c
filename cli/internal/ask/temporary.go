package ask

import (
	"os"
	"os/signal"
	"syscall"
)

// removeAtExit returns a function that removes a temporary file. Until then SIGINT and SIGTERM remove it too, and
// end the process. Otherwise interrupted jobs would fill their volume.
func removeAtExit(path string) (remove func()) {
	signals := make(chan os.Signal, 1)
	signal.Notify(signals, os.Interrupt, syscall.SIGTERM)
	done := make(chan struct{})
	go func() {
		defer close(done)
		s, signalled := <-signals
		_ = os.Remove(path) // it may have been renamed
		if signalled {
			os.Exit(128 + int(s.(syscall.Signal)))
		}
	}()
	return func() {
		signal.Stop(signals)
		close(signals)
		<-done
	}
}
