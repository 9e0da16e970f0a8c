// Package traces sends a span for each API call to an OpenTelemetry collector, with a child
// span for each call that this node forwards to another one. It sends them by OTLP over
// HTTP, in the background. No decision waits for the collector; spans that cannot be sent
// are dropped.
//
// A span has counts of decisions, but no data about a request or its caller.
//
// All methods work on a nil Tracer and a nil Span, so callers need not know whether tracing
// is on.
//
// If the collector is too slow, a node drops spans without a message; the log reports only failed exports. The binary
// retries exports, and follows OpenTelemetry's variables for compression and client certificates. An embedded node does
// neither.
package traces

import (
	"context"
	"log/slog"
	"net/http"
	"sync/atomic"
	"time"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/codes"
	"go.opentelemetry.io/otel/propagation"
	"go.opentelemetry.io/otel/sdk/resource"
	sdktrace "go.opentelemetry.io/otel/sdk/trace"
	"go.opentelemetry.io/otel/trace"
)

// Tracer begins spans and sends them. Use [New] to make one.
type Tracer struct {
	tracer   trace.Tracer
	sender   sdktrace.SpanProcessor
	exporter *exporter
}

// New returns a tracer that sends to the collector, or nil if the collector is nil. The
// standard variables of OpenTelemetry configure sampling, batches and more attributes.
func New(to *Collector, node, version string, log *slog.Logger) *Tracer {
	if to == nil {
		return nil
	}
	attributes, err := resource.New(context.Background(),
		resource.WithAttributes(
			attribute.String("service.name", "weir"),
			attribute.String("service.version", version),
			attribute.String("service.instance.id", node)),
		resource.WithTelemetrySDK(),
		resource.WithFromEnv()) // The environment comes last, so that it overrides the other attributes.
	if err != nil { // After an error, attributes still has the valid attributes.
		log.Warn("the environment has invalid attributes for traces; they are ignored", "error", err,
			"hint", "check OTEL_RESOURCE_ATTRIBUTES")
	}
	t := new(Tracer)
	if t.exporter, err = newExporter(to, log); err != nil {
		log.Warn("no traces are sent", "error", err,
			"hint", "check the OTEL_ variables")
		return nil
	}
	t.sender = sdktrace.NewBatchSpanProcessor(t.exporter)
	provider := sdktrace.NewTracerProvider(sdktrace.WithSpanProcessor(t.sender), sdktrace.WithResource(attributes))
	t.tracer = provider.Tracer("weir", trace.WithInstrumentationVersion(version))
	return t
}

// closeTimeout is the time that Close gives the collector for the last spans.
const closeTimeout = 2 * time.Second

// Close sends the remaining spans, until the context ends or two seconds have passed. It
// returns after all goroutines of the tracer have ended. Spans that end later are dropped.
func (t *Tracer) Close(ctx context.Context) {
	if t == nil {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, closeTimeout)
	defer cancel()
	if t.sender.Shutdown(ctx) != nil {
		t.exporter.log.Warn("the last traces could not be sent in time")
	}
	t.exporter.giveUp()
	<-t.exporter.closed
}

// Span describes one API call.
type Span struct {
	requests atomic.Int64
	allowed  atomic.Int64
	refused  atomic.Int64
	degraded atomic.Bool // degraded is true if at least one decision was degraded.

	tracer    trace.Tracer
	span      trace.Span
	forwarded atomic.Bool // forwarded is true once the call has asked another node.
}

type spanKey struct{}

// Begin begins the span of an API call. The span continues the client's trace if the headers
// name one, and is nil if it is not sampled. Pass the returned context to [Forward].
func (t *Tracer) Begin(ctx context.Context, endpoint, traceparent, tracestate string) (context.Context, *Span) {
	if t == nil {
		return ctx, nil
	}
	client := propagation.TraceContext{}.Extract(ctx, propagation.MapCarrier{"traceparent": traceparent, "tracestate": tracestate})
	_, span := t.tracer.Start(client, "POST "+endpoint, trace.WithSpanKind(trace.SpanKindServer),
		trace.WithAttributes(attribute.String("http.request.method", http.MethodPost), attribute.String("http.route", endpoint)))
	if !span.IsRecording() {
		return ctx, nil
	}
	s := &Span{tracer: t.tracer, span: span}
	return context.WithValue(ctx, spanKey{}, s), s
}

// AddRequests counts requests of the call.
func (s *Span) AddRequests(requests int) {
	if s != nil {
		s.requests.Add(int64(requests))
	}
}

// AddDecision counts a decision about one request.
func (s *Span) AddDecision(allowed, degraded bool) {
	if s == nil {
		return
	}
	if allowed {
		s.allowed.Add(1)
	} else {
		s.refused.Add(1)
	}
	if degraded {
		s.degraded.Store(true)
	}
}

// End ends the span. status is the HTTP status of the call.
func (s *Span) End(status int) {
	if s == nil {
		return
	}
	path := "local"
	if s.forwarded.Load() {
		path = "forwarded"
	}
	s.span.SetAttributes(
		attribute.Int("http.response.status_code", status),
		attribute.Int64("weir.requests", s.requests.Load()),
		attribute.Int64("weir.allowed", s.allowed.Load()),
		attribute.Int64("weir.refused", s.refused.Load()),
		attribute.Bool("weir.degraded", s.degraded.Load()),
		attribute.String("weir.path", path))
	if status >= http.StatusInternalServerError {
		s.span.SetStatus(codes.Error, "")
	}
	s.span.End()
}

// Traced reports whether the context belongs to a call with a span.
func Traced(ctx context.Context) bool { return ctx.Value(spanKey{}) != nil }

// Forward begins a child span for a call to another node, if ctx belongs to a traced API
// call. The caller must call end, with the kind of failure or "".
func Forward(ctx context.Context, peer string) (end func(failure string)) {
	parent, ok := ctx.Value(spanKey{}).(*Span)
	if !ok {
		return func(string) {}
	}
	parent.forwarded.Store(true)
	_, span := parent.tracer.Start(trace.ContextWithSpan(ctx, parent.span), "ask another node",
		trace.WithSpanKind(trace.SpanKindClient), trace.WithAttributes(attribute.String("weir.peer", peer)))
	return func(failure string) {
		if failure != "" {
			span.SetAttributes(attribute.String("error.type", failure))
			span.SetStatus(codes.Error, "")
		}
		span.End()
	}
}
