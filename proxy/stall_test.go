package proxy

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"path"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"weir/tests/kit/nodetest"
)

const (
	hold  = 10 * time.Second
	pause = hold - time.Millisecond // A visitor who pauses for this long has not stalled.
	ages  = 5 * hold

	// Requests below /free have no slots.
	stallPolicy = `{version: 1, buckets: {slots: {limit: 2, hold: 10s}, paid: {limit: 10, window: 1h, refund_on: [4xx, 5xx]}},
  routes: {"GET /free/:what": [paid], "POST /free/:what": [paid], "*": [slots, paid]}}`

	download = 8 << 20 // It exceeds all buffers and windows on its way.
)

// stallApp acts on the last part of the path.
func stallApp(w http.ResponseWriter, r *http.Request) {
	control := http.NewResponseController(w)
	begin := func() {
		control.EnableFullDuplex()
		control.Flush()
		time.Sleep(time.Millisecond) // Virtual time would stop if the proxy's flush of the head had to wait for a blocked write.
	}
	count := func() {
		n, err := io.Copy(io.Discard, r.Body)
		if err != nil {
			panic(http.ErrAbortHandler)
		}
		fmt.Fprint(w, n)
	}
	switch path.Base(r.URL.Path) {
	case "download":
		w.Header().Set("Content-Length", fmt.Sprint(download))
		io.CopyN(w, zeros{}, download)
	case "stream":
		begin()
		io.CopyN(w, zeros{}, download)
	case "fill": // The last bytes do not fit into the visitor's connection, and stay in the buffer of net/http.
		w.Header().Set("Content-Length", fmt.Sprint(64<<10))
		io.CopyN(w, zeros{}, 63<<10)
		begin()
		io.CopyN(w, zeros{}, 1<<10)
	case "events":
		w.Header().Set("Content-Type", "text/event-stream")
		begin()
		time.Sleep(2 * ages)
		io.WriteString(w, "event")
	case "hints":
		w.Header().Set("Link", strings.Repeat("~", 100<<10))
		w.WriteHeader(http.StatusEarlyHints)
		w.Header().Del("Link")
	case "upload":
		count()
	case "strict":
		if _, err := io.Copy(io.Discard, r.Body); err != nil {
			w.WriteHeader(http.StatusInternalServerError)
		}
	case "deaf":
		time.Sleep(ages)
	case "late":
		time.Sleep(ages)
		count()
	case "early":
		begin()
		count()
	case "ticks":
		begin()
		for range 3 {
			time.Sleep(hold - time.Second/2)
			io.WriteString(w, "tick ")
			control.Flush()
		}
		count()
	case "socket":
		c, in, _ := control.Hijack()
		defer c.Close()
		io.WriteString(c, "HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n\r\n")
		in.ReadByte()
		io.CopyN(c, zeros{}, download)
	}
}

func stallTest(t *testing.T, name, scheme string, test func(*testing.T, *virtualSite)) {
	t.Run(name, func(t *testing.T) { virtually(t, stallPolicy, scheme, stallApp, test) })
}

// overBoth runs a test with HTTP/1 and with HTTP/2.
func overBoth(t *testing.T, name string, test func(*testing.T, *virtualSite)) {
	stallTest(t, name+" over HTTP1", "http", test)
	stallTest(t, name+" over HTTP2", "h2c", test)
}

// slotsReturn returns when all slots are free, in whole seconds since the start, or "never".
func (s *virtualSite) slotsReturn() string {
	time.Sleep(100 * time.Millisecond) // The proxy checks at whole seconds, and the order at one instant is random.
	for time.Since(s.began) < ages {
		time.Sleep(time.Second)
		if s.left("/") == 2 {
			return time.Since(s.began).Truncate(time.Second).String()
		}
	}
	return "never"
}

func (s *virtualSite) paid() int { return 10 - s.left("/free/any") }

// A guest sends requests in the protocol of the site's application. With HTTP/2, they share one connection.
type guest struct {
	*http.Transport
	t *testing.T
}

