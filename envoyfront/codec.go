package envoyfront

import (
	"fmt"
	"iter"
	"unicode/utf8"

	rls "github.com/envoyproxy/go-control-plane/envoy/service/ratelimit/v3"
	"google.golang.org/grpc/encoding"
	grpcproto "google.golang.org/grpc/encoding/proto"
	"google.golang.org/grpc/mem"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
)

// codec is gRPC's usual codec, but bounds requests, and accepts values of descriptors that are not UTF-8.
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

// maxParts bounds the descriptors and entries of a request together. An empty one has two bytes in the
// message, and about a hundred in memory.
const maxParts = 16 * maxDescriptors

// Unmarshal implements encoding.CodecV2.
func (c codec) Unmarshal(data mem.BufferSlice, into any) error {
	request, ok := into.(*rls.RateLimitRequest)
	if !ok {
		return c.CodecV2.Unmarshal(data, into)
	}
	message, parts := data.Materialize(), 0
	for descriptor := range fields(message, descriptorsField) {
		parts++
		for entry := range fields(descriptor, entriesField) {
			parts++
			for value := range fields(entry, valueField) {
				repairText(value)
			}
		}
	}
	if parts > maxParts {
		return fmt.Errorf("%d descriptors and entries; send at most %d", parts, maxParts)
	}
	return proto.Unmarshal(message, request)
}

// fields returns the contents of a message's fields with that number. It stops at a malformed field.
func fields(message []byte, wanted protowire.Number) iter.Seq[[]byte] {
	return func(yield func([]byte) bool) {
		for rest := message; ; {
			number, kind, size := protowire.ConsumeField(rest)
			if size < 0 {
				return
			}
			if number == wanted && kind == protowire.BytesType {
				_, _, tagSize := protowire.ConsumeTag(rest)
				if content, _ := protowire.ConsumeBytes(rest[tagSize:]); !yield(content) {
					return
				}
			}
			rest = rest[size:]
		}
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
