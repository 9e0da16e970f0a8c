package apitest

import (
	"bufio"
	"bytes"
	"errors"
	"io"
	"net"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"
)

// Reply is an HTTP answer, read completely.
type Reply struct {
	Line   string // "200 OK"
	Status int
	Header http.Header
	Body   string
	Closes bool // has Connection: close
}

// ReadReply reads an answer.
func ReadReply(t testing.TB, resp *http.Response) Reply {
	t.Helper()
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	if err != nil {
		t.Fatal(err)
	}
	return Reply{resp.Status, resp.StatusCode, resp.Header, string(body), resp.Close}
}

// Send sends a request with headers, given as name, value, name, value.
func Send(t testing.TB, client *http.Client, method, address, body string, headers ...string) Reply {
	t.Helper()
	req, err := http.NewRequest(method, "http://"+address, strings.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	for i := 0; i < len(headers); i += 2 {
		if headers[i] == "Host" {
			req.Host = headers[i+1]
			continue
		}
		req.Header.Add(headers[i], headers[i+1])
	}
	resp, err := client.Do(req)
	if err != nil {
		t.Fatal(err)
	}
	return ReadReply(t, resp)
}

// Conn is a connection to an HTTP server, on which a test can send any bytes.
type Conn struct {
	net.Conn
	Reader *bufio.Reader
	t      testing.TB
}

// NewConn returns a Conn that is closed when the test ends.
func NewConn(t testing.TB, c net.Conn) *Conn {
	t.Cleanup(func() { c.Close() })
	return &Conn{c, bufio.NewReader(c), t}
}

// Limit makes reads fail a minute after the given time, so that a faulty server cannot make
// the test hang.
func (c *Conn) Limit(after time.Duration) {
	if err := c.SetReadDeadline(time.Now().Add(after + time.Minute)); err != nil {
		c.t.Error(err)
	}
}

// Send sends the text. An error does not fail the test, because the server may close the
// connection before it has read everything.
func (c *Conn) Send(text string) {
	c.t.Helper()
	if _, err := io.WriteString(c, text); err != nil {
		c.t.Logf("writing: %v", err)
	}
}

// Receive returns the next answer.
func (c *Conn) Receive() Reply {
	c.t.Helper()
	c.Limit(0)
	resp, err := http.ReadResponse(c.Reader, nil)
	if err != nil {
		c.t.Fatal(err)
	}
	return ReadReply(c.t, resp)
}

// Ended reports whether the server has closed the connection after its last answer.
func (c *Conn) Ended() bool {
	c.Limit(0)
	_, err := c.Reader.ReadByte()
	var network net.Error
	return err != nil && !(errors.As(err, &network) && network.Timeout())
}

// Log is a log in memory. It is safe for concurrent use.
type Log struct {
	mu   sync.Mutex
	text bytes.Buffer
}

// Write implements io.Writer.
func (l *Log) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.Write(p)
}

// String returns everything that was written.
func (l *Log) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.String()
}