// guest returns a guest whose streams of HTTP/2 have the window. Its connections read through the wrapper, unless that is nil.
func (s *virtualSite) guest(window int, wrap func(io.Reader) io.Reader) guest {
	return guest{t: s.t, Transport: &http.Transport{
		Protocols:             protocolsOf(s.config.To.Scheme),
		HTTP2:                 &http.HTTP2Config{MaxReceiveBufferPerStream: window},
		ExpectContinueTimeout: forever,
		DialContext: func(context.Context, string, string) (net.Conn, error) {
			c := s.connect()
			if wrap != nil {
				c = wrappedConn{c, wrap(c)}
			}
			return c, nil
		},
	}}
}

func (s *virtualSite) usualGuest() guest { return s.guest(64<<10, nil) }

type wrappedConn struct {
	net.Conn
	in io.Reader
}

func (c wrappedConn) Read(p []byte) (int, error) { return c.in.Read(p) }

func (g guest) get(path string) *http.Response {
	r, _ := http.NewRequest("GET", "http://proxy"+path, nil)
	resp, err := g.RoundTrip(r)
	must(g.t, err)
	g.t.Cleanup(func() { resp.Body.Close() })
	return resp
}

// post begins an upload of a length, or of -1. It returns the body, and the answer as in "200 text".
func (g guest) post(path string, length int64, headers ...string) (*io.PipeWriter, <-chan string) {
	from, body := io.Pipe()
	r, _ := http.NewRequest("POST", "http://proxy"+path, from)
	r.ContentLength = length
	for _, header := range headers {
		name, value, _ := strings.Cut(header, ": ")
		r.Header.Set(name, value)
	}
	answer := make(chan string, 1)
	go func() {
		resp, err := g.RoundTrip(r)
		if err != nil {
			answer <- err.Error()
			return
		}
		defer resp.Body.Close()
		text, err := io.ReadAll(resp.Body)
		if err != nil {
			text = append(text, "broken"...)
		}
		answer <- fmt.Sprint(resp.StatusCode, " ", strings.TrimSpace(string(text)))
	}()
	g.t.Cleanup(func() { body.Close() })
	return body, answer
}

// soFar returns an answer that has arrived, or "nothing".
func soFar(answer <-chan string) string {
	synctest.Wait()
	select {
	case text := <-answer:
		return text
	default:
		return "nothing"
	}
}

// rest reads to the end, and returns the number of bytes, or "broken".
func rest(r io.Reader) string {
	n, err := io.Copy(io.Discard, r)
	if err != nil {
		return "broken"
	}
	return fmt.Sprint(n)
}

// slowly returns a reader that pauses after each piece, five times, and then reads at full speed.
func slowly(r io.Reader, piece int, pause time.Duration) io.Reader {
	wait := reader(func([]byte) (int, error) {
		time.Sleep(pause)
		return 0, io.EOF
	})
	var parts []io.Reader
	for range 5 {
		parts = append(parts, io.LimitReader(r, int64(piece)), wait)
	}
	return io.MultiReader(append(parts, r)...)
}

// untilDeaf returns a wrapper whose reader takes 1 KiB, and then nothing until the test ends.
func untilDeaf(t *testing.T) func(io.Reader) io.Reader {
	deaf := reader(func([]byte) (int, error) {
		<-t.Context().Done()
		return 0, io.EOF
	})
	return func(r io.Reader) io.Reader { return io.MultiReader(io.LimitReader(r, 1<<10), deaf) }
}

func TestStalledDownloadEndsAndIsPaid(t *testing.T) {
	for _, path := range []string{"/download", "/stream"} {
		overBoth(t, path[1:], func(t *testing.T, s *virtualSite) {
			resp := s.usualGuest().get(path)
			same(t, "the slot returns after", s.slotsReturn(), "12s")
			same(t, "the body", rest(resp.Body), "broken")
			same(t, "paid", s.paid(), 1)
		})
	}
}

