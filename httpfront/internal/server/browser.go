package server

import (
	"fmt"
	"mime"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strings"
)

// browserProblem returns a problem if a foreign web page may have made a browser send this request to the admin listener. Such a
// request comes from another origin, or uses a host name that an attacker has pointed to this node (DNS rebinding). Programs
// other than browsers pass, because they send no Origin, and a Host that they were configured with.
func (s *Server) browserProblem(e *Endpoint, r *http.Request) *Problem {
	if host := hostOf(r); !s.isAdminHost(host, r) {
		detail := fmt.Sprintf("the admin port does not answer to the name %.80q; use the node's address, or allow the name with --admin-host", host)
		return &Problem{Status: http.StatusForbidden, Detail: detail}
	}
	foreign := &Problem{Status: http.StatusForbidden, Detail: "web pages of other origins may not call the admin port"}
	for _, origin := range r.Header.Values("Origin") {
		if u, err := url.Parse(origin); err != nil || !strings.EqualFold(u.Host, r.Host) {
			return foreign
		}
	}
	// For images, scripts and links browsers send no Origin, but Sec-Fetch-Site. It is
	// "none" if the user typed the address.
	for _, site := range r.Header.Values("Sec-Fetch-Site") {
		if site != "same-origin" && site != "none" {
			return foreign
		}
	}
	if r.Method == http.MethodPost {
		return typeProblem(e, r)
	}
	return nil
}

// typeBytes is the type of a body that a raw handler reads as a stream.
const typeBytes = "application/octet-stream"

// typeProblem returns a problem unless a POST has the type JSON, or typeBytes for a raw handler. Both types need a CORS
// preflight, whereas browsers let any page post a form or plain text without asking the server first.
func typeProblem(e *Endpoint, r *http.Request) *Problem {
	wanted := TypeJSON
	if e.Raw != nil {
		wanted = typeBytes
	}
	t, _, err := mime.ParseMediaType(r.Header.Get("Content-Type"))
	if safe := t == wanted || t == TypeJSON; err != nil || !safe {
		return &Problem{Status: http.StatusUnsupportedMediaType, Detail: "Content-Type must be " + wanted}
	}
	return nil
}

// hostOf returns the Host header without its port.
func hostOf(r *http.Request) string {
	host := r.Host
	if h, _, err := net.SplitHostPort(host); err == nil {
		host = h
	}
	return strings.TrimSuffix(strings.TrimPrefix(host, "["), "]")
}

// isAdminHost reports whether the host of a request is a configured name, localhost, a loopback
// address, or the address that the client has connected to.
//
// Tunnels such as kubectl port-forward and ssh -L make a node reachable at localhost. An attacker
// cannot point that name elsewhere, because browsers resolve it themselves.
func (s *Server) isAdminHost(host string, r *http.Request) bool {
	own := func(name string) bool { return strings.EqualFold(name, host) }
	if own("localhost") || slices.ContainsFunc(s.config.AdminHosts, own) {
		return true
	}
	local, ok := r.Context().Value(http.LocalAddrContextKey).(*net.TCPAddr)
	ip := net.ParseIP(host)
	return ip.IsLoopback() || ok && ip != nil && ip.Equal(local.IP)
}
