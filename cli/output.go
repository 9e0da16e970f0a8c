package cli

import (
	"context"
	"io"
	"log"
	"log/slog"
	"os"
	"time"

	"google.golang.org/grpc/grpclog"

	"weir/cli/internal/logqueue"
)

// flushTimeout is the longest time for which a node waits for the readers of its output.
const flushTimeout = 2 * time.Second

// output is the standard output and error of a node. Writes to them never wait.
type output struct{ stdout, stderr *logqueue.Queue }

// newOutput puts queues in front of both streams.
func newOutput(stdout, stderr io.Writer, format string, level slog.Level) output {
	logger := func(w io.Writer) *slog.Logger { return newLogger(w, format, level) }
	out := output{logqueue.New(stdout, logger), logqueue.New(stderr, logger)}
	if stderr == os.Stderr { // Otherwise net/http and gRPC would write some errors past the queue.
		log.SetOutput(out.stderr)
		grpclog.SetLoggerV2(grpclog.NewLoggerV2(io.Discard, io.Discard, out.stderr))
	}
	return out
}

// flush waits until all lines are written, for at most flushTimeout.
func (o output) flush(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, flushTimeout)
	defer cancel()
	o.stderr.Flush(ctx)
	o.stdout.Flush(ctx)
}
