package memory

// Heavy but honest traffic. A defence against the floods must not harm it.

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/net/http2"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"weir/tests/kit/nodetest"
)

// A service is a gRPC application whose calls wait until it is released. Each then reads its messages, and answers.
type service struct {
	address string
	arrived atomic.Int64
	release func()
}

func startService(t *testing.T, reply int) *service {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	released, release := context.WithCancel(t.Context())
	s := &service{address: l.Addr().String(), release: release}
	server := grpc.NewServer(grpc.UnknownServiceHandler(func(_ any, stream grpc.ServerStream) error {
		s.arrived.Add(1)
		<-released.Done()
		for stream.RecvMsg(new(wrapperspb.BytesValue)) == nil {
		}
		return stream.SendMsg(wrapperspb.Bytes(make([]byte, reply)))
	}))
	go server.Serve(l)
	t.Cleanup(server.Stop)
	return s
}

func (s *site) dialGRPC(options ...grpc.DialOption) *grpc.ClientConn {
	c, err := grpc.NewClient(s.address, append(options, grpc.WithTransportCredentials(insecure.NewCredentials()), grpc.WithNoProxy())...)
	must(s.t, err)
	s.t.Cleanup(func() { c.Close() })
	return c
}

// call sends so many messages of 64 KiB, and awaits the reply.
func call(t *testing.T, c *grpc.ClientConn, messages int) error {
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
	defer cancel()
	stream, err := c.NewStream(ctx, &grpc.StreamDesc{ClientStreams: true}, "/shop.Files/Put")
	if err != nil {
		return err
	}
	for range messages {
		stream.SendMsg(wrapperspb.Bytes(filler)) // RecvMsg has the error
	}
	stream.CloseSend()
	return stream.RecvMsg(new(wrapperspb.BytesValue))
}

// brokenCalls has so many calls of each connection wait for the service, runs meanwhile, and returns how many fail.
func brokenCalls(t *testing.T, mib, connections, each, messages int, meanwhile func(*site)) int64 {
	app := startService(t, 0)
	s := startProxy(t, mib, pages, "--to", "h2c://"+app.address, "--trusted-hops", "0")
	var broken atomic.Int64
	var calling sync.WaitGroup
	for range connections {
		c := s.dialGRPC()
		for range each {
			calling.Go(func() {
				err := call(t, c, messages)
				if err != nil && broken.Add(1) <= 3 {
					t.Log(err)
				}
			})
		}
	}
	nodetest.Eventually(t, "all calls arrive", func() bool { return app.arrived.Load()+broken.Load() >= int64(connections*each) })
	meanwhile(s)
	time.Sleep(3 * time.Second) // the windows fill
	app.release()
	calling.Wait()
	return broken.Load()
}

func nothing(*site) {}

func TestHonestUploadsOfGRPC(t *testing.T) {
	for mib, uploads := range map[int]int{256: 150, 1024: 600} {
		t.Run(fmt.Sprint(uploads, ",", mib), func(t *testing.T) {
			same(t, "broken uploads", brokenCalls(t, mib, uploads, 1, 16, nothing), 0)
		})
	}
}

func TestHonestQuietStreams(t *testing.T) {
	same(t, "broken streams", brokenCalls(t, 256, 6, 250, 0, nothing), 0)
}

func TestHonestStreamsBesideUnreadRefusals(t *testing.T) {
	refuse := func(s *site) {
		gather(t, s.address, 1, func(c net.Conn) bool { return status(c, head("/closed")) != 0 }) // uses up the limit
		gather(t, s.address, 40, func(c net.Conn) bool {
			play := newScript(0).repeat(150, "GET", "/closed", 0, 0)
			if _, err := c.Write(play.Bytes()); err != nil {
				return false
			}
			frames := http2.NewFramer(nil, c)
			for refusals := 0; refusals < 150; {
				frame, err := frames.ReadFrame()
				if err != nil {
					return false
				}
				if frame.Header().Type == http2.FrameHeaders {
					refusals++
				}
			}
			return true
		})
	}
	same(t, "broken streams", brokenCalls(t, 1024, 1, 200, 0, refuse), 0)
}

func TestHonestSlowUploads(t *testing.T) {
	s := startSite(t, 256, pages)
	post := func(size int) string {
		return strings.Replace(head("/sink", fmt.Sprint("Content-Length: ", size)), "GET", "POST", 1) + string(filler[:5000])
	}
	slow := gather(t, s.address, 1200, sendOnly(post(6000)))
	time.Sleep(12 * time.Second)
	failed := 1 - gather(t, s.address, 1, func(c net.Conn) bool { return status(c, post(5000)) == http.StatusOK }).served
	for _, c := range slow.conns {
		c.SetDeadline(time.Now().Add(time.Minute))
		if status(c, string(filler[:1000])) != http.StatusOK {
			failed++
		}
	}
	same(t, "uploads", len(slow.conns), 1200)
	same(t, "failed requests", failed, 0)
}

// Single sign-on can make every head longer than what is free of charge.
func TestHonestWavesOfLongHeads(t *testing.T) {
	const visitors = 900
	s := startSite(t, 256, pages)
	all := gather(t, s.address, visitors, func(c net.Conn) bool { return status(c, head("/")) == http.StatusOK })
	for wave := range 5 {
		var served atomic.Int64
		var asking sync.WaitGroup
		for _, c := range all.conns {
			c.SetDeadline(time.Now().Add(time.Minute))
			asking.Go(func() {
				if status(c, head("/", cookies, cookies)) == http.StatusOK {
					served.Add(1)
				}
			})
		}
		asking.Wait()
		same(t, fmt.Sprint("served in wave ", wave), served.Load(), visitors)
	}
}