func TestStalledStreamLeavesTheOthersOnItsConnection(t *testing.T) {
	stallTest(t, "HTTP2", "h2c", func(t *testing.T, s *virtualSite) {
		g := s.usualGuest()
		stalled, free, quiet := g.get("/download"), g.get("/free/download"), g.get("/events")
		time.Sleep(2 * hold)
		same(t, "connections", len(s.listener.all()), 1)
		same(t, "free slots", s.left("/"), 1)
		same(t, "bodies", fmt.Sprintln(rest(stalled.Body), rest(free.Body), rest(quiet.Body)), fmt.Sprintln("broken", download, 5))
	})
}

// The reset of a stream cannot pass such a connection.
func TestConnectionOfHTTP2ThatIsNotReadEnds(t *testing.T) {
	stallTest(t, "HTTP2", "h2c", func(t *testing.T, s *virtualSite) {
		s.guest(1<<20, untilDeaf(t)).get("/download")
		same(t, "the slot returns after", s.slotsReturn(), "12s")
		same(t, "connections", len(s.listener.all()), 0)
	})
}

func TestUnreadEarlyHintsEndTheRequestAndArePaid(t *testing.T) {
	overBoth(t, "hints", func(t *testing.T, s *virtualSite) {
		r, _ := http.NewRequest("GET", "http://proxy/hints", nil)
		go s.guest(1<<20, untilDeaf(t)).RoundTrip(r) // It returns at the end of the test.
		same(t, "the slot returns after", s.slotsReturn(), "12s")
		same(t, "paid", s.paid(), 1)
	})
}

func TestSlowDownloadGoesOn(t *testing.T) {
	stallTest(t, "a byte at a time", "http", func(t *testing.T, s *virtualSite) {
		c := s.connect()
		io.WriteString(c, head("GET /download"))
		resp, err := http.ReadResponse(bufio.NewReader(slowly(c, 1, pause)), nil)
		must(t, err)
		same(t, "the body", rest(resp.Body), fmt.Sprint(download))
	})
	stallTest(t, "a frame at a time", "h2c", func(t *testing.T, s *virtualSite) {
		resp := s.usualGuest().get("/download")
		same(t, "the body", rest(slowly(resp.Body, 16<<10, pause)), fmt.Sprint(download))
	})
	overBoth(t, "a writer that the kernel does not wake", func(t *testing.T, s *virtualSite) {
		s.wakesLate = true
		resp := s.guest(1<<20, func(r io.Reader) io.Reader { return slowly(r, 20<<10, pause) }).get("/download")
		same(t, "the body", rest(resp.Body), fmt.Sprint(download))
	})
}

func TestQuietEventStreamGoesOn(t *testing.T) {
	overBoth(t, "events", func(t *testing.T, s *virtualSite) {
		resp := s.usualGuest().get("/events")
		same(t, "the slot returns after", s.slotsReturn(), "never")
		same(t, "the body", rest(resp.Body), "5")
	})
}

func TestQuietWebSocketGoesOnUntilItsVisitorStopsReading(t *testing.T) {
	stallTest(t, "HTTP1", "http", func(t *testing.T, s *virtualSite) {
		c := s.connect()
		io.WriteString(c, head("GET /socket", "Connection: Upgrade", "Upgrade: websocket"))
		same(t, "while it is quiet, the slot returns after", s.slotsReturn(), "never")
		time.Sleep(time.Second / 2) // The stall begins between two checks.
		s.began = time.Now()
		io.WriteString(c, "x")
		same(t, "once the application writes, it returns after", s.slotsReturn(), "12s")
	})
}

