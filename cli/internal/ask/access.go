// Package ask implements the commands that ask a running node. Each is a type whose fields are
// flags, and its Run prints the answer.
//
// Text from a node passes through [printable] on its way to the terminal.
package ask

import (
	"bytes"
	"cmp"
	"crypto/x509"
	"encoding/json/v2"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptrace"
	"net/netip"
	"net/url"
	"strings"
	"sync/atomic"
	"syscall"
	"time"
)

// Access holds the flags that every command needs to reach a node. They also read the environment
// variables of a node, so that its machine needs no flags.
type Access struct {
	TokenFile string        `help:"File with a token, or a node's --tokens-file." env:"WEIR_TOKEN_FILE,WEIR_TOKENS_FILE" placeholder:"FILE" group:"Node to ask:"`
	CA        string        `name:"ca" help:"Authorities that signed the node's certificate, PEM; those of this machine if not given." env:"WEIR_CA,WEIR_TLS_CA" placeholder:"FILE" group:"Node to ask:"`
	TLSCert   string        `name:"tls-cert" help:"The node's own certificate, PEM; it is trusted under every name." placeholder:"FILE" group:"Node to ask:"`
	Timeout   time.Duration `help:"How long to wait for the answer." default:"5s" placeholder:"DURATION" group:"Node to ask:"`
	JSON      bool          `name:"json" help:"Print the answer as the node sends it." group:"Output:"`

	chosen   string    // chosen is the node that choose has picked from several addresses, or empty.
	files    *files    // files has the contents of the flags' files. It is nil until load has read them.
	warnings io.Writer // warnings receives warnings. It is nil before WarnTo, and after the warning about a proxy.
}

const maxAnswer = 8 << 20 // maxAnswer bounds an answer in bytes. That of a cluster with a thousand members is smaller.

var (
	errNotFound          = errors.New("HTTP 404: this is the other port of the node, an earlier version, or weir proxy --nodes")
	errConnectionRefused = errors.New("connection refused, so no node listens there")
)

// send sends a request to the node and returns the body of the answer. The path may have a query,
// and begin with "DELETE ". Otherwise the method is POST if there is a body. The node accepts tokens of
// the given roles.
func (a *Access) send(address, path string, body []byte, roles ...string) ([]byte, error) {
	if err := a.load(); err != nil {
		return nil, err
	}
	address, err := a.choose(address)
	if err != nil {
		return nil, err
	}
	node, err := a.locate(address)
	if err != nil {
		return nil, err
	}
	client := a.client(node)
	method := http.MethodGet
	if body != nil {
		method = http.MethodPost
	}
	if rest, ok := strings.CutPrefix(path, "DELETE "); ok {
		method, path = http.MethodDelete, rest
	}
	path, query, _ := strings.Cut(path, "?")
	target := node.JoinPath(path)
	target.RawQuery = cmp.Or(query, target.RawQuery)
	req, err := http.NewRequest(method, target.String(), bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	req.Header.Set("Content-Type", "application/json")
	if err := a.authorize(req, roles...); err != nil {
		return nil, err
	}
	var connected atomic.Bool // Until the request has a connection, the node cannot have received it.
	trace := &httptrace.ClientTrace{GotConn: func(httptrace.GotConnInfo) { connected.Store(true) }}
	answer, err := a.receive(client.Do(req.WithContext(httptrace.WithClientTrace(req.Context(), trace))))
	if err == nil {
		return answer, nil
	}
	p, isProblem := err.(*problem)
	switch {
	case isProblem && p.hidesOutcome:
		err = unansweredError{err}
	case isProblem, err == errNotFound:
	default:
		if err = a.explain(err, node); err != errConnectionRefused {
			err = errors.New(printable(err.Error()))
		}
		if connected.Load() {
			err = unansweredError{err}
		}
	}
	return nil, fmt.Errorf("%s: %w", node.Redacted(), withProxy(err, node))
}

// locate returns the URL of a node. The address may also be host:port, as in the node's own
// flags, because the commands read the same environment variables.
func (a *Access) locate(address string) (*url.URL, error) {
	if !strings.Contains(address, "://") {
		host, port, err := net.SplitHostPort(address)
		if err != nil {
			return nil, fmt.Errorf("%q is neither a URL nor host:port", address)
		}
		if ip, err := netip.ParseAddr(host); host == "" || err == nil && ip.IsUnspecified() {
			host = "127.0.0.1"
		}
		scheme := "http"
		if a.CA != "" || a.TLSCert != "" {
			scheme = "https"
		}
		address = scheme + "://" + net.JoinHostPort(host, port)
	}
	u, err := url.Parse(address)
	if err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Host == "" {
		return nil, fmt.Errorf("%q is not a URL that begins with http:// or https://", address)
	}
	return u, nil
}

func (a *Access) client(node *url.URL) *http.Client {
	config := a.files.tls(node.Hostname())
	a.warnOfProxy(node)
	return &http.Client{
		Timeout:       a.Timeout,
		Transport:     &http.Transport{Proxy: findProxy, TLSClientConfig: config, DisableKeepAlives: true},
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }, // nodes never redirect
	}
}