const fromBalancer = "X-Forwarded-For: 198.51.100.7"

func TestHonestBalancerWithIdleConnections(t *testing.T) {
	s := startProxy(t, 256, pages, "--to", startApplication(t), "--trusted-hops", "1")
	idle := gather(t, s.address, 3000, func(c net.Conn) bool { return status(c, head("/", fromBalancer)) == http.StatusOK })
	same(t, "served connections", idle.served, 3000)
	visit(t, s.net, s.address, head("/", fromBalancer), 1)
}

// One balancer fills the proxy with idle connections again and again, while another sends POSTs on connections that rest
// for up to a second and a half.
func TestHonestPOSTsAtTheBound(t *testing.T) {
	for _, scheme := range []string{"http", "h2c"} {
		t.Run(scheme, func(t *testing.T) {
			s := startProxy(t, 256, pages, "--to", strings.Replace(startApplication(t), "http", scheme, 1), "--trusted-hops", "1")
			post := func(transport *http.Transport) bool {
				r, _ := http.NewRequest("POST", "http://"+s.address+"/sink", io.LimitReader(bytes.NewReader(filler), 100)) // not repeatable
				r.ContentLength = 100
				r.Header.Set("X-Forwarded-For", "198.51.100.7")
				status, _ := nodetest.ReadAnswer((&http.Client{Transport: transport, Timeout: 30 * time.Second}).Do(r))
				return status == http.StatusOK
			}
			connect := func() *http.Transport {
				transport := &http.Transport{Protocols: new(http.Protocols)}
				transport.Protocols.SetHTTP1(scheme == "http")
				transport.Protocols.SetUnencryptedHTTP2(scheme == "h2c")
				t.Cleanup(transport.CloseIdleConnections)
				return transport
			}
			var sent, lost atomic.Int64
			count := func(isServed bool) {
				sent.Add(1)
				if !isServed {
					lost.Add(1)
				}
			}
			filling, stop := context.WithCancel(t.Context())
			var posting sync.WaitGroup
			for i := range 150 {
				transport := connect()
				posting.Go(func() {
					for ; filling.Err() == nil; time.Sleep(time.Duration(i+1) * 10 * time.Millisecond) {
						count(post(transport))
					}
				})
			}
			var opening sync.WaitGroup
			for range 20 {
				opening.Go(func() {
					for i := 0; i < 300 && lost.Load() == 0; i++ {
						count(post(connect()))
					}
				})
			}
			opening.Wait()
			stop()
			posting.Wait()
			t.Logf("%d POSTs", sent.Load())
			same(t, "lost POSTs", lost.Load(), 0)
			s.expectWarning("too many connections")
		})
	}
}

// logSpeed logs the best of five runs, each of which moves so many MiB. Compare it with that of a release.
func logSpeed(t *testing.T, what string, mib int, run func()) {
	best := time.Hour
	for range 5 {
		began := time.Now()
		run()
		best = min(best, time.Since(began))
	}
	t.Logf("%s: %.0f MiB a second", what, float64(mib)/best.Seconds())
}

func TestHonestDownloadsBesideWebSockets(t *testing.T) {
	s := startSite(t, 1024, pages)
	download := func() { visit(t, s.net, s.address, head("/download"), 16) }
	logSpeed(t, "alone", 256, download)
	same(t, "WebSockets", gather(t, s.address, 300, openWebSocket(1)).served, 300)
	logSpeed(t, "beside WebSockets", 256, download)
}

// 16 GiB stand for a machine without a limit.
func TestHonestDownloadsBesideEventStreams(t *testing.T) {
	s := startSite(t, 16<<10, pages)
	download := func() { visit(t, s.net, s.address, head("/download"), 16) }
	logSpeed(t, "alone", 256, download)
	same(t, "event streams", gather(t, s.address, 1100, openEventStream).served, 1100)
	logSpeed(t, "beside event streams", 256, download)
}

func TestHonestRepliesOfADistantService(t *testing.T) {
	app := startService(t, 1<<20)
	app.release()
	to := "h2c://" + startRelay(t, app.address, time.Millisecond)
	for _, mib := range []int{256, 1024, 4096} {
		t.Run(fmt.Sprint(mib), func(t *testing.T) {
			c := startProxy(t, mib, pages, "--to", to, "--trusted-hops", "0").dialGRPC()
			logSpeed(t, "replies", 50, func() {
				for range 50 {
					must(t, call(t, c, 0))
				}
			})
		})
	}
}

// startRelay returns an address that leads to another, with that delay in each direction.
func startRelay(t *testing.T, to string, delay time.Duration) string {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	t.Cleanup(func() { l.Close() })
	go func() {
		for {
			near, err := l.Accept()
			if err != nil {
				return
			}
			far, err := net.Dial("tcp", to)
			if err != nil {
				near.Close()
				continue
			}
			go copyLate(near, far, delay)
			go copyLate(far, near, delay)
		}
	}()
	return l.Addr().String()
}

func copyLate(to, from net.Conn, delay time.Duration) {
	type piece struct {
		data []byte
		due  time.Time
	}
	pieces := make(chan piece, 1024)
	defer close(pieces)
	go func() {
		defer to.Close()
		for p := range pieces {
			time.Sleep(time.Until(p.due))
			to.Write(p.data)
		}
	}()
	buffer := make([]byte, 256<<10)
	for {
		n, err := from.Read(buffer)
		if err != nil {
			return
		}
		pieces <- piece{bytes.Clone(buffer[:n]), time.Now().Add(delay)}
	}
}
