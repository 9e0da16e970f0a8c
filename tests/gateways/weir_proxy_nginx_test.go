package gateways

import (
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/fcgi"
	"strings"
	"syscall"
	"testing"
	"time"

	"weir/tests/kit/nodetest"
)

const proxyNginxPage = docs + "proxy-nginx.md"

func TestNginxServesWhileWeirProxyIsDownAndLimitsWhenItReturns(t *testing.T) {
	t.Parallel()
	app := startLogin(t)
	address := nodetest.NewLoopback(t).At(1, 8000)
	lines := nodetest.Block(t, proxyNginxPage, "nginx-backup")
	upstream := strings.NewReplacer("127.0.0.1:8000", address, "127.0.0.1:3000", app).Replace(lines)
	p := startFront(t, "nginx", "OUTER", upstream, "127.0.0.1:8000", "app")
	for range 2 {
		same(t, "without weir", p.logIn(20, "wrong"), "map[200:7]")
		weir := runWeirProxy(t, behindOneProxy, policyOfProxyPage(t), app, address)
		same(t, "with weir", p.logIn(20, "wrong"), "map[200:5 429:2]")
		weir.Cmd.Process.Signal(syscall.SIGKILL)
		weir.Wait()
	}
}

// fastCGISite is a site's own lines, with the usual parameters that depend on the connection.
const fastCGISite = `location / {
	fastcgi_pass SCRIPT;
	fastcgi_param SITE ROOT;
	fastcgi_param REQUEST_METHOD $request_method;
	fastcgi_param REQUEST_URI $request_uri;
	fastcgi_param SERVER_PROTOCOL $server_protocol;
	fastcgi_param REQUEST_SCHEME $scheme;
	fastcgi_param HTTPS $https if_not_empty;
	fastcgi_param REMOTE_ADDR $remote_addr;
	fastcgi_param SERVER_PORT $server_port;
	fastcgi_param SERVER_NAME $server_name;
	ADDED
}`

// startScript returns the address of a FastCGI server that shows what it knows of a request.
// Like PHP-FPM, it takes the last value of a repeated parameter.
func startScript(t *testing.T) string {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { listener.Close() })
	go fcgi.Serve(listener, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		env := fcgi.ProcessEnv(r)
		visitor, _, _ := net.SplitHostPort(r.RemoteAddr)
		fmt.Fprintf(w, "site=%s name=%s port=%s scheme=%s https=%t host=%s visitor=%s",
			env["SITE"], env["SERVER_NAME"], env["SERVER_PORT"], env["REQUEST_SCHEME"], r.TLS != nil, r.Host, visitor)
	}))
	return listener.Addr().String()
}

// sendHead sends the head of a request over TLS from the address of siteMember, and returns the body of the answer.
func sendHead(t *testing.T, address, head string) string {
	t.Helper()
	dialer := &net.Dialer{LocalAddr: &net.TCPAddr{IP: net.ParseIP(siteMember.host)}}
	conn, err := tls.DialWithDialer(dialer, "tcp", address, &tls.Config{InsecureSkipVerify: true})
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	conn.SetDeadline(time.Now().Add(time.Minute))
	io.WriteString(conn, head+"\r\n\r\n")
	answer, err := io.ReadAll(conn)
	if err != nil {
		t.Fatal(err)
	}
	_, body, _ := strings.Cut(string(answer), "\r\n\r\n")
	return body
}

func TestTwoPHPSitesKeepTheirNamesPortAndVisitor(t *testing.T) {
	t.Parallel()
	needs(t, "openssl")
	hosts := nodetest.NewLoopback(t)
	public := hosts.At(2, 8443)
	inner := hosts.At(3, 3000)
	places := strings.NewReplacer(
		"443 ssl;", sitePlaces(t).Replace(public+" ssl; ssl_certificate DIR/cert; ssl_certificate_key DIR/key;"),
		"127.0.0.1:8000", startWeirProxy(t, behindOneProxy, policyOfProxyPage(t), inner),
		"127.0.0.1:3000", inner,
	)
	script := startScript(t)
	params := nodetest.Block(t, proxyNginxPage, "php-params")
	servers := nodetest.Block(t, proxyNginxPage, "php-maps")
	for _, site := range []string{"wiki", "shop"} {
		lines := strings.NewReplacer("SCRIPT", script, "ROOT", site, "ADDED", params).Replace(fastCGISite)
		edits := strings.NewReplacer("example.com", site+".example", "# your root and locations", lines)
		servers += edits.Replace(places.Replace(nodetest.Block(t, proxyNginxPage, "php-site")))
	}
	startFront(t, "nginx", "OUTER", servers)

	const forged = "\r\nX-Forwarded-For: 203.0.113.1\r\nX-Forwarded-Port: 1\r\nX-Forwarded-Proto: http"
	for _, tt := range []struct{ head, site, host string }{
		{"GET / HTTP/1.0\r\nHost: wiki.example:8443", "wiki", "wiki.example:8443"},
		{"GET / HTTP/1.0\r\nHost: shop.example", "shop", "shop.example"},
		{"GET / HTTP/1.0\r\nHost: shop.example" + forged, "shop", "shop.example"},
		{"GET / HTTP/1.0\r\nHost: other.example", "wiki", "other.example"},
		{"GET / HTTP/1.0", "wiki", "wiki.example"},
		{"GET https://wiki.example/ HTTP/1.0\r\nHost: shop.example", "wiki", "wiki.example"},
	} {
		const want = "site=%s name=%[1]s.example port=8443 scheme=https https=true host=%s visitor=%s"
		same(t, tt.head, sendHead(t, public, tt.head), fmt.Sprintf(want, tt.site, tt.host, siteMember.host))
	}
}
