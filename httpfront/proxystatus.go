package httpfront

import (
	"net/http"
	"strconv"

	"weir/httpfront/internal/server"
)

// A policy may refuse with any status, but proxies recognize a failing node by its status. They
// retry such a call, which counts twice, or fail open. This file keeps the two kinds apart.

// wantsUnready502 reports whether the proxy retries 502 and 504 only. Traefik does: it cannot
// restore the status of a refusal, so it leaves 503 to refusals.
func wantsUnready502(r *server.Request) bool {
	return r.Param == "" && r.Query("unready") == "502"
}

// askAnotherNode answers a problem of this node so that a proxy asks another one.
func askAnotherNode(r *server.Request, p *server.Problem) server.Answer {
	if wantsUnready502(r) {
		p.Status = http.StatusBadGateway
	}
	return p.Answer()
}

// meansFailure reports whether the proxy would take the status for a failure of the node.
func meansFailure(r *server.Request, status int) bool {
	switch {
	case r.Param != "": // Envoy
		return status == http.StatusUnauthorized || status >= http.StatusInternalServerError
	case wantsUnready502(r):
		return status == http.StatusUnauthorized || status == http.StatusBadGateway || status == http.StatusGatewayTimeout
	}
	return false
}

// avoidFailureStatus turns a refusal that looks like a failure into a 429, with its status in a header.
func avoidFailureStatus(r *server.Request, refusal server.Answer) server.Answer {
	if meansFailure(r, refusal.Status) {
		refusal.Headers = append(refusal.Headers, server.Header{Name: "X-Weir-Status", Value: strconv.Itoa(refusal.Status)})
		refusal.Status = http.StatusTooManyRequests
	}
	return refusal
}
