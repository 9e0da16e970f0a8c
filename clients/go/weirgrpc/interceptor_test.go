package weirgrpc

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	weir "weir/clients/go"
)

// tests/libraries has the tests with real servers and clients.

// node gives one answer to all requests, and lists them.
type node struct {
	answer   string
	requests []string
}

func (n *node) RoundTrip(r *http.Request) (*http.Response, error) {
	body, err := io.ReadAll(r.Body)
	n.requests = append(n.requests, string(body))
	return &http.Response{StatusCode: http.StatusOK, Body: io.NopCloser(strings.NewReader(n.answer))}, err
}

func (n *node) client() *weir.Client {
	client, _ := weir.New(weir.Config{Nodes: []string{"http://node"}, WhenAway: weir.Failing, HTTPClient: &http.Client{Transport: n}, Timeout: time.Minute})
	return client
}

func (n *node) call(ctx context.Context, options Options, method string, handler grpc.UnaryHandler) codes.Code {
	_, err := UnaryServerInterceptor(n.client(), options)(ctx, "acme", &grpc.UnaryServerInfo{FullMethod: method}, handler)
	return status.Code(err)
}

func same[T comparable](t *testing.T, what string, got, want T) {
	t.Helper()
	if got != want {
		t.Errorf("%s:\n got %v\nwant %v", what, got, want)
	}
}

func TestOptionsSeeTheMessageAndTheEffects(t *testing.T) {
	n := &node{answer: `{"allowed":false,"status":429,"buckets":[],"effects":["notify:monthly:100","revoke_session"]}`}
	var effects []string
	code := n.call(t.Context(), Options{
		Prepare: func(_ context.Context, message any, request *weir.Request) bool {
			request.Buckets = []string{"monthly"}
			request.Params["org"] = message.(string)
			request.Params["empty"] = ""
			return true
		},
		OnNotice:      func(context.Context, weir.Decision) { effects = append(effects, "notice") },
		RevokeSession: func(context.Context, weir.Decision) { effects = append(effects, "revoke") },
	}, "/a.B/C", nil)
	same(t, "result", fmt.Sprint(code, effects), "ResourceExhausted [notice revoke]")
	same(t, "requests", fmt.Sprint(n.requests), `[{"buckets":["monthly"],"params":{"org":"acme"},"caller":{},"can_wait":true}]`)
}

func TestOverlongMethodReachesNoNode(t *testing.T) {
	n := new(node)
	method := "/a.B/" + strings.Repeat("C", 9000)
	same(t, "by default", n.call(t.Context(), Options{}, method, nil), codes.InvalidArgument)
	fail := func(context.Context, error) error { return status.Error(codes.Aborted, "") }
	same(t, "with Fail", n.call(t.Context(), Options{Fail: fail}, method, nil), codes.Aborted)
	same(t, "requests", len(n.requests), 0)
}

func TestCallersDeadlineRefundsNothing(t *testing.T) {
	for work, refunds := range map[time.Duration]int{990 * time.Millisecond: 1, time.Second - time.Microsecond: 0, 2 * time.Second: 0} {
		synctest.Test(t, func(t *testing.T) {
			n := &node{answer: `{"allowed":true,"buckets":[],"refundable":[{"bucket":"month","statuses":["504"]}]}`}
			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			defer cancel()
			n.call(ctx, Options{}, "/a.B/C", func(context.Context, any) (any, error) {
				time.Sleep(work)
				return nil, context.DeadlineExceeded
			})
			same(t, fmt.Sprint("refunds after ", work), len(n.requests)-1, refunds)
		})
	}
}

// trailers captures the trailers of a call.
type trailers struct {
	grpc.ServerTransportStream
	metadata.MD
}

func (s *trailers) SetTrailer(md metadata.MD) error {
	s.MD = md
	return nil
}

func TestPushbackForbidsARetryThatCannotSucceed(t *testing.T) {
	for _, c := range []struct {
		waitMS  int64
		timeout time.Duration // 0 for none
		want    string
	}{
		{9999, 10 * time.Second, "9999"},
		{10000, 10 * time.Second, "-1"},
		{1<<31 - 1, 0, "2147483647"},
		{1 << 31, 0, "-1"},
		{1 << 31, 1000 * time.Hour, "-1"},
	} {
		synctest.Test(t, func(t *testing.T) {
			sent := new(trailers)
			ctx := grpc.NewContextWithServerTransportStream(t.Context(), sent)
			if c.timeout > 0 {
				var cancel context.CancelFunc
				ctx, cancel = context.WithTimeout(ctx, c.timeout)
				defer cancel()
			}
			n := &node{answer: fmt.Sprintf(`{"allowed":false,"status":429,"buckets":[],"body":{"retry_after":%d.%03d}}`, c.waitMS/1000, c.waitMS%1000)}
			same(t, "code", n.call(ctx, Options{}, "/a.B/C", nil), codes.ResourceExhausted)
			same(t, fmt.Sprint(c.waitMS, " ms within ", c.timeout), strings.Join(sent.Get("grpc-retry-pushback-ms"), ","), c.want)
		})
	}
}

// stream accepts and delivers any number of messages.
type stream struct{ grpc.ServerStream }

func (stream) Context() context.Context { return context.Background() }
func (stream) SendMsg(any) error        { return nil }
func (stream) RecvMsg(any) error        { return nil }

