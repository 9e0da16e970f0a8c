package proxy

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	"golang.org/x/net/http2"
	"golang.org/x/net/http2/hpack"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/emptypb"

	"weir/tests/kit/nodetest"
)

// serveH2C starts an application that speaks HTTP/2 without TLS, and returns its URL.
func serveH2C(t *testing.T, handler http.HandlerFunc, changes ...func(*http.Server)) string {
	app := httptest.NewUnstartedServer(handler)
	app.Config.Protocols = new(http.Protocols)
	app.Config.Protocols.SetUnencryptedHTTP2(true)
	for _, change := range changes {
		change(app.Config)
	}
	app.Start()
	t.Cleanup(func() {
		app.CloseClientConnections()
		app.Close()
	})
	return strings.Replace(app.URL, "http", "h2c", 1)
}

// serveGRPC starts a server that handles every method alike, and returns it with its URL.
func serveGRPC(t *testing.T, handle func(grpc.ServerStream) error) (*grpc.Server, string) {
	l := listen(t)
	app := grpc.NewServer(grpc.UnknownServiceHandler(func(_ any, stream grpc.ServerStream) error { return handle(stream) }))
	go app.Serve(l)
	t.Cleanup(app.Stop)
	return app, "h2c://" + l.Addr().String()
}

// openStream begins a bidirectional call, which fails after two minutes.
func (s *site) openStream(ctx context.Context) grpc.ClientStream {
	s.t.Helper()
	conn, err := grpc.NewClient(s.address, grpc.WithTransportCredentials(insecure.NewCredentials()), grpc.WithNoProxy())
	must(s.t, err)
	ctx, cancel := context.WithTimeout(ctx, patience)
	s.t.Cleanup(func() {
		cancel()
		conn.Close()
	})
	stream, err := conn.NewStream(ctx, &grpc.StreamDesc{ClientStreams: true, ServerStreams: true}, "/a.B/C")
	must(s.t, err)
	return stream
}

func nextCode(stream grpc.ClientStream) codes.Code {
	return status.Code(stream.RecvMsg(new(emptypb.Empty)))
}

func TestStatusArrivesWhileTheClientsSideIsOpen(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name   string
		greets bool
		dies   bool
		want   codes.Code
	}{
		{"the server ends the call", true, false, codes.Aborted},
		{"the server ends it without a message", false, false, codes.Aborted},
		{"the server dies", true, true, codes.Internal},
		{"the server dies before its first message", false, true, codes.Unavailable},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			began := make(chan struct{})
			finish := make(chan struct{})
			app, url := serveGRPC(t, func(stream grpc.ServerStream) error {
				stream.RecvMsg(new(emptypb.Empty))
				if c.greets {
					stream.SendMsg(new(emptypb.Empty))
				}
				close(began)
				<-finish
				return status.Error(codes.Aborted, "enough")
			})
			s := startSite(t, twoSlots, url)
			stream := s.openStream(t.Context())
			must(t, stream.SendMsg(new(emptypb.Empty)))
			<-began
			if c.greets {
				same(t, "the message", nextCode(stream), codes.OK)
			}
			if c.dies {
				app.Stop()
			}
			close(finish)
			same(t, "status", nextCode(stream), c.want)
			s.awaitRequests(0)
			same(t, "free slots", s.remaining(), 2)
		})
	}
}

func TestCallThatIsRejectedUnreadKeepsItsStatus(t *testing.T) {
	t.Parallel()
	_, url := serveGRPC(t, func(grpc.ServerStream) error { return status.Error(codes.Unauthenticated, "who?") })
	s := startSite(t, generous, url)
	s.reverse.Transport = roundTripper(func(r *http.Request) (*http.Response, error) {
		body := r.Body
		r.Body = http.NoBody
		resp, err := s.upstream.RoundTrip(r)
		body.Close() // the transport's two goroutines may do this before the proxy looks at the response
		body.Read(make([]byte, 1))
		return resp, err
	})
	same(t, "status", nextCode(s.openStream(t.Context())), codes.Unauthenticated)
}

