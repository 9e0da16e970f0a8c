package server

import (
	"fmt"
	"io"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"weir/tests/kit/apitest"
)

// endsAfter checks that the server ends the connection after the given time, or at most a
// second later.
func endsAfter(t *testing.T, what string, c *apitest.Conn, began time.Time, after time.Duration) {
	t.Helper()
	c.Limit(after)
	if _, err := io.Copy(io.Discard, c); err != nil {
		t.Errorf("%s: %v", what, err)
	}
	if took := time.Since(began); took < after || took > after+time.Second {
		t.Errorf("%s ended after %s, not %s", what, took, after)
	}
}

const alive = "GET /healthz HTTP/1.1\r\nHost: x\r\n\r\n"

func TestClosesConnectionWithoutRequest(t *testing.T) {
	virtually(t, func(t *testing.T, lan network) {
		n := start(t, lan, 0)
		began := time.Now()
		endsAfter(t, "a connection without request", n.dial(n.api), began, 10*time.Second)
	})
}

func TestClosesIdleConnection(t *testing.T) {
	virtually(t, func(t *testing.T, lan network) {
		n := start(t, lan, 0)
		c := n.dial(n.api)
		for range 5 { // each request prolongs its life
			c.Send(alive)
			same(t, "status", c.Receive().Status, 200)
			time.Sleep(119 * time.Second)
		}
		c.Send(alive)
		same(t, "status", c.Receive().Status, 200)
		began := time.Now()
		endsAfter(t, "an idle connection", c, began, 2*time.Minute)
	})
}

// The timeout counts from the first byte of the request, however slowly the rest arrives.
func TestEndsSlowRequest(t *testing.T) {
	virtually(t, func(t *testing.T, lan network) {
		n := start(t, lan, 0)
		c := n.dial(n.api)
		c.Send(alive)
		same(t, "the first", c.Receive().Status, 200)
		time.Sleep(time.Minute)
		began := time.Now()
		go func() {
			for _, b := range []byte(strings.Repeat("GET /", 10)) {
				if _, err := c.Write([]byte{b}); err != nil {
					return
				}
				time.Sleep(time.Second)
			}
		}()
		r := c.Receive()
		same(t, "the second", r.Line, "408 Request Timeout")
		same(t, "the second", r.Body, `{"type":"about:blank","title":"Request Timeout","status":408,"detail":"the request did not arrive in time"}`)
		same(t, "the second", r.Header.Get("Content-Type"), "application/problem+json")
		same(t, "the second", r.Closes, true)
		endsAfter(t, "a request that trickles", c, began, 10*time.Second)
		time.Sleep(time.Minute) // until the writing goroutine has noticed
	})
}

func TestClosesConnectionOfClientThatDoesNotRead(t *testing.T) {
	virtually(t, func(t *testing.T, lan network) {
		n := start(t, lan, 0)
		c := n.dial(n.api)
		body := `{"route":1}`
		ask := fmt.Sprintf("POST /v1/decide HTTP/1.1\r\nHost: x\r\nContent-Length: %d\r\n\r\n%s", len(body), body)
		go func() {
			for {
				if _, err := io.WriteString(c, ask); err != nil {
					return
				}
			}
		}()
		synctest.Wait() // until nothing goes in either direction
		time.Sleep(9 * time.Second)
		same(t, "open after 9 s", n.connections(OnAPI), 1)
		time.Sleep(2 * time.Second)
		synctest.Wait()
		same(t, "open after 11 s", n.connections(OnAPI), 0)
	})
}

func TestIdleTimeoutIsConfigurable(t *testing.T) {
	virtually(t, func(t *testing.T, lan network) {
		n := newNode(t, lan, 0)
		config := n.server.config
		config.IdleTimeout = 620 * time.Second
		n.server = New(config)
		n.listen()
		t.Cleanup(n.close)
		for _, address := range []string{n.api, n.admin} {
			c := n.dial(address)
			c.Send(alive)
			c.Receive()
			endsAfter(t, address, c, time.Now(), config.IdleTimeout)
		}
	})
}
