package libraries

// The interceptor for connect-go 2, to which docs/grpc.md links. Copy it, and pass limitCalls(limits, accountOf) to
// connect.NewServer, after recovery and authentication. Give health checks a server without the interceptor.
// accountOf returns the verified account, or "". The client must have WhenAway set to Open or Closed.
//
// A failed stream always stays counted, unless its handler refunds. Calls over connectinprocess have no address, so they
// need an account.

import (
	"cmp"
	"context"
	"errors"
	"net"

	"connectrpc.com/connect/v2"
	"connectrpc.com/connect/v2/connectproto"
	"google.golang.org/genproto/googleapis/rpc/errdetails"
	"google.golang.org/protobuf/types/known/durationpb"

	weir "weir/clients/go"
)

func limitCalls(limits *weir.Client, accountOf func(context.Context, *connect.Header) string) connect.ServerInterceptor {
	statuses := map[connect.Code]int{1: 499, 3: 400, 4: 504, 5: 404, 6: 409, 7: 403, 8: 429, 9: 400, 10: 409, 11: 400, 12: 501, 14: 503, 16: 401}
	refusals := map[int]connect.Code{401: connect.CodeUnauthenticated, 403: connect.CodePermissionDenied, 503: connect.CodeUnavailable}
	return func(next connect.ServerFunc) connect.ServerFunc {
		return func(ctx context.Context, spec connect.Spec, stream connect.ServerStream) error {
			call, _ := connect.CallInfoForServerContext(ctx)
			ip, _, _ := net.SplitHostPort(call.PeerAddr)
			caller := weir.Caller{Account: accountOf(ctx, call.RequestHeader()), IP: ip}
			permit, err := limits.Acquire(ctx, weir.Request{Method: "POST", Path: spec.Procedure, Caller: caller})
			if refused, ok := errors.AsType[*weir.Refused](err); ok {
				call.ResponseHeader().Set("Cache-Control", "no-store")
				for name, value := range refused.Decision.Headers {
					call.ResponseTrailer().Set(name, value)
				}
				wait, _ := connectproto.NewErrorDetail(&errdetails.RetryInfo{RetryDelay: durationpb.New(refused.Decision.RetryAfter())})
				return connect.NewError(cmp.Or(refusals[refused.Decision.Status], connect.CodeResourceExhausted), err.Error()).WithDetail(wait)
			} else if err != nil { // the client has logged the cause
				return cmp.Or[error](ctx.Err(), connect.NewError(connect.CodeInternal, ""))
			}
			for name, value := range permit.Decision().Headers {
				call.ResponseHeader().Set(name, value)
			}
			status := 500 // of a panic, or of another server's error
			defer func() {
				mayHaveGotWork := spec.StreamType != connect.StreamTypeUnary || ctx.Err() != nil
				if status != 200 && mayHaveGotWork {
					status = 0 // the call stays counted
				}
				permit.Finish(status)
			}()
			err = next(context.WithValue(ctx, (*weir.Permit)(nil), permit), spec, stream)
			if err == nil {
				status = 200
			} else if own, ok := errors.AsType[*connect.Error](err); ok && !own.IsRemote() {
				status = cmp.Or(statuses[own.Code()], 500)
			}
			return err
		}
	}
}
