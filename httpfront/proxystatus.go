package httpfront

import (
	"net/http"
	"strconv"

	"weir/httpfront/internal/server"
)

// A policy may refuse with any status, but proxies recognize a failing node by its status. They then retry the call, which counts
// twice, or fail open. This file keeps refusals and failures distinguishable.

// wantsUnready502 reports whether the proxy has asked for the status 502 from a node that cannot decide. Traefik needs that: it
// cannot restore the status of a refusal, so it retries only 502 and 504, and leaves 503 to refusals.
func wantsUnready502(r *server.Request) bool {
	return r.Param == "" && r.Query("unready") == "502"
}

// askAnotherNode returns the answer for a problem of this node, with a status that makes the proxy try another node.
func askAnotherNode(r *server.Request, p *server.Problem) server.Answer {
	if wantsUnready502(r) {
		p.Status = http.StatusBadGateway
	}
	return p.Answer()
}

// meansFailure reports whether the proxy would take the status for a failure of the node.
func meansFailure(r *server.Request, status int) bool {
	switch {
	case r.Param != "": // Only Envoy appends a target to the path.
		return status == http.StatusUnauthorized || status >= http.StatusInternalServerError
	case wantsUnready502(r):
		return status == http.StatusUnauthorized || status == http.StatusBadGateway || status == http.StatusGatewayTimeout
	}
	return false
}

// avoidFailureStatus turns a refusal whose status the proxy would take for a failure into a 429. The original status moves to a
// header.
func avoidFailureStatus(r *server.Request, refusal server.Answer) server.Answer {
	if meansFailure(r, refusal.Status) {
		refusal.Headers = append(refusal.Headers, server.Header{Name: "X-Weir-Status", Value: strconv.Itoa(refusal.Status)})
		refusal.Status = http.StatusTooManyRequests
	}
	return refusal
}
