package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"os"
	"os/signal"
	"runtime"
	"sync"
	"syscall"

	"go.opentelemetry.io/otel"

	"weir/cli/internal/console"
	"weir/internal/memory"
	"weir/node"
	"weir/node/daemon"
	"weir/ring"
)

// Execute runs a node. It prints the node's error itself, after the lines that are still queued.
func (f *serveFlags) Execute(stdout, stderr io.Writer) (int, error) {
	brokenPipes := make(chan os.Signal, 1) // from now on, the process outlives the reader of its output
	signal.Notify(brokenPipes, syscall.SIGPIPE)
	defer signal.Stop(brokenPipes)
	out := newOutput(stdout, stderr, f.LogFormat, f.LogLevel)
	defer out.flush(context.Background())
	warnOfEnvironment(f, out.stderr)
	status, err := f.serve(out)
	printError(out.stderr, err)
	return status, nil
}

// serve runs a node until a signal stops it.
func (f *serveFlags) serve(out output) (status int, err error) {
	limitHeap(memory.Limit())
	defer runtime.KeepAlive(newBallast(memory.Limit()))
	config, err := f.config(out.stderr)
	if err != nil {
		return console.ExitUsage, err
	}
	config.DroppedLogLines = out.stderr.Dropped
	log := config.Log
	otel.SetErrorHandler(otel.ErrorHandlerFunc(func(err error) { log.Warn("traces", "error", err) }))
	hangups := make(chan os.Signal, 1) // from now on, a terminal that closes does not end the process
	signal.Notify(hangups, syscall.SIGHUP)
	defer signal.Stop(hangups)
	running, release := untilSignal(out, "a second signal ended the node before it had handed over its counts; "+
		"their replicas take over, without the units admitted in the last moment")
	defer release()

	notifySystemd(log, "STATUS=joining the cluster")
	garbage := garbageLimit{100}
	stopAdjusting := garbage.adjustOften()
	n, err := awaitStart(running, f.DrainTimeout, func() (*node.Node, error) { return daemon.Open(running, config) })
	stopAdjusting()
	switch {
	case errors.Is(err, context.Canceled):
		return console.ExitOK, nil // A signal has stopped the node while it started.
	case errors.Is(err, errStartHangs):
		return console.ExitFailed, err
	case err != nil:
		return console.ExitUsage, f.explain(err)
	}
	if running.Err() == nil {
		f.logAdvice(log)
		out.flush(running) // The ready line must follow the log of the start.
		printReady(out.stdout, f.LogFormat, n.Self(), n.EnvoyAddress())
		notifySystemd(log, "READY=1\nSTATUS=ready for traffic")
	}
	var reloads sync.WaitGroup
	defer reloads.Wait() // Close ends a reload that waits for a file.
	reloads.Go(func() { reloadAtSignals(running, hangups, n.Reload) })
	garbage.adjustUntil(running)
	log.Info("stopping")
	notifySystemd(log, "STOPPING=1\nSTATUS=handing over to the other nodes")
	closing, cancel := context.WithTimeout(context.Background(), f.DrainTimeout)
	defer cancel()
	if err := n.Close(closing); err != nil {
		return console.ExitFailed, err
	}
	return console.ExitOK, nil
}

// printReady prints that the node is ready for traffic, and its addresses.
func printReady(stdout io.Writer, format string, self ring.Member, envoy string) {
	addresses := []any{slog.String("http", self.HTTP), slog.String("admin", self.Admin), slog.String("gossip", self.Gossip), slog.String("rpc", self.RPC)}
	if envoy != "" {
		addresses = append(addresses, slog.String("envoy", envoy))
	}
	if format == "json" {
		slog.New(slog.NewJSONHandler(stdout, nil)).With("name", self.Name).Info("ready", addresses...)
		return
	}
	fmt.Fprintln(stdout, append([]any{"weir", self.Name, "ready"}, addresses...)...)
}

// explain rewrites an error about a field of node.Config, so that it names the flag and the flag's file instead.
func (f *serveFlags) explain(err error) error {
	invalid, ok := errors.AsType[*node.ConfigError](err)
	if !ok {
		return err
	}
	flag, file := invalid.Field, ""
	switch invalid.Field {
	case "secret":
		flag, file = "secret-file", f.SecretFile
	case "tokens":
		flag, file = "tokens-file", f.TokensFile
	case "certificate":
		flag, file = "tls-cert", f.TLSCert
	case "key":
		flag, file = "tls-key", f.TLSKey
	case "webhook-secret":
		flag, file = "webhook-secret-file", f.WebhookSecretFile
	case "ca":
		flag, file = "tls-ca", f.TLSCA
	}
	var unread *fs.PathError // Such an error names the file itself.
	if file != "" && !errors.As(err, &unread) {
		flag += " " + file
	}
	return fmt.Errorf("--%s: %w", flag, invalid.Err)
}
