package load

import (
	"bufio"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"time"

	"github.com/valyala/fasthttp"
)

// Target is an HTTP server.
type Target struct {
	Address string      // host:port
	TLS     *tls.Config // nil for plain HTTP
	Headers string      // for all requests, each with CR LF

	noteHop func([]byte) // if set, it gets the Weir-Hop of each answer, or nil after a failure
}

// URL returns the scheme and the address.
func (t Target) URL() string {
	if t.TLS != nil {
		return "https://" + t.Address
	}
	return "http://" + t.Address
}

// Explain adds the target to the error of a call, and the flag that may be wrong.
func (t Target) Explain(err error) error {
	status, _ := errors.AsType[statusError](err)
	_, isUntrusted := errors.AsType[*tls.CertificateVerificationError](err)
	_, isBroken := errors.AsType[connectionError](err)
	remedy := ""
	switch {
	case status == 401, status == 403:
		remedy = "; pass a token with the role decide in --token-file"
	case isUntrusted:
		remedy = "; pass the nodes' CA in --ca, and a name from the certificate in --target"
	case isBroken, status == 404:
		remedy = "; --target needs a node's --http address, with https only if the node has a certificate"
	case status == 400:
		remedy = "; check the scheme of --target, and pass the node's policy in --policy"
	}
	return fmt.Errorf("%s: %w%s", t.URL(), err, remedy)
}

// connectionError is the error of a call that got no HTTP answer.
type connectionError struct{ error }

func (e connectionError) Unwrap() error { return e.error }

// Connection sends one request at a time. It dials when it has to, so it is usable after an error.
type Connection struct {
	target  Target
	conn    net.Conn // nil: to be dialled
	reader  *bufio.Reader
	request []byte
	answer  fasthttp.Response
}

// Connect returns a connection that dials with its first request.
func (t Target) Connect() *Connection { return &Connection{target: t} }

// Post sends JSON, and returns the body of an answer with status 200. It is valid until the next call.
func (c *Connection) Post(path string, body []byte) ([]byte, error) {
	c.request = fmt.Appendf(c.request[:0], "POST %s HTTP/1.1\r\nHost: %s\r\n%sContent-Type: application/json\r\nContent-Length: %d\r\n\r\n%s",
		path, c.target.Address, c.target.Headers, len(body), body)
	if err := c.send(c.request); err != nil {
		return nil, err
	}
	if status := c.answer.StatusCode(); status != 200 {
		problem := struct{ Detail string }{string(c.answer.Body())}
		_ = json.Unmarshal(c.answer.Body(), &problem) // any other body is its own detail
		return nil, fmt.Errorf("%w, %.200q", statusError(status), problem.Detail)
	}
	return c.answer.Body(), nil
}

// send sends a whole request, and reads its answer.
func (c *Connection) send(request []byte) error {
	if err := c.exchange(request); err != nil {
		c.Close()
		c.noteHop(nil)
		return connectionError{err}
	}
	c.noteHop(c.answer.Header.Peek("Weir-Hop"))
	if c.answer.ConnectionClose() {
		c.Close()
	}
	return nil
}

func (c *Connection) noteHop(hop []byte) {
	if c.target.noteHop != nil {
		c.target.noteHop(hop)
	}
}

func (c *Connection) exchange(request []byte) error {
	if c.conn == nil {
		conn, err := c.target.dial()
		if err != nil {
			return err
		}
		c.conn = conn
		c.reader = bufio.NewReaderSize(conn, 16<<10)
	}
	if err := c.conn.SetDeadline(time.Now().Add(answerTimeout)); err != nil {
		return err
	}
	if _, err := c.conn.Write(request); err != nil {
		return err
	}
	return c.answer.Read(c.reader)
}

func (t Target) dial() (net.Conn, error) {
	dialer := &net.Dialer{Timeout: answerTimeout}
	if t.TLS != nil {
		return tls.DialWithDialer(dialer, "tcp", t.Address, t.TLS)
	}
	return dialer.Dial("tcp", t.Address)
}

// Close closes the connection.
func (c *Connection) Close() error {
	if c.conn == nil {
		return nil
	}
	err := c.conn.Close()
	c.conn = nil
	return err
}
