package cli

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"syscall"
	"time"

	"weir/cli/internal/console"
	"weir/node"
)

// untilSignal returns a context that ends with the first SIGINT or SIGTERM. A later one ends the
// process at once, with the message. After release, signals have their usual effect again.
func untilSignal(out output, message string) (running context.Context, release func()) {
	running, stop := context.WithCancel(context.Background())
	signals := make(chan os.Signal, 2)
	signal.Notify(signals, os.Interrupt, syscall.SIGTERM)
	go obey(signals, stop, func() {
		fmt.Fprintln(out.stderr, "weir:", message)
		out.flush(context.Background())
		os.Exit(console.ExitFailed)
	})
	return running, func() {
		signal.Stop(signals) // nothing is sent after that
		close(signals)
		stop()
	}
}

// sameStop is how long further signals count as part of the first. Service managers, containers and terminals may send one signal
// to the process and another to its group.
const sameStop = time.Second

// obey calls stop at the first signal, and abort at any signal that comes more than sameStop later. It returns after abort, or
// when the channel is closed.
func obey(signals <-chan os.Signal, stop, abort func()) {
	<-signals
	stop()
	first := time.Now()
	for range signals {
		if time.Since(first) > sameStop {
			abort()
			return
		}
	}
}

// reloadAtSignals calls reload after each signal, until the context ends.
func reloadAtSignals(running context.Context, signals <-chan os.Signal, reload func()) {
	for {
		select {
		case <-signals:
			reload()
		case <-running.Done():
			return
		}
	}
}

var errStartHangs = errors.New("the node was still starting at the end of --drain-timeout; check the disks and mounts of its files")

// awaitStart calls open, and returns its result. The read of a file may hang, so once the context has ended, awaitStart waits at
// most for the timeout.
func awaitStart(running context.Context, timeout time.Duration, open func() (*node.Node, error)) (*node.Node, error) {
	var n *node.Node
	var err error
	opened := make(chan struct{})
	go func() {
		defer close(opened)
		n, err = open()
	}()
	select {
	case <-opened:
	case <-running.Done():
	}
	select {
	case <-opened:
		return n, err
	case <-time.After(timeout):
		return nil, errStartHangs
	}
}
