package server

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"strings"
	"testing"
	"testing/iotest"
	"testing/synctest"
	"time"

	"github.com/valyala/fasthttp"

	"weir/tests/kit/apitest"
)

func newLongBuffers(bytes int64) *longBuffers {
	l := new(longBuffers)
	l.free.Store(bytes)
	return l
}

func TestLongBuffersLeaveMemoryForShorterBodies(t *testing.T) {
	const unit = keptBuffer
	l := newLongBuffers(100 * unit)
	var taken [][]byte
	for _, step := range []struct{ n, left int }{
		{26, 100}, {25, 75}, {19, 75}, {18, 57}, {15, 57}, {14, 43}, {1, 42}, {1, 41},
	} {
		before := l.free.Load()
		buffer := l.take(step.n * unit)
		same(t, fmt.Sprintf("left after %d", step.n), l.free.Load(), int64(step.left*unit))
		same(t, fmt.Sprintf("capacity of %d", step.n), int64(cap(buffer)), before-l.free.Load())
		taken = append(taken, buffer)
	}
	for _, buffer := range taken {
		l.give(buffer)
	}
	same(t, "left after all are given back", l.free.Load(), 100*unit)
}

func TestBodyBufferTakesWhatLongBodiesNeed(t *testing.T) {
	const all = maxLongBodies
	for _, tt := range []struct {
		name      string
		sent      int
		announced int // -1: not
		free      int64
		want      string // an error
		taken     int    // -1: depends on when the reader returns io.EOF
	}{
		{"empty", 0, 0, 0, "", 0},
		{"short", 200, 200, 0, "", 0},
		{"the longest short one", shortBody, shortBody, 0, "", 0},
		{"a byte longer", shortBody + 1, shortBody + 1, all, "", keptBuffer},
		{"long", 100_000, 100_000, all, "", 100_000},
		{"long, of unknown length", 100_000, -1, all, "", 512 << 10},
		{"the longest", MaxBodyBytes, MaxBodyBytes, all, "", MaxBodyBytes},
		{"the longest, of unknown length", MaxBodyBytes, -1, all, "", -1},
		{"too long", 0, MaxBodyBytes + 1, all, "more than 4194304 bytes of body", 0},
		{"too long, of unknown length", MaxBodyBytes + 1, -1, all, "more than 4194304 bytes of body", MaxBodyBytes + 1},
		{"announced only", 0, MaxBodyBytes, all, "unexpected EOF", 0},
		{"broken off", 20_000, MaxBodyBytes, all, "unexpected EOF", keptBuffer},
		{"without room", 20_000, 20_000, 4*keptBuffer - 1, "too many long bodies at once", 0},
		{"without room to grow", 100_000, 100_000, 4 * keptBuffer, "too many long bodies at once", keptBuffer},
	} {
		text := strings.Repeat("0123456789", tt.sent/10+1)[:tt.sent]
		for kind, from := range map[string]io.Reader{
			"": strings.NewReader(text), ", end with the last byte": iotest.DataErrReader(strings.NewReader(text)), ", in halves": iotest.HalfReader(strings.NewReader(text)),
		} {
			name := tt.name + kind
			l, b := newLongBuffers(tt.free), new(bodyBuffer)
			err := b.read(from, tt.announced, l)
			if err == nil {
				err = errors.New("")
				same(t, name+": as it was sent", string(b.bytes) == text, true)
			}
			same(t, name, err.Error(), tt.want)
			if tt.taken >= 0 {
				same(t, name+": taken", tt.free-l.free.Load(), int64(tt.taken))
			}
			b.release(l)
			same(t, name+": left at the end", l.free.Load(), tt.free)
		}
	}
}

// Clients that never finish their bodies can use only a limited part of the memory, until
// they disconnect. Meanwhile the node serves shorter requests.
func TestLimitsMemoryOfUnfinishedBodies(t *testing.T) {
	virtually(t, func(t *testing.T, lan network) {
		n := start(t, lan, 0)
		dial := func() *apitest.Conn { return n.dial(n.api) }
		free := func() int64 {
			time.Sleep(groupPause) // with one CPU, these connections are a burst
			synctest.Wait()
			return n.server.bodies.free.Load()
		}

		announced := dial()
		announced.Send(post("Content-Length: 4194304\r\n", "["))
		same(t, "free after an announcement", free(), maxLongBodies)

		// Each attacker sends all but the last byte.
		var held []*apitest.Conn
		for _, framing := range []string{"Content-Length: 4194304\r\n\r\n", "Transfer-Encoding: chunked\r\n\r\n400000\r\n"} {
			before, c := free(), dial()
			c.Send("POST /v1/decide HTTP/1.1\r\nHost: x\r\n" + framing + strings.Repeat(" ", MaxBodyBytes-1))
			same(t, fmt.Sprintf("taken by %q", framing), before-free(), MaxBodyBytes)
			held = append(held, c)
		}
		var refused apitest.Reply
		for refused.Status == 0 && len(held) < 20 {
			before, c := free(), dial()
			go c.Send(post("Content-Length: 4194304\r\n", strings.Repeat(" ", MaxBodyBytes-1)))
			if free() < before {
				held = append(held, c)
				continue
			}
			refused = c.Receive()
		}
		same(t, "bodies at once", len(held), 12)
		same(t, "the next", refused.Body, `{"type":"about:blank","title":"Service Unavailable","status":503,"detail":"too many long bodies at once"}`)
		same(t, "the next may come back after", refused.Header.Get("Retry-After"), "1")
		same(t, "free", free(), maxLongBodies-12*MaxBodyBytes)

		for _, body := range []string{question, "[" + strings.Repeat(question+",", 999) + question + "]"} {
			same(t, "as it was sent", n.send("POST", n.api+"/v1/decide", body).Body == body, true)
		}
		same(t, "free after others were served", free(), maxLongBodies-12*MaxBodyBytes)

		held[0].Close()
		same(t, "free after one is gone", free(), maxLongBodies-11*MaxBodyBytes)
		time.Sleep(readTimeout + time.Second)
		same(t, "free after the others took too long", free(), maxLongBodies)
		same(t, "answer to one that took too long", held[1].Receive().Status, 408)
	})
}

func TestConnectionDropsMemoryOfLongAnswer(t *testing.T) {
	n := newNode(t, loopback{t}, 0)
	long := []byte(strings.Repeat("x", 1<<20))
	var ctx fasthttp.RequestCtx
	ctx.Response.KeepBodyBuffer = true // as between the requests of a connection
	n.server.write(&ctx, Answer{Status: 200, Body: long}, time.Now())
	same(t, "as it was answered", bytes.Equal(ctx.Response.Body(), long), true)
	ctx.Response.ResetBody()
	if kept := cap(ctx.Response.SwapBody(nil)); kept >= len(long) {
		t.Errorf("the connection keeps %d bytes", kept)
	}
}
