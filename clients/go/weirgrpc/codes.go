package weirgrpc

import (
	"cmp"
	"context"
	"errors"
	"math"
	"strconv"
	"time"

	"google.golang.org/genproto/googleapis/rpc/errdetails"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/durationpb"

	weir "weir/clients/go"
)

// statuses maps each code to the HTTP status that google.rpc.Code gives it.
var statuses = map[codes.Code]int{
	codes.OK: 200, codes.Canceled: 499, codes.Unknown: 500, codes.InvalidArgument: 400, codes.DeadlineExceeded: 504,
	codes.NotFound: 404, codes.AlreadyExists: 409, codes.PermissionDenied: 403, codes.ResourceExhausted: 429,
	codes.FailedPrecondition: 400, codes.Aborted: 409, codes.OutOfRange: 400, codes.Unimplemented: 501,
	codes.Internal: 500, codes.Unavailable: 503, codes.DataLoss: 500, codes.Unauthenticated: 401,
}

// statusOf returns the HTTP status for the code that the server makes of a handler's error.
func statusOf(err error) int {
	s, ok := status.FromError(err)
	if !ok {
		s = status.FromContextError(err)
	}
	return statuses[s.Code()]
}

// refusalCodes maps the status of a refusal to its code. Any other status becomes RESOURCE_EXHAUSTED.
var refusalCodes = map[int]codes.Code{401: codes.Unauthenticated, 403: codes.PermissionDenied, 503: codes.Unavailable}

// refuse sets the trailers of a refusal, and returns its error.
func refuse(ctx context.Context, refused *weir.Refused) error {
	d := &refused.Decision
	s := status.New(cmp.Or(refusalCodes[d.Status], codes.ResourceExhausted), refused.Error())
	trailers := metadata.New(d.Headers)
	if wait := d.RetryAfter(); wait > 0 {
		// Retry policies read this trailer, and not RetryInfo.
		trailers.Set("grpc-retry-pushback-ms", strconv.FormatInt(pushback(ctx, wait), 10))
		if detailed, err := s.WithDetails(&errdetails.RetryInfo{RetryDelay: durationpb.New(wait)}); err == nil {
			s = detailed
		}
	}
	grpc.SetTrailer(ctx, trailers) // fails only if the call is over
	return s.Err()
}

// pushback returns the milliseconds until a retry, or -1 to forbid it.
func pushback(ctx context.Context, wait time.Duration) int64 {
	if wait > math.MaxInt32*time.Millisecond { // the protocol has 32 bits
		return -1
	}
	if deadline, ok := ctx.Deadline(); ok && wait >= time.Until(deadline) {
		return -1 // the client would sleep until its deadline, and lose the refusal
	}
	return (wait + time.Millisecond - 1).Milliseconds()
}

// fail returns the error for a call without a decision. The client has logged the cause, which callers must not see.
func (o *Options) fail(ctx context.Context, err error) error {
	if o.Fail != nil {
		if own := o.Fail(ctx, err); own != nil {
			return own
		}
	}
	problem, isProblem := errors.AsType[*weir.Problem](err)
	switch {
	case ctx.Err() != nil:
		return status.FromContextError(ctx.Err()).Err()
	case !isProblem:
		return status.Error(codes.Unavailable, "the rate limiter is unavailable")
	case problem.Field == "path": // only a handler for unknown services gets such calls
		return status.Error(codes.InvalidArgument, "malformed method name")
	}
	return status.Error(codes.Internal, "no decision from the rate limiter")
}
