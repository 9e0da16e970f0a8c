package daemon

import (
	"context"
	"net/http"
	"time"

	"go.opentelemetry.io/otel/exporters/otlp/otlptrace/otlptracehttp"
	sdktrace "go.opentelemetry.io/otel/sdk/trace"

	"weir/internal/traces"
)

// This file uploads traces with OpenTelemetry's HTTP client, which retries and compresses.
// It imports gRPC, so only the binary uses it.

// withUploader returns a copy of c that uses OpenTelemetry's client, or nil if c is nil.
func withUploader(c *traces.Collector) *traces.Collector {
	if c == nil {
		return nil
	}
	with := *c
	with.NewExporter = func(client *http.Client) (sdktrace.SpanExporter, error) {
		return otlptracehttp.New(context.Background(),
			otlptracehttp.WithHTTPClient(client),
			// The client has the real URL and TLS. Errors show this URL, which holds no secret.
			otlptracehttp.WithEndpointURL("https://collector/v1/traces"),
			// By default the first retry waits five seconds, half of a batch's time.
			otlptracehttp.WithRetry(otlptracehttp.RetryConfig{
				Enabled: true, InitialInterval: 200 * time.Millisecond, MaxInterval: 5 * time.Second, MaxElapsedTime: c.Timeout,
			}))
	}
	return &with
}
