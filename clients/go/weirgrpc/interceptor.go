// Package weirgrpc limits the calls of a gRPC server, as [weir.Client.Limit] does for HTTP.
//
// A call's route is POST /package.Service/Method, and a stream is one request. Handlers get their permit
// from [weir.PermitFrom]. docs/grpc.md has the codes of refusals, and the rules of refunds.
//
// Over bufconn, all calls without an account count as 127.0.0.1, and slog gets one warning.
//
// A refusal has the trailer grpc-retry-pushback-ms, so a client whose retry policy lists its code sleeps for the whole
// wait. If that exceeds the call's deadline, or 24.8 days, the client gets the refusal at once.
package weirgrpc

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync"

	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/peer"

	weir "weir/clients/go"
)

// Options configure an interceptor. The zero value counts all calls by the address of their peer.
type Options struct {
	// Caller returns the sender of a call. If its IP is empty, the interceptor fills in the client's address.
	Caller func(context.Context) weir.Caller

	// TrustedHops is the number of addresses that your own proxies append to x-forwarded-for, as in [weir.Options].
	// With 0, a call counts by its peer, so all clients behind a proxy share one count.
	TrustedHops int

	// Prepare may change the request to weir, except for CanWait. Its Path is the call's full method, and Params is not nil.
	// message is that of a unary call, and nil for a stream. If Prepare returns false, the call goes ahead without a decision.
	Prepare func(ctx context.Context, message any, request *weir.Request) bool

	// RevokeSession revokes the token of a call whose session the global limit has refused. It must be safe to repeat.
	RevokeSession func(context.Context, weir.Decision)

	// OnNotice gets a decision with an effect such as notify:monthly:80, before the handler runs or the refusal is sent.
	OnNotice func(context.Context, weir.Decision)

	// Fail returns the error for a call without a decision. err is a *weir.Problem, weir.ErrAway or the context's error.
	// By default, or if Fail returns nil, they become INTERNAL, UNAVAILABLE, and CANCELLED or DEADLINE_EXCEEDED.
	Fail func(ctx context.Context, err error) error
}

// UnaryServerInterceptor passes a call to its handler if weir allows it.
func UnaryServerInterceptor(client *weir.Client, options Options) grpc.UnaryServerInterceptor {
	return func(ctx context.Context, message any, info *grpc.UnaryServerInfo, handler grpc.UnaryHandler) (reply any, err error) {
		err = options.limit(ctx, client, info.FullMethod, message, func(c *call) error {
			reply, err = handler(c.ctx, message)
			return err
		})
		return reply, err
	}
}

// StreamServerInterceptor passes a stream to its handler if weir allows it. It holds its slots until the handler returns.
func StreamServerInterceptor(client *weir.Client, options Options) grpc.StreamServerInterceptor {
	return func(server any, stream grpc.ServerStream, info *grpc.StreamServerInfo, handler grpc.StreamHandler) error {
		return options.limit(stream.Context(), client, info.FullMethod, nil, func(c *call) error {
			return handler(server, &watchedStream{stream, c, info.IsClientStream})
		})
	}
}

// permitKey is the key under which weir.PermitFrom looks.
var permitKey = (*weir.Permit)(nil)

// limit asks weir about a call or stream, and runs serve if it is allowed or not limited.
func (o *Options) limit(ctx context.Context, client *weir.Client, method string, message any, serve func(*call) error) error {
	request := o.request(ctx, method, message)
	if request == nil {
		if ctx.Value(permitKey) == nil {
			ctx = context.WithValue(ctx, permitKey, new(weir.Permit))
		}
		return serve(&call{ctx: ctx})
	}
	if request.Caller.Account == "" && request.Caller.IP == "" && isBufconn(ctx) {
		request.Caller.IP = "127.0.0.1"
		warnOfBufconn(client)
	}
	permit, err := client.Acquire(withForwarded(ctx), *request)
	if refused, ok := errors.AsType[*weir.Refused](err); ok {
		o.applyEffects(ctx, &refused.Decision)
		return refuse(ctx, refused)
	}
	if err != nil {
		return o.fail(ctx, err)
	}
	return o.serveWith(ctx, permit, serve)
}

// serveWith serves an allowed call, and finishes its permit.
func (o *Options) serveWith(ctx context.Context, permit *weir.Permit, serve func(*call) error) (err error) {
	d := permit.Decision()
	c := &call{ctx: context.WithValue(ctx, permitKey, permit), headers: d.Headers}
	c.mayHide = slices.ContainsFunc(d.Refundable, mayRefundDenial)
	err = errPanic // If serve panics, the deferred function sees this error.
	defer func() {
		if !permit.HidesHeaders(statusOf(err)) {
			c.addMetadata(err == nil)
		}
		permit.Finish(c.outcome(err))
	}()
	o.applyEffects(ctx, &d)
	return serve(c)
}

var errPanic = errors.New("the handler has panicked")

// request returns the request to weir, or nil if the call is not limited.
func (o *Options) request(ctx context.Context, method string, message any) *weir.Request {
	request := &weir.Request{Method: http.MethodPost, Path: method}
	if o.Caller != nil {
		request.Caller = o.Caller(ctx)
	}
	if request.Caller.IP == "" {
		request.Caller.IP = o.clientAddress(ctx)
	}
	if o.Prepare == nil {
		return request
	}
	request.Params = make(map[string]string)
	if !o.Prepare(ctx, message, request) {
		return nil
	}
	hasOtherTarget := request.Route != "" || request.Buckets != nil
	keepsOwnTarget := request.Method == http.MethodPost && request.Path == method
	if hasOtherTarget && keepsOwnTarget { // if Prepare has changed both, weir rejects the request
		request.Method = ""
		request.Path = ""
	}
	return request
}

// clientAddress returns the address that the trusted proxies name, or else the peer's.
func (o *Options) clientAddress(ctx context.Context) string {
	if o.TrustedHops == 0 {
		return addressOf(ctx)
	}
	return cmp.Or(weir.ForwardedAddress(metadata.ValueFromIncomingContext(ctx, "x-forwarded-for"), o.TrustedHops), addressOf(ctx))
}

// addressOf returns the IP address of a call's peer. It is empty for a Unix socket, whose name the peer can choose.
func addressOf(ctx context.Context) string {
	p, ok := peer.FromContext(ctx)
	if !ok || p.Addr == nil || p.Addr.Network() == "unix" {
		return ""
	}
	host, _, _ := net.SplitHostPort(p.Addr.String())
	return host
}

// isBufconn reports whether a call has come over the connection in memory that gRPC has for tests.
func isBufconn(ctx context.Context) bool {
	p, ok := peer.FromContext(ctx)
	return ok && p.Addr != nil && p.Addr.Network() == "bufconn"
}

// warnedOfBufconn is the set of clients for which warnOfBufconn has logged.
var warnedOfBufconn sync.Map

func warnOfBufconn(client *weir.Client) {
	if _, warned := warnedOfBufconn.LoadOrStore(client, true); !warned {
		slog.Warn("weir counts all calls over bufconn without an account as 127.0.0.1; outside tests, set the IP in Options.Caller")
	}
}

func (o *Options) applyEffects(ctx context.Context, d *weir.Decision) {
	if o.OnNotice != nil && slices.ContainsFunc(d.Effects, isNotice) {
		o.OnNotice(ctx, *d)
	}
	if o.RevokeSession != nil && slices.Contains(d.Effects, weir.RevokeSession) {
		o.RevokeSession(ctx, *d)
	}
}

func isNotice(effect string) bool { return strings.HasPrefix(effect, "notify:") }
