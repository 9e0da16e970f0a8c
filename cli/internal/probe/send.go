package probe

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"net"
	"net/http"
	"slices"
	"strconv"
	"time"
)

// longestPause is the longest Retry-After, in seconds, that the probe waits for.
const longestPause = 2

// NewTransport returns a transport without a proxy. It opens a connection for each request, so that a limit for each
// connection or process shows. Without roots it trusts this machine's CAs.
func NewTransport(roots *x509.CertPool) *http.Transport {
	return &http.Transport{DisableKeepAlives: true, DisableCompression: true, TLSClientConfig: &tls.Config{RootCAs: roots}}
}

// response is what the probe keeps of a response. Of the body, that is only its length and its checksum.
type response struct {
	status   int
	header   http.Header
	length   int64
	checksum uint32
}

// retryAfter returns the seconds in Retry-After, or 0 if the header has no number.
func (r response) retryAfter() int {
	seconds, _ := strconv.Atoi(r.header.Get("Retry-After"))
	return max(seconds, 0)
}

func (r response) isGlobal() bool { return r.header.Get("X-RateLimit-Global") == "true" }

// String describes the response with numbers only, so that the server cannot write to the terminal.
func (r response) String() string {
	if r.retryAfter() == 0 {
		return strconv.Itoa(r.status)
	}
	return fmt.Sprintf("%d, Retry-After: %d", r.status, r.retryAfter())
}

func (p *prober) isRefused(r response) bool { return slices.Contains(p.Refused, r.status) }
func (p *prober) isServed(r response) bool  { return r.status == p.first.status }

// isMasked reports whether another limit than the probed one has refused. The probe's own requests soon exhaust a
// limit for each second, which would make every disguise look useless.
func (p *prober) isMasked(r response) bool {
	switch {
	case !p.isRefused(r):
		return false
	case r.isGlobal():
		return p.awaitGlobal
	}
	return r.retryAfter() == 1 && p.refusal.retryAfter() >= 5
}

// send returns the response to a request. If another limit refuses it, send waits and repeats it once.
func (p *prober) send(ctx context.Context, r request) (response, error) {
	got, err := p.sendOnce(ctx, r)
	if err != nil || !p.isMasked(got) {
		return got, err
	}
	if got.retryAfter() <= longestPause {
		p.Sleep(time.Duration(max(got.retryAfter(), 1)) * time.Second)
		got, err = p.sendOnce(ctx, r)
	}
	if p.isMasked(got) {
		return got, fmt.Errorf("another limit refuses first (%s). Raise it while you probe", got)
	}
	return got, err
}

func (p *prober) sendOnce(ctx context.Context, r request) (response, error) {
	p.report.Requests++
	p.Progress(p.report.Requests, p.step)
	ctx, cancel := context.WithTimeout(ctx, p.Timeout)
	defer cancel()
	got, err := roundTrip(ctx, p.Transport, r)
	switch {
	case err == nil:
		return got, nil
	case ctx.Err() != nil:
		return response{}, fmt.Errorf("no complete response within %s. Probe a route whose response ends, or raise --max-time", p.Timeout)
	case p.report.Served > 0:
		return response{}, errors.New("the connection was dropped. If that is how the server refuses, let it answer 429 while you probe; otherwise look in its log")
	}
	return response{}, explain(err)
}

// roundTrip sends a request and reads its response. It uses no http.Client, so it follows no redirect.
func roundTrip(ctx context.Context, transport http.RoundTripper, r request) (response, error) {
	out, err := r.toHTTP(ctx)
	if err != nil {
		return response{}, err
	}
	in, err := transport.RoundTrip(out)
	if err != nil {
		return response{}, err
	}
	defer in.Body.Close()
	got := response{status: in.StatusCode, header: in.Header}
	if got.status == http.StatusSwitchingProtocols { // the body is the connection, which ignores ctx
		return got, nil
	}
	hash := crc32.NewIEEE()
	got.length, err = io.Copy(hash, in.Body)
	got.checksum = hash.Sum32()
	return got, err
}

// explain rewrites an error of the transport for the user. It drops the text of unknown errors, because they quote the server,
// which may repeat the request's credentials.
func explain(err error) error {
	if invalid, ok := errors.AsType[*tls.CertificateVerificationError](err); ok {
		return fmt.Errorf("the certificate is not trusted: %q. Use a host name that it lists, and give its CA with --cacert", invalid.Err)
	}
	if failed, ok := errors.AsType[*net.OpError](err); ok {
		return fmt.Errorf("%w. Check the URL, and that the server runs", failed)
	}
	return errors.New("the server hung up, or sent no valid HTTP response. Check the port, and whether it needs http:// or https://")
}