func TestStalledUploadIsACounted400(t *testing.T) {
	for _, c := range []struct {
		name, sent string
		length     int64
		headers    []string
	}{
		{"no byte of a length", "", 10, nil},
		{"a part of a length", "part", 10, nil},
		{"no byte without a length", "", -1, nil},
		{"a part without a length", "part", -1, nil},
		{"no byte after 100 Continue", "", 10, []string{"Expect: 100-continue"}},
		{"gRPC with a length", "part", 10, []string{"Content-Type: application/grpc"}},
	} {
		overBoth(t, c.name, func(t *testing.T, s *virtualSite) {
			body, answer := s.usualGuest().post("/strict", c.length, c.headers...)
			time.Sleep(time.Millisecond)
			if c.sent != "" {
				io.WriteString(body, c.sent)
			}
			time.Sleep(pause - time.Millisecond)
			same(t, "the answer before the end of hold", soFar(answer), "nothing")
			time.Sleep(1500 * time.Millisecond)
			same(t, "free slots", s.left("/"), 2)
			same(t, "the answer", soFar(answer), "400 Bad Request")
			same(t, "paid", s.paid(), 1)
			same(t, "outcomes", s.outcomes(), "invalid 1")
		})
	}
}

// The application may still be at work, so the request ends as if its visitor had left.
func TestStalledUploadKeepsItsSlotForAnotherHoldIfTheApplicationIgnoresIt(t *testing.T) {
	stallTest(t, "HTTP1", "http", func(t *testing.T, s *virtualSite) {
		_, answer := s.usualGuest().post("/deaf", 10)
		same(t, "the slot returns after", s.slotsReturn(), "20s")
		same(t, "the answer", soFar(answer), "400 Bad Request")
		same(t, "paid", s.paid(), 1)
	})
}

func TestSlowUploadGoesOn(t *testing.T) {
	for _, length := range []int64{6, -1} {
		overBoth(t, fmt.Sprint("length ", length), func(t *testing.T, s *virtualSite) {
			body, answer := s.usualGuest().post("/upload", length)
			io.Copy(body, slowly(strings.NewReader("123456"), 1, pause))
			body.Close()
			same(t, "the answer", <-answer, "200 6")
		})
	}
	// net/http's Read returns only at the end of the chunk.
	stallTest(t, "one chunk", "http", func(t *testing.T, s *virtualSite) {
		c := s.connect()
		io.WriteString(c, head("POST /upload", "Transfer-Encoding: chunked")+"5\r\n")
		io.Copy(c, slowly(strings.NewReader("12345\r\n0\r\n\r\n"), 1, pause))
		resp, err := http.ReadResponse(bufio.NewReader(c), nil)
		must(t, err)
		same(t, "status", resp.StatusCode, 200)
	})
}

func TestApplicationThatReadsLateIsNoStall(t *testing.T) {
	for _, headers := range [][]string{nil, {"Expect: 100-continue"}} {
		for _, length := range []int64{1, download} {
			overBoth(t, fmt.Sprint(length, headers), func(t *testing.T, s *virtualSite) {
				body, answer := s.usualGuest().post("/late", length, headers...)
				io.CopyN(body, zeros{}, length)
				body.Close()
				same(t, "the answer", <-answer, fmt.Sprint("200 ", length))
			})
		}
	}
}

func TestBodyMayPauseWhileAnEarlyAnswerFlows(t *testing.T) {
	for path, want := range map[string]string{"/early": "11s, 200 broken", "/ticks": "39s, 200 tick tick tick broken"} {
		overBoth(t, path[1:], func(t *testing.T, s *virtualSite) {
			body, answer := s.usualGuest().post(path, 10)
			time.Sleep(time.Second / 2) // The stall begins between two checks.
			io.WriteString(body, "part")
			same(t, "the slot's return, and the answer", s.slotsReturn()+", "+soFar(answer), want)
			same(t, "paid", s.paid(), 1)
		})
	}
}

func TestQuietStreamOfMessagesGoesOn(t *testing.T) {
	for _, contentType := range []string{"application/grpc", "application/grpc+proto", "application/connect+json"} {
		for _, path := range []string{"/upload", "/early"} { // a client's stream, and a bidirectional one
			stallTest(t, contentType+path, "h2c", func(t *testing.T, s *virtualSite) {
				body, answer := s.usualGuest().post(path, -1, "Content-Type: "+contentType)
				same(t, "the slot returns after", s.slotsReturn(), "never")
				io.WriteString(body, "message")
				body.Close()
				same(t, "the answer", <-answer, "200 7")
			})
		}
	}
}

