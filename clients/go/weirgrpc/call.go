package weirgrpc

import (
	"context"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"

	weir "weir/clients/go"
)

// call is an allowed call or stream.
type call struct {
	ctx       context.Context   // ctx carries the permit.
	headers   map[string]string // headers are those of weir's decision.
	mayHide   bool              // mayHide is true if a refund may hide the headers, so they wait for a reply or the status.
	added     sync.Once         // added lets addMetadata add the headers only once.
	hasWorked atomic.Bool       // hasWorked is set once the stream has sent a message, or received one of a client stream.
}

// addMetadata adds the policy's headers to the response. A call that fails without a reply gets them as trailers,
// because clients never retry a call that has sent a header.
func (c *call) addMetadata(replies bool) {
	if len(c.headers) == 0 {
		return
	}
	c.added.Do(func() {
		md := metadata.New(c.headers)
		if replies && grpc.SetHeader(c.ctx, md) == nil { // fails if the handler has sent the header
			return
		}
		grpc.SetTrailer(c.ctx, md) // fails only if the call is over
	})
}

// mayRefundDenial reports whether a bucket's refund_on has a 4xx, or leaves that to the handler.
func mayRefundDenial(b weir.Refundable) bool {
	return slices.ContainsFunc(b.Statuses, func(listed string) bool { return listed == "handler" || strings.HasPrefix(listed, "4") })
}

// outcome returns the status for refund_on. It is 0 if a refund could give the caller work for nothing.
func (c *call) outcome(err error) int {
	failedLate := err != nil && c.hasWorked.Load()
	if failedLate || c.ctx.Err() != nil {
		return 0
	}
	return statusOf(err)
}

// watchedStream notes in its call when messages are sent or received.
type watchedStream struct {
	grpc.ServerStream
	call           *call
	isClientStream bool
}

func (s *watchedStream) Context() context.Context { return s.call.ctx }

func (s *watchedStream) SendHeader(md metadata.MD) error {
	if !s.call.mayHide {
		s.call.addMetadata(true)
	}
	return s.ServerStream.SendHeader(md)
}

func (s *watchedStream) SendMsg(message any) error {
	s.call.addMetadata(true)
	s.call.hasWorked.Store(true)
	return s.ServerStream.SendMsg(message)
}

func (s *watchedStream) RecvMsg(message any) error {
	err := s.ServerStream.RecvMsg(message)
	if err == nil && s.isClientStream {
		s.call.hasWorked.Store(true)
	}
	return err
}
