package traces

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"strconv"
	"strings"
	"time"

	sdktrace "go.opentelemetry.io/otel/sdk/trace"
)

// Collector describes an OTLP collector.
type Collector struct {
	URL          string
	Headers      http.Header       // Headers may contain secrets.
	Timeout      time.Duration     // Timeout is the time for sending one batch.
	Authorities  *x509.CertPool    // Authorities has the trusted CAs. If it is nil, the system's CAs are trusted.
	Certificates []tls.Certificate // Certificates has this node's client certificates, if the collector demands one.

	// NewExporter, if set, returns the exporter, such as that of package otlptracehttp. The
	// HTTP client sends all its requests to URL, with Headers. By default each batch is posted
	// once, uncompressed.
	NewExporter func(*http.Client) (sdktrace.SpanExporter, error)
}

// FromEnvironment returns the collector that the standard variables of OpenTelemetry name, or
// nil if they name none. It reads OTEL_EXPORTER_OTLP_ENDPOINT, _HEADERS, _TIMEOUT,
// _CERTIFICATE, _CLIENT_CERTIFICATE, _CLIENT_KEY and _PROTOCOL. A variable for traces alone, as
// OTEL_EXPORTER_OTLP_TRACES_ENDPOINT, overrides the general one. Errors name the variable.
func FromEnvironment(get func(name string) string) (*Collector, error) {
	is := func(name, value string) bool { return strings.EqualFold(strings.TrimSpace(get(name)), value) }
	if is("OTEL_SDK_DISABLED", "true") || is("OTEL_TRACES_EXPORTER", "none") {
		return nil, nil
	}
	setting := func(name string) (value, from string) {
		from = "OTEL_EXPORTER_OTLP_TRACES_" + name
		if value = get(from); value == "" {
			from = "OTEL_EXPORTER_OTLP_" + name
			value = get(from)
		}
		return strings.TrimSpace(value), from
	}
	endpoint, from := setting("ENDPOINT")
	if endpoint == "" {
		return nil, nil
	}
	u, err := url.Parse(endpoint)
	if err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Host == "" {
		return nil, fmt.Errorf("%s: must be a URL that begins with http:// or https://", from)
	}
	if from == "OTEL_EXPORTER_OTLP_ENDPOINT" { // The general variable has the base URL for all signals.
		u = u.JoinPath("v1/traces")
	}
	c := &Collector{URL: u.String(), Timeout: 10 * time.Second}
	if protocol, from := setting("PROTOCOL"); strings.EqualFold(protocol, "grpc") {
		return nil, fmt.Errorf("%s: grpc is not supported; use http/protobuf", from)
	}
	if text, from := setting("TIMEOUT"); text != "" {
		ms, err := strconv.Atoi(text)
		if err != nil || ms <= 0 {
			return nil, fmt.Errorf("%s: must be a number of milliseconds above 0", from)
		}
		c.Timeout = time.Duration(ms) * time.Millisecond
	}
	if text, from := setting("HEADERS"); text != "" {
		if c.Headers, err = parseHeaders(text); err != nil {
			return nil, fmt.Errorf("%s: %w", from, err)
		}
	}
	if path, from := setting("CERTIFICATE"); path != "" {
		data, err := os.ReadFile(path)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", from, err)
		}
		c.Authorities = x509.NewCertPool()
		if !c.Authorities.AppendCertsFromPEM(data) {
			return nil, fmt.Errorf("%s: no certificate in %s", from, path)
		}
	}
	if path, from := setting("CLIENT_CERTIFICATE"); path != "" {
		key, keyFrom := setting("CLIENT_KEY")
		pair, err := tls.LoadX509KeyPair(path, key)
		if err != nil {
			return nil, fmt.Errorf("%s and %s: %w", from, keyFrom, err)
		}
		c.Certificates = []tls.Certificate{pair}
	}
	return c, nil
}

// parseHeaders parses name=value,name=value, with values escaped as in a URL. Its errors
// contain no values, because these may be secret.
func parseHeaders(text string) (http.Header, error) {
	headers := make(http.Header)
	for i, pair := range strings.Split(text, ",") {
		if strings.TrimSpace(pair) == "" {
			continue
		}
		name, value, found := strings.Cut(pair, "=")
		value, err := url.PathUnescape(strings.TrimSpace(value))
		if !found || err != nil || strings.TrimSpace(name) == "" {
			return nil, errors.New("header " + strconv.Itoa(i+1) + " is not name=value")
		}
		headers.Set(strings.TrimSpace(name), value)
	}
	return headers, nil
}

// client returns an HTTP client for the collector.
func (c *Collector) client() (*http.Client, error) {
	u, err := url.Parse(c.URL)
	if err != nil {
		return nil, errors.New("the collector's URL is invalid")
	}
	return &http.Client{
		Transport: transport{url: u, headers: c.Headers, Transport: &http.Transport{
			Proxy:               http.ProxyFromEnvironment,
			TLSClientConfig:     &tls.Config{MinVersion: tls.VersionTLS12, RootCAs: c.Authorities, Certificates: c.Certificates},
			TLSHandshakeTimeout: c.Timeout,
		}},
		// Follow no redirect, because another server must not get the headers.
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}, nil
}

// transport sends every request to the collector. Exporters never see its URL, so they can
// neither drop a password or query from it nor show them in errors.
type transport struct {
	*http.Transport
	url     *url.URL
	headers http.Header
}

func (t transport) RoundTrip(r *http.Request) (*http.Response, error) {
	r = r.Clone(r.Context())
	r.URL, r.Host = t.url, ""
	if user := t.url.User; user != nil {
		password, _ := user.Password()
		r.SetBasicAuth(user.Username(), password)
	}
	for name, values := range t.headers {
		if name != "Content-Type" {
			r.Header[name] = values
		}
	}
	return t.Transport.RoundTrip(r)
}
