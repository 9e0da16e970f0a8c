package envoyfront

import (
	"compress/gzip"
	"fmt"
	"io"
	"iter"
	"unicode/utf8"

	rls "github.com/envoyproxy/go-control-plane/envoy/service/ratelimit/v3"
	"google.golang.org/grpc/encoding"
	grpcproto "google.golang.org/grpc/encoding/proto"
	"google.golang.org/grpc/mem"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
)

// codec is gRPC's usual codec, but it bounds requests, and accepts descriptors whose values are not UTF-8.
//
// Gateways copy headers into descriptors, and most of them admit a request if the call fails. So
// with the usual codec, a client could escape all limits by one odd byte in a header.
type codec struct{ encoding.CodecV2 }

func newCodec() codec { return codec{encoding.GetCodecV2(grpcproto.Name)} }

// These protobuf field numbers lead from a request to the value of a descriptor's entry.
const (
	descriptorsField = 2
	entriesField     = 1
	valueField       = 2
)

// These constants bound the size of a message, in bytes.
const (
	maxMessage  = 4 << 20
	maxInflated = 256 << 10 // after decompression; the budget can count these bytes only once they are in memory
	maxOther    = 4 << 10   // for health checks and reflection
)

// maxParts bounds the total number of descriptors and entries in a request. An empty part takes two bytes in the message, but
// about partMemory bytes once it is decoded.
const (
	maxParts   = 16 * maxDescriptors
	partMemory = 100
)

// Unmarshal implements encoding.CodecV2.
func (c codec) Unmarshal(data mem.BufferSlice, into any) error {
	request, ok := into.(*rls.RateLimitRequest)
	if !ok {
		if data.Len() > maxOther {
			return fmt.Errorf("%d bytes; send at most %d", data.Len(), maxOther)
		}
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

// fields yields the content of each field of a protobuf message that has the wanted number. It stops at a malformed field.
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

// gunzip implements grpc.Decompressor, and refuses a message that inflates to more than maxInflated bytes.
type gunzip struct{}

func (gunzip) Type() string { return "gzip" }

func (gunzip) Do(compressed io.Reader) ([]byte, error) {
	r, err := gzip.NewReader(compressed)
	if err != nil {
		return nil, err
	}
	message, err := io.ReadAll(io.LimitReader(r, maxInflated+1))
	if len(message) > maxInflated {
		return nil, fmt.Errorf("more than %d bytes; send it uncompressed", maxInflated)
	}
	return message, err
}
