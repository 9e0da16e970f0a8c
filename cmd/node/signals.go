package main

import (
	"context"
	"fmt"
	"os"
	"os/signal"
	"syscall"
	"time"
)

// untilSignal returns a context that ends with the first SIGINT or SIGTERM. A later one ends the
// process at once. After release, signals have their usual effect again.
func untilSignal(out output) (running context.Context, release func()) {
	running, stop := context.WithCancel(context.Background())
	signals := make(chan os.Signal, 2)
	signal.Notify(signals, os.Interrupt, syscall.SIGTERM)
	go obey(signals, stop, func() {
		fmt.Fprintln(out.stderr, "weir: a second signal ended the node before it had handed over its counts; "+
			"their replicas take over, without the units admitted in the last moment")
		out.flush(context.Background())
		os.Exit(exitFailed)
	})
	return running, func() {
		signal.Stop(signals) // nothing is sent after that
		close(signals)
		stop()
	}
}

// sameStop is how long further signals belong to the first: service managers, containers and
// terminals may send one to the process and another to its group.
const sameStop = time.Second

// obey calls stop at the first signal, and abort at one that comes later than sameStop. It returns
// after abort, or when the channel is closed.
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
