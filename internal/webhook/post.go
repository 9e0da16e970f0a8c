package webhook

import (
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"strconv"
	"syscall"
	"time"
)

const (
	attemptTimeout = 15 * time.Second
	maxRetryAfter  = time.Hour
	maxAnswer      = 64 << 10 // bytes of an answer's headers, and also of its body
)

// ValidateURL returns an error if events cannot be posted to a URL. Errors never quote the URL, because any part of it may be a
// secret.
func ValidateURL(text string) error {
	u, err := url.Parse(text)
	if err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Hostname() == "" {
		return errors.New("not a valid URL; write one such as https://billing.example.com/weir, and percent-encode special characters")
	}
	if port, err := strconv.ParseUint(u.Port(), 10, 16); u.Port() != "" && (err != nil || port == 0) {
		return errors.New("the port must be a number from 1 to 65535")
	}
	return nil
}

func newClient(transport http.RoundTripper) *http.Client {
	if transport == nil {
		transport = &http.Transport{
			Proxy:                  http.ProxyFromEnvironment,
			DialContext:            (&net.Dialer{Timeout: attemptTimeout}).DialContext,
			TLSHandshakeTimeout:    attemptTimeout,
			IdleConnTimeout:        time.Minute,
			MaxIdleConnsPerHost:    2 * workers,
			MaxResponseHeaderBytes: maxAnswer,
		}
	}
	return &http.Client{
		Transport:     transport,
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}
}

// failure is the outcome of an attempt that the receiver did not accept.
type failure struct {
	cause      string
	retryAfter time.Duration // retryAfter is the delay that the receiver asks for, or 0.
	overloaded bool          // overloaded is true if the receiver seems overloaded, so all events should wait a moment.
	final      bool          // final is true if the receiver wants no retry.
}

// post makes one attempt. It returns nil if the receiver has accepted the event.
func (s *Sender) post(ctx context.Context, e *event) *failure {
	ctx, cancel := context.WithTimeout(ctx, attemptTimeout)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, s.config.URL, bytes.NewReader(e.body))
	if err != nil {
		return &failure{cause: "the URL is invalid"}
	}
	timestamp := strconv.FormatInt(time.Now().Unix(), 10)
	req.Header.Set("Content-Type", "application/json")
	req.Header.Set("User-Agent", s.config.UserAgent)
	req.Header.Set("Webhook-Id", e.id)
	req.Header.Set("Webhook-Timestamp", timestamp)
	if signatures := s.secrets.Load().sign(e.id, timestamp, e.body); signatures != "" {
		req.Header.Set("Webhook-Signature", signatures)
	}
	resp, err := s.client.Do(req)
	if err != nil {
		return &failure{cause: describe(err)}
	}
	defer resp.Body.Close()
	_, _ = io.CopyN(io.Discard, resp.Body, maxAnswer) // Only the status matters, but reading the body keeps the connection.
	status := resp.StatusCode
	if status/100 == 2 {
		return nil
	}
	failed := &failure{
		cause:      fmt.Sprintf("status %d", status),
		retryAfter: parseRetryAfter(resp.Header.Get("Retry-After")),
		overloaded: status == http.StatusTooManyRequests || status == http.StatusBadGateway || status == http.StatusGatewayTimeout,
		final:      status == http.StatusGone,
	}
	if status/100 == 3 {
		failed.cause += ", a redirect, which weir does not follow"
	}
	return failed
}

// parseRetryAfter returns the delay of a header with seconds or a date, at most maxRetryAfter.
func parseRetryAfter(header string) time.Duration {
	if seconds, err := strconv.ParseUint(header, 10, 32); err == nil {
		return min(time.Duration(seconds)*time.Second, maxRetryAfter)
	}
	if at, err := http.ParseTime(header); err == nil {
		return min(time.Until(at), maxRetryAfter)
	}
	return 0
}

// describe returns the cause of a failed request. It does not use the error's text, which may quote the URL or its host.
func describe(err error) string {
	if _, ok := errors.AsType[*net.DNSError](err); ok {
		return "the host name cannot be resolved"
	}
	if _, ok := errors.AsType[*tls.CertificateVerificationError](err); ok {
		return "the certificate has expired, is for another host, or is from an unknown CA"
	}
	if errno, ok := errors.AsType[syscall.Errno](err); ok {
		return errno.Error()
	}
	switch timeout, ok := errors.AsType[net.Error](err); {
	case ok && timeout.Timeout():
		return "no answer within " + attemptTimeout.String()
	case errors.Is(err, http.ErrSchemeMismatch):
		return "the URL has https, but the receiver answers without TLS"
	}
	return "the connection ended without a valid answer"
}
