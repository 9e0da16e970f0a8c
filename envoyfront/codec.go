package envoyfront

import (
	"unicode/utf8"

	rls "github.com/envoyproxy/go-control-plane/envoy/service/ratelimit/v3"
	"google.golang.org/grpc/encoding"
	grpcproto "google.golang.org/grpc/encoding/proto"
	"google.golang.org/grpc/mem"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
)

// codec is gRPC's usual codec, but accepts values of descriptors that are not UTF-8.
//
// Gateways copy headers into descriptors, and most of them admit a request if the call fails. So
// with the usual codec, a client could escape all limits by one odd byte in a header.
type codec struct{ encoding.CodecV2 }

func newCodec() codec { return codec{encoding.GetCodecV2(grpcproto.Name)} }

// Numbers of the fields that lead from a request to a value.
const (
	descriptorsField = 2
	entriesField     = 1
	valueField       = 2
)

// Unmarshal implements encoding.CodecV2.
func (c codec) Unmarshal(data mem.BufferSlice, into any) error {
	err := c.CodecV2.Unmarshal(data, into)
	request, ok := into.(*rls.RateLimitRequest)
	if err == nil || !ok {
		return err
	}
	message := data.Materialize()
	repairFields(message, descriptorsField, entriesField, valueField)
	return proto.Unmarshal(message, request)
}

// repairFields repairs the texts at the end of a path of nested fields. It stops at a malformed field.
func repairFields(message []byte, path ...protowire.Number) {
	if len(path) == 0 {
		repairText(message)
		return
	}
	for {
		number, kind, size := protowire.ConsumeField(message)
		if size < 0 {
			return
		}
		if number == path[0] && kind == protowire.BytesType {
			_, _, tagSize := protowire.ConsumeTag(message)
			inner, _ := protowire.ConsumeBytes(message[tagSize:])
			repairFields(inner, path[1:]...)
		}
		message = message[size:]
	}
}

// repairText replaces each byte that is not UTF-8 by a question mark.
func repairText(text []byte) {
	for len(text) > 0 {
		r, size := utf8.DecodeRune(text)
		if r == utf8.RuneError && size == 1 {
			text[0] = '?'
		}
		text = text[size:]
	}
}
