package traces

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net/http"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/codes"
	sdktrace "go.opentelemetry.io/otel/sdk/trace"
	collectorpb "go.opentelemetry.io/proto/slim/otlp/collector/trace/v1"
	commonpb "go.opentelemetry.io/proto/slim/otlp/common/v1"
	resourcepb "go.opentelemetry.io/proto/slim/otlp/resource/v1"
	tracepb "go.opentelemetry.io/proto/slim/otlp/trace/v1"
	"google.golang.org/protobuf/proto"
)

// plainExporter posts each batch once. It is the default of embedded nodes: OpenTelemetry's
// exporter would add gRPC to their programs, and even its encoder adds modules to their go.mod.
type plainExporter struct{ client *http.Client }

func (plainExporter) Shutdown(context.Context) error { return nil }

const maxReply = 64 << 10 // bytes of the collector's reply that are read

func (e plainExporter) ExportSpans(ctx context.Context, spans []sdktrace.ReadOnlySpan) error {
	body, err := proto.Marshal(encode(spans))
	if err != nil {
		return err
	}
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, "/v1/traces", bytes.NewReader(body))
	if err != nil {
		return err
	}
	req.Header.Set("Content-Type", "application/x-protobuf")
	resp, err := e.client.Do(req)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	data, err := io.ReadAll(io.LimitReader(resp.Body, maxReply))
	if err != nil {
		return err
	}
	if resp.StatusCode/100 != 2 {
		return fmt.Errorf("HTTP %d", resp.StatusCode)
	}
	var reply collectorpb.ExportTraceServiceResponse
	if proto.Unmarshal(data, &reply) == nil && reply.GetPartialSuccess().GetRejectedSpans() > 0 {
		return fmt.Errorf("%d of %d spans were rejected: %q", reply.PartialSuccess.RejectedSpans, len(spans), reply.PartialSuccess.ErrorMessage)
	}
	return nil
}

// encode converts spans to OTLP. There must be at least one, and all from the same tracer.
func encode(spans []sdktrace.ReadOnlySpan) *collectorpb.ExportTraceServiceRequest {
	first := spans[0]
	scope := &tracepb.ScopeSpans{
		Scope: &commonpb.InstrumentationScope{Name: first.InstrumentationScope().Name, Version: first.InstrumentationScope().Version},
		Spans: make([]*tracepb.Span, len(spans)),
	}
	for i, s := range spans {
		scope.Spans[i] = encodeSpan(s)
	}
	return &collectorpb.ExportTraceServiceRequest{ResourceSpans: []*tracepb.ResourceSpans{{
		Resource:   &resourcepb.Resource{Attributes: encodeAttributes(first.Resource().Attributes())},
		ScopeSpans: []*tracepb.ScopeSpans{scope},
	}}}
}

func encodeSpan(s sdktrace.ReadOnlySpan) *tracepb.Span {
	self, parent := s.SpanContext(), s.Parent()
	traceID, spanID := self.TraceID(), self.SpanID()
	flags := uint32(self.TraceFlags()) | uint32(tracepb.SpanFlags_SPAN_FLAGS_CONTEXT_HAS_IS_REMOTE_MASK)
	if parent.IsRemote() {
		flags |= uint32(tracepb.SpanFlags_SPAN_FLAGS_CONTEXT_IS_REMOTE_MASK)
	}
	out := &tracepb.Span{
		TraceId:           traceID[:],
		SpanId:            spanID[:],
		TraceState:        self.TraceState().String(),
		Flags:             flags,
		Name:              s.Name(),
		Kind:              tracepb.Span_SpanKind(s.SpanKind()), // Both enumerations have the same numbers.
		StartTimeUnixNano: uint64(s.StartTime().UnixNano()),
		EndTimeUnixNano:   uint64(s.EndTime().UnixNano()),
		Attributes:        encodeAttributes(s.Attributes()),
		Status:            &tracepb.Status{},
	}
	if parent.HasSpanID() {
		id := parent.SpanID()
		out.ParentSpanId = id[:]
	}
	if s.Status().Code == codes.Error {
		out.Status.Code = tracepb.Status_STATUS_CODE_ERROR
	}
	return out
}

func encodeAttributes(attributes []attribute.KeyValue) []*commonpb.KeyValue {
	out := make([]*commonpb.KeyValue, len(attributes))
	for i, a := range attributes {
		value := new(commonpb.AnyValue)
		switch a.Value.Type() {
		case attribute.BOOL:
			value.Value = &commonpb.AnyValue_BoolValue{BoolValue: a.Value.AsBool()}
		case attribute.INT64:
			value.Value = &commonpb.AnyValue_IntValue{IntValue: a.Value.AsInt64()}
		default: // All other attributes of this package's spans are strings.
			value.Value = &commonpb.AnyValue_StringValue{StringValue: a.Value.String()}
		}
		out[i] = &commonpb.KeyValue{Key: string(a.Key), Value: value}
	}
	return out
}