func TestStreamsThatAreCancelledFreeTheirSlots(t *testing.T) {
	t.Parallel()
	began := make(chan struct{})
	ended := make(chan struct{}, 2)
	_, url := serveGRPC(t, func(stream grpc.ServerStream) error {
		began <- struct{}{}
		<-stream.Context().Done()
		ended <- struct{}{}
		return nil
	})
	s := startSite(t, twoSlots, url)
	ctx, cancel := context.WithCancel(t.Context())
	for range 2 {
		s.openStream(ctx)
		<-began
	}
	cancel()
	s.awaitRequests(0)
	same(t, "free slots", s.remaining(), 2)
	<-ended
	<-ended
}

// A framer is a visitor that writes the frames of HTTP/2 itself.
type framer struct {
	*http2.Framer
	wire *wire

	streamWindow, window int // as the proxy has announced them, less what is used
}

func dialHTTP2(t *testing.T, address string) *framer {
	c := dial(t, address).send(http2.ClientPreface)
	f := &framer{Framer: http2.NewFramer(c, c.in), wire: c, streamWindow: 65535, window: 65535}
	f.ReadMetaHeaders = hpack.NewDecoder(4096, nil)
	must(t, f.WriteSettings())
	f.sync()
	return f
}

// sync returns when the proxy has taken all earlier frames.
func (f *framer) sync() {
	must(f.wire.t, f.WritePing(false, [8]byte{}))
	awaitFrame[*http2.PingFrame](f)
}

func awaitFrame[T http2.Frame](f *framer) T {
	for {
		frame, err := f.ReadFrame()
		must(f.wire.t, err)
		if wanted, ok := frame.(T); ok {
			return wanted
		}
		switch frame := frame.(type) {
		case *http2.SettingsFrame:
			if size, ok := frame.Value(http2.SettingInitialWindowSize); ok {
				f.streamWindow = int(size)
			}
		case *http2.WindowUpdateFrame:
			if frame.StreamID == 0 {
				f.window += int(frame.Increment)
			}
		}
	}
}

// post begins a request, and sends a body of that size. It fails if the connection's window is too small for the body.
func (f *framer) post(id uint32, path, contentType string, size int, isComplete bool) {
	t := f.wire.t
	t.Helper()
	var block bytes.Buffer
	fields := hpack.NewEncoder(&block)
	for _, field := range [][2]string{
		{":method", "POST"}, {":scheme", "http"}, {":authority", "a"}, {":path", path}, {"content-type", contentType},
	} {
		fields.WriteField(hpack.HeaderField{Name: field[0], Value: field[1], Sensitive: true})
	}
	must(t, f.WriteHeaders(http2.HeadersFrameParam{StreamID: id, BlockFragment: block.Bytes(), EndHeaders: true}))
	f.window -= size
	if f.window < 0 {
		t.Fatalf("request %d must wait for the window of the connection", id)
	}
	for size > 0 {
		piece := min(size, 16384)
		size -= piece
		must(t, f.WriteData(id, isComplete && size == 0, make([]byte, piece)))
	}
}

// stallUploads keeps the transport from reading the bodies for /stalled, as an application without window does.
func (s *site) stallUploads(until <-chan struct{}) {
	s.reverse.Transport = roundTripper(func(r *http.Request) (*http.Response, error) {
		if r.URL.Path == "/stalled" {
			select {
			case <-until:
			case <-r.Context().Done():
			}
		}
		return s.upstream.RoundTrip(r)
	})
}