func TestStreamThatFailsAfterItsMessagesStaysCounted(t *testing.T) {
	for _, c := range []struct {
		name           string
		isClientStream bool
		work           func(grpc.ServerStream, any) error
		refunds        int
	}{
		{"no message", true, func(grpc.ServerStream, any) error { return nil }, 1},
		{"received its only request", false, grpc.ServerStream.RecvMsg, 1},
		{"received one of many", true, grpc.ServerStream.RecvMsg, 0},
		{"sent a message", false, grpc.ServerStream.SendMsg, 0},
	} {
		n := &node{answer: `{"allowed":true,"buckets":[],"refundable":[{"bucket":"month","statuses":["5xx"]}]}`}
		info := &grpc.StreamServerInfo{FullMethod: "/a.B/C", IsClientStream: c.isClientStream}
		err := StreamServerInterceptor(n.client(), Options{})(nil, stream{}, info, func(_ any, s grpc.ServerStream) error {
			same(t, c.name, c.work(s, nil), nil)
			return status.Error(codes.Internal, "")
		})
		same(t, c.name+": code", status.Code(err), codes.Internal)
		same(t, c.name+": refunds", len(n.requests)-1, c.refunds)
	}
}

func TestDenialThatRefundsHasNoneOfWeirsHeaders(t *testing.T) {
	const answer = `{"allowed":true,"headers":{"X-Left":"4"},"buckets":[],"refundable":[{"bucket":"month","statuses":["401","5xx"]}]}`
	for code, want := range map[codes.Code]string{codes.Unauthenticated: "[]", codes.NotFound: "[4]", codes.Internal: "[4]"} {
		sent := new(trailers)
		ctx := grpc.NewContextWithServerTransportStream(t.Context(), sent)
		n := &node{answer: answer}
		n.call(ctx, Options{}, "/a.B/C", func(context.Context, any) (any, error) { return nil, status.Error(code, "") })
		same(t, code.String(), fmt.Sprint(sent.Get("x-left")), want)
	}
}

func TestDenialThatTheHandlerRefundsHasNoneOfWeirsHeaders(t *testing.T) {
	const answer = `{"allowed":true,"headers":{"X-Left":"4"},"buckets":[],"refundable":[{"bucket":"month","statuses":[%q]}]}`
	for _, c := range []struct {
		listed  string
		refunds bool
		code    codes.Code
		want    string
	}{
		{"handler", true, codes.PermissionDenied, "[]"},
		{"5xx", true, codes.PermissionDenied, "[]"},
		{"handler", false, codes.PermissionDenied, "[4]"},
		{"handler", true, codes.Internal, "[4]"},
	} {
		sent := new(trailers)
		ctx := grpc.NewContextWithServerTransportStream(t.Context(), sent)
		n := &node{answer: fmt.Sprintf(answer, c.listed)}
		n.call(ctx, Options{}, "/a.B/C", func(ctx context.Context, _ any) (any, error) {
			if c.refunds {
				weir.PermitFrom(ctx).Refund("month")
			}
			return nil, status.Error(c.code, "")
		})
		same(t, fmt.Sprint(c), fmt.Sprint(sent.Get("x-left")), c.want)
	}
}

// transport keeps the metadata of a stream. As a real one, it takes no header after it has sent that.
type transport struct {
	trailers
	header  metadata.MD
	hasSent bool
}

func (s *transport) SetHeader(md metadata.MD) error {
	if s.hasSent {
		return io.ErrClosedPipe
	}
	s.header = md
	return nil
}

type transportedStream struct {
	stream
	*transport
}

func (s transportedStream) Context() context.Context {
	return grpc.NewContextWithServerTransportStream(context.Background(), s.transport)
}

func (s transportedStream) SetTrailer(metadata.MD) {}

func (s transportedStream) SendHeader(metadata.MD) error {
	s.hasSent = true
	return nil
}

func TestEarlyHeaderOfAStreamShowsAStrangerNothing(t *testing.T) {
	const answer = `{"allowed":true,"headers":{"X-Left":"4"},"buckets":[],"refundable":[{"bucket":"month","statuses":[%q]}]}`
	for _, c := range []struct {
		listed string
		code   codes.Code
		want   string // the header and the trailers
	}{
		{"403", codes.PermissionDenied, "[] []"},
		{"4xx", codes.OK, "[] [4]"},
		{"handler", codes.OK, "[] [4]"},
		{"5xx", codes.OK, "[4] []"},
	} {
		sent := new(transport)
		n := &node{answer: fmt.Sprintf(answer, c.listed)}
		info := &grpc.StreamServerInfo{FullMethod: "/a.B/C"}
		intercept := StreamServerInterceptor(n.client(), Options{})
		err := intercept(nil, transportedStream{transport: sent}, info, func(_ any, s grpc.ServerStream) error {
			same(t, "SendHeader", s.SendHeader(nil), nil)
			return status.Error(c.code, "")
		})
		same(t, "code", status.Code(err), c.code)
		same(t, c.listed, fmt.Sprint(sent.header.Get("x-left"), sent.Get("x-left")), c.want)
	}
}

// The node then rejects the request, because it has two targets.
func TestPathThatPrepareSetsIsSentBesideItsRoute(t *testing.T) {
	n := &node{answer: `{"allowed":false,"status":429,"buckets":[]}`}
	n.call(t.Context(), Options{Prepare: func(_ context.Context, _ any, request *weir.Request) bool {
		request.Route = "POST /b"
		request.Path = "/c"
		return true
	}}, "/a.B/C", nil)
	same(t, "requests", fmt.Sprint(n.requests), `[{"route":"POST /b","method":"POST","path":"/c","caller":{},"can_wait":true}]`)
}
