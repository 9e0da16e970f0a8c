package weir

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/http/httptrace"
	"strings"
	"syscall"
	"testing"
	"time"

	"weir/tests/kit/dnstest"
)

// byName returns a client that knows a server by a name, and the server's DNS.
func byName(t *testing.T, server *httptest.Server, name string, config Config) (*Client, *dnstest.Server) {
	dns := dnstest.Start(t)
	dns.Set(name, "127.0.0.1")
	config.Nodes = append(config.Nodes, strings.Replace(server.URL, "127.0.0.1", name+".", 1))
	config.WhenAway = Failing
	config.Timeout = time.Minute
	c, err := New(config)
	if err != nil {
		t.Fatal(err)
	}
	c.dialer.Resolver = dns.Resolver()
	t.Cleanup(c.Close)
	return c, dns
}

// awaitLookups waits for the look-ups that outlast their connections.
func awaitLookups(c *Client) {
	c.dialer.dns.mu.Lock()
	var running []*lookup
	for _, n := range c.dialer.dns.byHost {
		if n.running != nil {
			running = append(running, n.running)
		}
	}
	c.dialer.dns.mu.Unlock()
	for _, l := range running {
		<-l.done
	}
}

func TestNewConnectionsOpenWhileDNSFails(t *testing.T) {
	server := httptest.NewTLSServer(allowAny)
	defer server.Close()
	roots := x509.NewCertPool()
	roots.AddCert(server.Certificate()) // for example.com
	var log strings.Builder
	c, dns := byName(t, server, "example.com", Config{TLS: &tls.Config{RootCAs: roots}, Log: slog.New(slog.NewTextHandler(&log, nil))})
	for _, action := range []Action{Take, Take, Charge, Take, Charge} { // charges use net/http
		_, err := c.Decide(t.Context(), Request{Action: action})
		same(t, string(action), err, nil)
		dns.SetMode(dnstest.ServFail)
		c.Close()
	}
	same(t, "log lines", strings.Count(log.String(), "\n"), 1)
	same(t, "the line names DNS", strings.Contains(log.String(), `using the last addresses of a weir node" name=example.com.`), true)
}

func TestRequestsCountIfDNSFailsAndThenThePrimaryDies(t *testing.T) {
	primary := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Weir-Hop", "a a")
		allowAll(w, r)
	}))
	defer primary.Close()
	called := make(chan struct{}, 2)
	other := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		called <- struct{}{}
		w.Header().Set("Connection", "close")
		allowAny(w, r)
	}))
	defer other.Close()
	c, dns := byName(t, other, "other.test", Config{Nodes: []string{primary.URL}, Log: slog.New(slog.DiscardHandler)})
	c.nodes.next = 0
	_, err := c.Decide(t.Context(), request)
	same(t, "at the primary", err, nil)
	select {
	case <-called:
	case <-time.After(time.Minute):
		t.Error("the other node gets no test")
	}
	dns.SetMode(dnstest.ServFail)
	primary.Close()
	_, err = c.Decide(t.Context(), request)
	same(t, "at the other node", err, nil)
}

func TestTLSVerifiesTheNameAndNotItsAddress(t *testing.T) {
	server := httptest.NewUnstartedServer(allowAny)
	server.Config.ErrorLog = slog.NewLogLogger(slog.DiscardHandler, 0)
	server.StartTLS()
	defer server.Close()
	roots := x509.NewCertPool()
	roots.AddCert(server.Certificate()) // also for 127.0.0.1
	c, dns := byName(t, server, "weir.test", Config{TLS: &tls.Config{RootCAs: roots}, Log: slog.New(slog.DiscardHandler)})
	defer awaitLookups(c)
	for _, action := range []Action{Take, Take, Charge} {
		_, err := c.Decide(t.Context(), Request{Action: action})
		_, isWrongName := errors.AsType[x509.HostnameError](err)
		same(t, fmt.Sprint(err), isWrongName, true)
		dns.SetMode(dnstest.ServFail)
	}
}

func TestTraceShowsTheLookup(t *testing.T) {
	server := httptest.NewServer(allowAny)
	defer server.Close()
	c, _ := byName(t, server, "weir.test", Config{})
	var events []any
	_, err := c.DecideAll(httptrace.WithClientTrace(t.Context(), &httptrace.ClientTrace{
		DNSStart: func(info httptrace.DNSStartInfo) { events = append(events, info.Host) },
		DNSDone:  func(info httptrace.DNSDoneInfo) { events = append(events, info.Addrs[0].IP) },
	}), []Request{request})
	same(t, "result", fmt.Sprint(events, err), "[weir.test. 127.0.0.1] <nil>")
}

func TestDialPassesAddressesThatHangOrRefuse(t *testing.T) {
	server := httptest.NewServer(allowAny)
	defer server.Close()
	d := new(dialer)
	d.ControlContext = func(ctx context.Context, _, address string, _ syscall.RawConn) error {
		switch address {
		case "127.0.0.1:1":
			<-ctx.Done()
			return ctx.Err()
		case "127.0.0.1:2":
			return syscall.ECONNREFUSED
		}
		return nil
	}
	conn, err := d.race(t.Context(), "tcp", []string{"127.0.0.1:1", "127.0.0.1:2", server.Listener.Addr().String()})
	if err != nil {
		t.Fatal(err)
	}
	conn.Close()
	same(t, "failed", fmt.Sprint(d.failed), "[127.0.0.1:1 127.0.0.1:2]")
	_, err = d.race(t.Context(), "tcp", []string{"127.0.0.1:2", "127.0.0.1:2"})
	same(t, "unprocessed", errors.Is(err, syscall.ECONNREFUSED) && neverProcessed(err), true)
}