func TestStalledUploadsLeaveRoomForOtherCalls(t *testing.T) {
	t.Parallel()
	s := startSite(t, generous, serveH2C(t, func(_ http.ResponseWriter, r *http.Request) { io.ReadAll(r.Body) }))
	s.stallUploads(nil)
	f := dialHTTP2(t, s.address)
	for i := range uint32(15) {
		f.post(2*i+1, "/stalled", "application/grpc", f.streamWindow, false)
	}
	f.post(101, "/", "application/grpc", 1000, true)
	answer := awaitFrame[*http2.MetaHeadersFrame](f)
	same(t, "the answer", fmt.Sprint(answer.StreamID, answer.PseudoValue("status")), "101200")
}

func TestStalledUploadsThatAreCancelledFreeTheirSlots(t *testing.T) {
	t.Parallel()
	s := startSite(t, twoSlots, serveH2C(t, ok))
	s.stallUploads(nil)
	f := dialHTTP2(t, s.address)
	whole := f.window
	for _, id := range []uint32{1, 3} {
		f.post(id, "/stalled", "application/grpc", f.streamWindow, false)
	}
	nodetest.Eventually(t, "the slots are taken", func() bool { return s.remaining() == 0 })
	for _, id := range []uint32{1, 3} {
		must(t, f.WriteRSTStream(id, http2.ErrCodeCancel))
	}
	s.awaitRequests(0)
	same(t, "free slots", s.remaining(), 2)
	f.sync()
	same(t, "the window, which a read after the reset would raise twice", f.window, whole)
}

func TestCompleteCallsThatAreCancelledKeepTheirSlots(t *testing.T) {
	t.Parallel()
	for _, contentType := range []string{"application/grpc", "application/json"} {
		for _, path := range []string{"/read", "/stalled"} {
			t.Run(contentType+path, func(t *testing.T) {
				t.Parallel()
				began := make(chan string, 10)
				finish := make(chan struct{})
				s := startSite(t, twoSlots, serveH2C(t, func(_ http.ResponseWriter, r *http.Request) {
					body, err := io.ReadAll(r.Body)
					began <- fmt.Sprint(len(body), err)
					<-finish
				}), func(c *Config) { c.stallTime = forever })
				defer close(finish)
				sent := make(chan struct{}, 10)
				hasLeft := make(chan struct{})
				s.stallUploads(hasLeft)
				next := s.reverse.Transport
				s.reverse.Transport = roundTripper(func(r *http.Request) (*http.Response, error) {
					sent <- struct{}{}
					return next.RoundTrip(r)
				})
				f := dialHTTP2(t, s.address)
				for _, id := range []uint32{1, 3} {
					f.post(id, path, contentType, 1000, true)
					<-sent
					must(t, f.WriteRSTStream(id, http2.ErrCodeCancel))
				}
				f.sync()
				close(hasLeft)
				same(t, "the bodies", <-began+", "+<-began, "1000 <nil>, 1000 <nil>")
				for range 8 {
					same(t, "a further request", s.status("GET /"), 429)
				}
			})
		}
	}
}

// turnFirstAway serves HTTP/2, and turns the first request away after that many bytes of its body. On further connections,
// it answers with the size of the body.
func turnFirstAway(t *testing.T, size int, turnAway func(*http2.Framer)) func(*wire) {
	counter := serveH2C(t, func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		fmt.Fprint(w, len(body))
	})
	var isLater atomic.Bool
	return func(c *wire) {
		if isLater.Swap(true) {
			next := dial(c.t, strings.TrimPrefix(counter, "h2c://"))
			defer next.Close()
			go io.Copy(c, next)
			io.Copy(next, c)
			return
		}
		c.in.Discard(len(http2.ClientPreface))
		f := http2.NewFramer(c, c.in)
		f.WriteSettings(http2.Setting{ID: http2.SettingInitialWindowSize, Val: 1 << 20})
		f.WriteWindowUpdate(0, 1<<20)
		for read := 0; ; {
			frame, err := f.ReadFrame()
			if err != nil {
				return
			}
			if data, ok := frame.(*http2.DataFrame); ok {
				read += len(data.Data())
			}
			if frame.Header().StreamID != 0 && read == size {
				turnAway(f)
				return
			}
		}
	}
}

