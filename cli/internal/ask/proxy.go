package ask

import (
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"strings"
)

// findProxy is a variable for tests, because package http reads the environment only once.
var findProxy = http.ProxyFromEnvironment

// proxyOf describes the proxy on the way to a node, without its password. It returns "" if there is none.
func proxyOf(node *url.URL) string {
	proxy, _ := findProxy(&http.Request{URL: node}) // the request reports the error
	if proxy == nil {
		return ""
	}
	return fmt.Sprintf("the proxy %s of %s_PROXY", printable(proxy.Host), strings.ToUpper(node.Scheme))
}

// WarnTo sets the writer for warnings about the connection, and about a list of overrides. Without a writer, they are dropped.
func (a *Access) WarnTo(stderr io.Writer) { a.warnings = stderr }

// warnOfProxy warns, once, if a proxy can read the token.
func (a *Access) warnOfProxy(node *url.URL) {
	proxy := proxyOf(node)
	isExposed := proxy != "" && a.TokenFile != "" && node.Scheme == "http"
	if !isExposed || a.warnings == nil {
		return
	}
	fmt.Fprintf(a.warnings, "weir: warning: the token goes through %s in plain text; use https, or add %s to NO_PROXY\n", proxy, node.Hostname())
	a.warnings = nil
}

// isProxyDown reports whether the HTTP client could not connect to its proxy.
func isProxyDown(err error) bool {
	op, ok := errors.AsType[*net.OpError](err)
	return ok && op.Op == "proxyconnect"
}

// withProxy names the proxy in an error that it may have caused.
func withProxy(err error, node *url.URL) error {
	if p, ok := errors.AsType[*problem](err); ok && p.fromNode {
		return err
	}
	proxy := proxyOf(node)
	if proxy == "" {
		return err
	}
	return fmt.Errorf("%w; to bypass %s, add %s to NO_PROXY", err, proxy, node.Hostname())
}