func TestNextRequestWithoutSlotsMayStall(t *testing.T) {
	overBoth(t, "download and upload", func(t *testing.T, s *virtualSite) {
		g := s.usualGuest()
		same(t, "the request with slots", rest(slowly(g.get("/download").Body, download/5, pause)), fmt.Sprint(download))
		synctest.Wait()
		resp := g.get("/free/download")
		time.Sleep(ages)
		same(t, "the download", rest(resp.Body), fmt.Sprint(download))
		synctest.Wait()
		body, answer := g.post("/free/upload", 4)
		time.Sleep(ages)
		same(t, "connections", len(s.listener.all()), 1)
		io.WriteString(body, "late")
		body.Close()
		same(t, "the upload", <-answer, "200 4")
	})
}

func TestLastBytesWaitForTheVisitorWithoutASlot(t *testing.T) {
	stallTest(t, "HTTP1", "http", func(t *testing.T, s *virtualSite) {
		c := s.connect()
		io.WriteString(c, head("GET /fill"))
		same(t, "the slot returns after", s.slotsReturn(), "1s")
		time.Sleep(ages)
		same(t, "the proxy still writes", s.listener.all()[0].isActive(), true)
		resp, err := http.ReadResponse(bufio.NewReader(c), nil)
		must(t, err)
		same(t, "the body", rest(resp.Body), fmt.Sprint(64<<10))
	})
}

func TestStopWaitsForAStalledDownloadOnlyUntilItEnds(t *testing.T) {
	stallTest(t, "HTTP1", "http", func(t *testing.T, s *virtualSite) {
		s.usualGuest().get("/download")
		ctx, cancel := context.WithTimeout(t.Context(), ages)
		defer cancel()
		same(t, "the error", s.Close(ctx), nil)
		same(t, "the stop takes", time.Since(s.began).Truncate(time.Second), 12*time.Second)
		same(t, "free slots", s.left("/"), 2)
	})
}

func TestStalledDownloadEndsOnRealSockets(t *testing.T) {
	t.Parallel()
	for _, l := range []net.Listener{listen(t), listenUnix(t)} {
		t.Run(l.Addr().Network(), func(t *testing.T) {
			t.Parallel()
			app := serve(t, func(w http.ResponseWriter, _ *http.Request) { io.Copy(w, zeros{}) })
			s := startSiteAt(t, l, strings.Replace(twoSlots, "1h", "1s", 1), app, behindProxy)
			c, err := net.Dial(l.Addr().Network(), s.address)
			must(t, err)
			defer c.Close()
			io.WriteString(c, head("GET /", "X-Forwarded-For: 127.0.0.1"))
			nodetest.Eventually(t, "the application has answered", func() bool { return s.outcomes() == "served 1" })
			s.awaitRequests(0)
			same(t, "free slots", s.remaining(), 2)
		})
	}
}

func TestOnlyTheHoldOfAnEnforcedBucketCutsOffADownload(t *testing.T) {
	const rules = `{version: 1, buckets: {trial: {limit: 2, hold: 10s, enforce: false}, slots: {limit: 2, hold: 30s}},
  routes: {"GET /trial/:what": [trial], "*": [trial, slots]}}`
	for _, c := range []struct {
		path       string
		pause      time.Duration
		isComplete bool
	}{
		{"/trial/download", ages, true},
		{"/both/download", 29 * time.Second, true},
		{"/both/download", ages, false},
	} {
		virtually(t, rules, "http", stallApp, func(t *testing.T, s *virtualSite) {
			resp := s.usualGuest().get(c.path)
			time.Sleep(c.pause)
			if n, _ := io.Copy(io.Discard, resp.Body); (n == download) != c.isComplete {
				t.Errorf("%s gets %d of %d bytes after a pause of %v", c.path, n, download, c.pause)
			}
		})
	}
}