// syncWithProxy returns when the proxy has taken all earlier frames of the application.
func syncWithProxy(f *http2.Framer) {
	f.WritePing(false, [8]byte{})
	for frame, err := f.ReadFrame(); err == nil && frame.Header().Type != http2.FramePing; {
		frame, err = f.ReadFrame()
	}
}

func TestOnlyCallsThatTheApplicationTurnsAwayAreSentAgain(t *testing.T) {
	t.Parallel()
	goAway := func(last uint32, code http2.ErrCode, reason string) func(*http2.Framer) {
		return func(f *http2.Framer) { f.WriteGoAway(last, code, []byte(reason)) }
	}
	graceful := goAway(0, http2.ErrCodeNo, "")
	reset := func(code http2.ErrCode) func(*http2.Framer) {
		return func(f *http2.Framer) {
			f.WriteGoAway(1, http2.ErrCodeNo, nil) // so that a second try gets a new connection
			f.WriteRSTStream(1, code)
		}
	}
	const failure = "Bad Gateway\n"
	const quote = "http2: Transport: cannot retry err [http2: Transport received Server's graceful shutdown GOAWAY]"
	for _, c := range []struct {
		name          string
		before, after int // bytes of the body
		turnAway      func(*http2.Framer)
		want          string
	}{
		{"a whole body", 50_000, 0, graceful, "50000"},
		{"a body that follows its head", 0, 7, graceful, "7"},
		{"a part of a body", 3, 100_000, graceful, "100003"},
		{"a long body", 70_000, 0, graceful, failure},
		{"a refused stream", 5, 0, reset(http2.ErrCodeRefusedStream), "5"},
		{"an error", 1, 0, reset(http2.ErrCodeProtocol), failure},
		{"an internal error", 1, 0, reset(http2.ErrCodeInternal), failure},
		{"a crash", 1, 0, func(*http2.Framer) {}, failure},
		{"a crash after a GOAWAY that accepts the call", 1, 0, goAway(1, http2.ErrCodeNo, ""), failure},
		{"the same with the code of a refusal", 1, 0, goAway(1, http2.ErrCodeRefusedStream, ""), failure},
		{"the same with a reason that quotes an error", 1, 0, goAway(1, http2.ErrCodeNo, quote), failure},
	} {
		isGivenUp := make(chan struct{})
		app := serveRaw(t, turnFirstAway(t, c.before, func(f *http2.Framer) {
			c.turnAway(f)
			syncWithProxy(f)
			close(isGivenUp)
		}))
		s := startSite(t, generous, strings.Replace(app, "http", "h2c", 1))
		s.upstream.keepTime = forever
		visitor := s.open("POST /", fmt.Sprint("Content-Length: ", c.before+c.after)).send(strings.Repeat("x", c.before))
		<-isGivenUp
		_, got := visitor.send(strings.Repeat("x", c.after)).answer()
		same(t, c.name, got, c.want)
	}
}

func TestRefusalOfHTTP2DropsItsUnreadBody(t *testing.T) {
	t.Parallel()
	s := startSite(t, refusesPOST, serveH2C(t, ok))
	same(t, "the only POST", s.status("POST /"), 200)
	bodies := make(chan io.Reader, 1)
	limited := s.limited
	arrived := make(chan struct{})
	s.limited = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		<-arrived
		bodies <- r.Body
		limited.ServeHTTP(w, r)
	})
	f := dialHTTP2(t, s.address)
	f.post(1, "/", "", 1000, true)
	f.sync()
	close(arrived)
	same(t, "status", awaitFrame[*http2.MetaHeadersFrame](f).PseudoValue("status"), "429")
	s.awaitRequests(0)
	kept, _ := io.Copy(io.Discard, <-bodies)
	same(t, "bytes that the request keeps", kept, 0)
}
