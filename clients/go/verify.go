package weir

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"sync"
)

// ErrSetup means that the client and a node do not fit together, so that waiting does not
// help. Only [Client.Verify] returns it.
var ErrSetup = errors.New("the set-up is wrong")

// verifyBody peeks at a limit that is not in the policy.
const verifyBody = `{"checks":[{"key":"weir:verify","limit":1,"hold":"1s"}],"action":"peek"}`

// newPeek returns a call that spends nothing, and needs no policy.
func newPeek() *call {
	return &call{path: "/v1/check", body: []byte(verifyBody), size: 1, answer: new(bytes.Buffer)}
}

func answersPeek(text []byte) bool {
	return readAnswers(text, []*queuedRequest{{answer: &checkAnswer{count: 1}}})
}

// Verify checks that each of [Config.Nodes] answers, has a trusted certificate, accepts the token
// and the namespace, and is recent enough. It spends nothing. Call it when the process starts.
//
// The error names each address that fails. It wraps [ErrSetup] for a mistake, with the remedy, and
// [ErrAway] for a node that is unavailable. An API that must start during an outage should exit
// only for the former.
func (c *Client) Verify(ctx context.Context) error {
	errs := make([]error, len(c.nodes.all))
	var calls sync.WaitGroup
	for i, n := range c.nodes.all {
		calls.Go(func() { errs[i] = c.verify(ctx, n) })
	}
	calls.Wait()
	if ctx.Err() != nil {
		return fmt.Errorf("weir: %w", context.Cause(ctx))
	}
	return errors.Join(errs...)
}

// verify sends a peek to one node. Its error wraps ErrSetup if there is a remedy, and otherwise ErrAway.
func (c *Client) verify(ctx context.Context, n *node) error {
	ctx, cancel := withTimeout(ctx, c.timeout, nil)
	defer cancel()
	peek := newPeek()
	text, err := c.post(ctx, n, peek)
	if err == nil && !answersPeek(text) {
		err = fmt.Errorf("%s %w", n.url, errNotWeir)
	}
	if err = c.noteResponder(n, peek, err); err == nil {
		return nil
	}
	remedy := remedyFor(err)
	problem, isRejected := errors.AsType[*Problem](err)
	switch {
	case isRejected && problem.Status == http.StatusBadRequest:
		remedy = cmp.Or(remedy, remedyUpgrade)
	case errors.Is(err, errMaybeTLS) && c.speaksTLS(ctx, n):
		remedy = "this node does use TLS"
	}
	if remedy == "" {
		return fmt.Errorf("weir: %s: %w: %w", n.url, ErrAway, err)
	}
	return fmt.Errorf("weir: %s: %w: %w; %s", n.url, ErrSetup, err, remedy)
}

// speaksTLS reports whether a node with an http:// address presents a certificate.
func (c *Client) speaksTLS(ctx context.Context, n *node) bool {
	u, _ := url.Parse(n.url) // New has checked it
	dialer := tls.Dialer{NetDialer: &c.dialer.Dialer}
	conn, err := dialer.DialContext(ctx, "tcp", net.JoinHostPort(u.Hostname(), cmp.Or(u.Port(), "80")))
	if err == nil {
		conn.Close()
	}
	_, untrusted := errors.AsType[*tls.CertificateVerificationError](err)
	return err == nil || untrusted
}