// receive returns the body of an answer with status 200. For any other status, it returns the problem that the answer reports.
func (a *Access) receive(resp *http.Response, err error) ([]byte, error) {
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(io.LimitReader(resp.Body, maxAnswer))
	if err != nil || resp.StatusCode == http.StatusOK {
		return body, err
	}
	if resp.StatusCode == http.StatusNotFound {
		return nil, errNotFound
	}
	var problem problem
	fromNode := json.Unmarshal(body, &problem) == nil && problem.Detail != ""
	problem.fromNode = fromNode
	declined := fromNode && resp.StatusCode == http.StatusServiceUnavailable
	problem.hidesOutcome = resp.StatusCode >= http.StatusInternalServerError && !declined
	if !fromNode { // perhaps a proxy answered
		problem.Detail, _, _ = strings.Cut(strings.TrimSpace(string(body[:min(len(body), 200)])), "\n")
	}
	text := fmt.Sprintf("HTTP %d", resp.StatusCode)
	for _, part := range []string{problem.Field, problem.Detail} {
		if part != "" {
			text += ": " + part
		}
	}
	if problem.Detail == "unknown member" {
		text += "; the node runs an earlier version, so ask another one"
	}
	if resp.StatusCode == http.StatusUnauthorized && a.TokenFile == "" {
		text += "; --token-file reads the token from a file"
	}
	problem.text = printable(text)
	return nil, &problem
}

// problem is an error that a node reports.
type problem struct {
	Detail string `json:"detail"`
	Field  string `json:"field"`
	text   string

	fromNode     bool // fromNode is true if a node has sent the problem, and not a proxy.
	hidesOutcome bool // hidesOutcome is true if the node or a proxy has failed, perhaps after the request was carried out.
}

func (p *problem) Error() string { return p.text }

// explain rewrites an error of the HTTP client, so that it says what to do.
func (a *Access) explain(err error, node *url.URL) error {
	var network net.Error
	var unnamed x509.HostnameError
	var untrusted x509.UnknownAuthorityError
	switch {
	case isProxyDown(err):
		return errors.New("cannot connect to the proxy")
	case errors.As(err, &network) && network.Timeout():
		return fmt.Errorf("no answer within %s", a.Timeout)
	case errors.Is(err, io.EOF):
		return fmt.Errorf("no answer; if the node uses TLS, ask https://%s", node.Host)
	case errors.Is(err, syscall.ECONNREFUSED):
		return errConnectionRefused
	case errors.Is(err, http.ErrSchemeMismatch):
		return fmt.Errorf("the node does not use TLS; ask http://%s", node.Host)
	case errors.As(err, &unnamed):
		return fmt.Errorf("%w; ask by a name in the certificate, or trust it under every name: --tls-cert FILE", unnamed)
	case errors.As(err, &untrusted):
		return fmt.Errorf("%w; name the authority that signed it: --ca FILE", untrusted)
	}
	if request, ok := errors.AsType[*url.Error](err); ok {
		return request.Err
	}
	return err
}
