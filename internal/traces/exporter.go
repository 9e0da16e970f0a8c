package traces

import (
	"context"
	"log/slog"
	"net/http"

	sdktrace "go.opentelemetry.io/otel/sdk/trace"
)

// exporter wraps another exporter. It gives each batch a deadline, and writes errors to the node's log.
type exporter struct {
	otlp   sdktrace.SpanExporter
	to     *Collector
	client *http.Client
	log    *slog.Logger

	ending context.Context // ending is canceled by giveUp, which aborts a send in progress.
	giveUp context.CancelFunc
	closed chan struct{}
}

func newExporter(to *Collector, log *slog.Logger) (*exporter, error) {
	client, err := to.client()
	if err != nil {
		return nil, err
	}
	e := &exporter{otlp: plainExporter{client}, to: to, client: client, log: log, closed: make(chan struct{})}
	if to.NewExporter != nil {
		if e.otlp, err = to.NewExporter(client); err != nil {
			return nil, err
		}
	}
	e.ending, e.giveUp = context.WithCancel(context.Background())
	return e, nil
}

// ExportSpans implements sdktrace.SpanExporter. It logs a failure and returns nil, because the
// library would write the error to its own log.
func (e *exporter) ExportSpans(ctx context.Context, spans []sdktrace.ReadOnlySpan) error {
	ctx, cancel := context.WithTimeout(ctx, e.to.Timeout)
	defer cancel()
	defer context.AfterFunc(e.ending, cancel)()
	if err := e.otlp.ExportSpans(ctx, spans); err != nil && e.ending.Err() == nil {
		e.log.Warn("traces are lost; check the collector", "error", err)
	}
	return nil
}

// Shutdown implements sdktrace.SpanExporter. The library calls it once, after the last batch.
func (e *exporter) Shutdown(ctx context.Context) error {
	defer close(e.closed)
	defer e.client.CloseIdleConnections()
	return e.otlp.Shutdown(context.WithoutCancel(ctx))
}
