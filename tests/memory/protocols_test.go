package memory

// An application and its visitors for each protocol.

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/protobuf/types/known/wrapperspb"
)

// An end is one side of a stream. Its methods move one piece.
type end interface {
	send() error
	receive() error
}

const pieceSize = 32_000 // for a message above 32 KiB, grpc-go takes a buffer of 1 MiB

type byteEnd struct {
	from io.Reader
	to   io.Writer
}

func (e byteEnd) send() error {
	if _, err := e.to.Write(filler[:pieceSize]); err != nil {
		return err
	}
	if response, ok := e.to.(http.Flusher); ok {
		response.Flush()
	}
	return nil
}

func (e byteEnd) receive() error {
	_, err := io.CopyN(io.Discard, e.from, pieceSize)
	return err
}

type grpcEnd struct {
	stream interface {
		SendMsg(any) error
		RecvMsg(any) error
	}
}

func (e grpcEnd) send() error    { return e.stream.SendMsg(wrapperspb.Bytes(filler[:pieceSize])) }
func (e grpcEnd) receive() error { return e.stream.RecvMsg(new(wrapperspb.BytesValue)) }

// An opener opens a stream, which lasts until the context ends.
type opener func(ctx context.Context, path string) (end, error)

// A protocol has an application, and visitors.
type protocol struct {
	name    string
	serve   func(*testing.T) (url string)
	connect func(*site) opener // the streams of one opener share a connection if they can
}

var (
	overHTTP1     = protocol{"HTTP1", serveNetHTTP("http"), connectHTTP1}
	overWebSocket = protocol{"WebSocket", serveNetHTTP("http"), connectWebSocket}
	overGRPC      = protocol{"grpc-go", serveGRPC, connectGRPC}
	overH2C       = protocol{"h2c", serveNetHTTP("h2c"), connectH2C} // net/http allows frames of 1 MiB

	protocols = []protocol{overHTTP1, overWebSocket, overGRPC, overH2C}
)

func serveNetHTTP(scheme string) func(*testing.T) string {
	return func(t *testing.T) string {
		app := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.Header.Get("Upgrade") == "" {
				serveStream(r.Context(), r.URL.Path, byteEnd{r.Body, w})
				return
			}
			c, _, err := http.NewResponseController(w).Hijack()
			if err != nil {
				return
			}
			defer c.Close()
			io.WriteString(c, "HTTP/1.1 101 Switching Protocols\r\n"+upgrade+"\r\n\r\n")
			serveStream(t.Context(), r.URL.Path, byteEnd{c, c})
		}))
		app.Config.BaseContext = func(net.Listener) context.Context { return t.Context() }
		app.Config.Protocols = new(http.Protocols)
		app.Config.Protocols.SetHTTP1(true)
		app.Config.Protocols.SetUnencryptedHTTP2(true)
		app.Start()
		t.Cleanup(app.Close)
		return strings.Replace(app.URL, "http", scheme, 1)
	}
}

func serveGRPC(t *testing.T) string {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	server := grpc.NewServer(grpc.UnknownServiceHandler(func(_ any, stream grpc.ServerStream) error {
		path, _ := grpc.MethodFromServerStream(stream)
		return serveStream(stream.Context(), path, grpcEnd{stream})
	}))
	go server.Serve(l)
	t.Cleanup(server.Stop)
	return "h2c://" + l.Addr().String()
}

// dial opens a connection that lasts until the context ends, and sends a head.
func (s *site) dial(ctx context.Context, head string) (net.Conn, error) {
	c, err := new(net.Dialer).DialContext(ctx, "tcp", s.address)
	if err != nil {
		return nil, err
	}
	context.AfterFunc(ctx, (&crowd{conns: []net.Conn{c}}).leave)
	_, err = io.WriteString(c, head)
	return c, err
}

// readHead returns what follows the head of a response with that status.
func readHead(c net.Conn, status int) (io.Reader, error) {
	in := bufio.NewReader(c)
	resp, err := http.ReadResponse(in, nil)
	switch {
	case err != nil:
		return nil, err
	case resp.StatusCode != status:
		return nil, fmt.Errorf("got %s", resp.Status)
	case status == http.StatusSwitchingProtocols:
		return in, nil
	}
	return resp.Body, nil
}

func connectHTTP1(s *site) opener {
	return func(ctx context.Context, path string) (end, error) {
		if path == slowApplication {
			c, err := s.dial(ctx, strings.Replace(head(path, "Content-Length: 1000000000"), "GET", "POST", 1))
			return byteEnd{to: c}, err
		}
		c, err := s.dial(ctx, head(path))
		if err != nil {
			return nil, err
		}
		body, err := readHead(c, http.StatusOK)
		return byteEnd{from: body}, err
	}
}

func connectWebSocket(s *site) opener {
	return func(ctx context.Context, path string) (end, error) {
		c, err := s.dial(ctx, head(path, upgrade))
		if err != nil {
			return nil, err
		}
		in, err := readHead(c, http.StatusSwitchingProtocols)
		return byteEnd{in, c}, err
	}
}

// visitorsWindow is small, so that a slow reader's data waits in the proxy, and not in the test.
const visitorsWindow = 64 << 10

func connectGRPC(s *site) opener {
	c := s.dialGRPC(grpc.WithStaticStreamWindowSize(visitorsWindow))
	return func(ctx context.Context, path string) (end, error) {
		stream, err := c.NewStream(ctx, &grpc.StreamDesc{ClientStreams: true, ServerStreams: true}, path)
		return grpcEnd{stream}, err
	}
}

// dialH2C returns a visitor with one connection.
func (s *site) dialH2C() *http.Transport {
	transport := &http.Transport{Protocols: new(http.Protocols), HTTP2: &http.HTTP2Config{MaxReceiveBufferPerStream: visitorsWindow}}
	transport.Protocols.SetUnencryptedHTTP2(true)
	transport.MaxConnsPerHost = 1
	s.t.Cleanup(transport.CloseIdleConnections)
	return transport
}

// connectH2C keeps the body of each request open, as a bidirectional call does.
func connectH2C(s *site) opener {
	transport := s.dialH2C()
	return func(ctx context.Context, path string) (end, error) {
		body, upload := io.Pipe()
		context.AfterFunc(ctx, func() { upload.CloseWithError(ctx.Err()) })
		r, _ := http.NewRequestWithContext(ctx, "POST", "http://"+s.address+path, body)
		if path == slowApplication { // no response begins
			go func() {
				_, err := transport.RoundTrip(r)
				body.CloseWithError(err)
			}()
			return byteEnd{to: upload}, nil
		}
		resp, err := transport.RoundTrip(r)
		if err != nil {
			return nil, err
		}
		return byteEnd{resp.Body, upload}, nil
	}
}
