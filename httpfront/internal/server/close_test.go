package server

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"weir/tests/kit/apitest"
)

func TestCloseRightAfterServe(t *testing.T) {
	for range 30 {
		n := newNode(t, loopback{t}, 0)
		api, admin := loopback{t}.Listen(""), loopback{t}.Listen("")
		n.server.Serve(api, admin)
		if err := n.server.Close(t.Context()); err != nil {
			t.Fatal(err)
		}
		if _, err := api.Accept(); err == nil {
			t.Fatal("the API listener is open still")
		}
		if _, err := admin.Accept(); err == nil {
			t.Fatal("the admin listener is open still")
		}
	}
}

func TestCloseWithoutServe(t *testing.T) {
	n := newNode(t, loopback{t}, 0)
	for range 2 {
		if err := n.server.Close(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
}

// begin sends the head of a request, and returns when the server waits for the body.
func begin(t *testing.T, c *apitest.Conn, method, path, length string) {
	c.Send(method + " " + path + " HTTP/1.1\r\nHost: x\r\nExpect: 100-continue\r\nContent-Length: " + length + "\r\n\r\n")
	const goOn = "HTTP/1.1 100 Continue\r\n\r\n"
	got := make([]byte, len(goOn))
	if _, err := io.ReadFull(c.Reader, got); err != nil || string(got) != goOn {
		t.Fatalf("%q %v", got, err)
	}
}

// Close waits for slow clients until the context is done, or for a second.
func TestCloseEndsSlowRequests(t *testing.T) {
	ended, cancel := context.WithCancel(context.Background())
	cancel()
	for _, c := range []struct {
		ctx  context.Context
		want error
		took time.Duration
	}{{ended, context.Canceled, 0}, {context.Background(), nil, closeTimeout}} {
		virtually(t, func(t *testing.T, lan network) {
			n := newNode(t, lan, 0)
			n.listen()
			slow := []*apitest.Conn{n.dial(n.api), n.dial(n.admin)}
			begin(t, slow[0], "GET", "/healthz", "9")
			slow[1].Send("GET /healthz HTTP/1.1\r\nHost: ") // net/http would not wait for the body
			synctest.Wait()
			began := time.Now()
			err := n.server.Close(c.ctx)
			same(t, "time to close", time.Since(began), c.took)
			if !errors.Is(err, c.want) || err != nil && !strings.HasPrefix(err.Error(), "server: close: ") {
				t.Errorf("closing says %v, want %v", err, c.want)
			}
			for i, c := range slow {
				if !c.Ended() {
					t.Errorf("connection %d goes on", i)
				}
			}
		})
	}
}

// fasthttp alone would wait for these clients without end.
func TestCloseEndsRequestsWhereverTheyStall(t *testing.T) {
	for name, text := range map[string]string{
		"in the first header":  "GET /healthz HTTP/1.1\r\nHost: ",
		"in a pipelined one":   alive + "GET /healthz HTTP/1.1\r\nHost: ",
		"in a chunk extension": post("Transfer-Encoding: chunked\r\n", "1;x"),
		"in the trailer":       post("Transfer-Encoding: chunked\r\n", "0\r\nX: "),
	} {
		virtually(t, func(t *testing.T, lan network) {
			n := start(t, lan, 0)
			n.dial(n.api).Send(text)
			synctest.Wait()
			began := time.Now()
			same(t, name, n.server.Close(t.Context()), nil)
			same(t, name, time.Since(began), closeTimeout)
			same(t, name, n.connections(OnAPI), 0)
		})
	}
}

func TestCloseWaitsForRunningRequests(t *testing.T) {
	virtually(t, func(t *testing.T, lan network) {
		n := start(t, lan, 0)
		c := n.dial(n.api)
		begin(t, c, "POST", "/v1/decide", fmt.Sprint(len(question)))
		var closing sync.WaitGroup
		closing.Go(func() {
			if err := n.server.Close(t.Context()); err != nil {
				t.Error(err)
			}
		})
		synctest.Wait()
		if _, err := lan.Dialer(caller)(t.Context(), n.api); err == nil {
			t.Error("the server still accepts connections")
		}
		c.Send(question)
		r := c.Receive()
		same(t, "under way", r.Status, 200)
		same(t, "under way", r.Closes, true)
		same(t, "under way", r.Body, question)
		closing.Wait()
	})
}
