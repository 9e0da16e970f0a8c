package traces

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net/http"

	tracepb "go.opentelemetry.io/proto/otlp/trace/v1"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
)

// plainUploader posts each batch once. Embedded nodes use it, because OpenTelemetry's HTTP
// client and the types of the collector's messages import gRPC.
type plainUploader struct{ client *http.Client }

func (plainUploader) Start(context.Context) error { return nil }
func (plainUploader) Stop(context.Context) error  { return nil }

const maxReply = 64 << 10 // bytes

func (u plainUploader) UploadTraces(ctx context.Context, spans []*tracepb.ResourceSpans) error {
	body, err := proto.Marshal(&tracepb.TracesData{ResourceSpans: spans}) // encoded like ExportTraceServiceRequest
	if err != nil {
		return err
	}
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, "/v1/traces", bytes.NewReader(body))
	if err != nil {
		return err
	}
	req.Header.Set("Content-Type", "application/x-protobuf")
	resp, err := u.client.Do(req)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	reply, err := io.ReadAll(io.LimitReader(resp.Body, maxReply))
	if err != nil {
		return err
	}
	if resp.StatusCode/100 != 2 {
		return fmt.Errorf("HTTP %d", resp.StatusCode)
	}
	partialSuccess, _ := protowire.ConsumeBytes(field(reply, 1))
	if rejected, _ := protowire.ConsumeVarint(field(partialSuccess, 1)); rejected > 0 {
		reason, _ := protowire.ConsumeString(field(partialSuccess, 2))
		return fmt.Errorf("%d spans were rejected: %q", rejected, reason)
	}
	return nil
}

// field returns the encoded value of a field of a protobuf message, or nil.
func field(message []byte, want protowire.Number) []byte {
	for {
		number, _, length := protowire.ConsumeField(message)
		if length < 0 {
			return nil
		}
		if number == want {
			return message[protowire.SizeTag(number):length]
		}
		message = message[length:]
	}
}
