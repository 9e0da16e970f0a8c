package weir

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"mime"
	"net"
	"net/http"
	"slices"
	"strings"
)

// unprocessedError is a failure that proves that no node has processed the call.
type unprocessedError struct{ error }

func (e unprocessedError) Unwrap() error { return e.error }

// neverProcessed reports whether err proves that the node did not process the call.
func neverProcessed(err error) bool {
	if network, ok := errors.AsType[*net.OpError](err); ok && network.Op == "dial" {
		return true
	}
	if p, ok := errors.AsType[*Problem](err); ok {
		invalid := p.Status == http.StatusBadRequest || p.Status == http.StatusRequestEntityTooLarge
		return invalid && !strings.HasPrefix(p.Detail, notFromWeir)
	}
	_, ok := errors.AsType[unprocessedError](err)
	return ok
}

// turnedAway has the details of the problems with which a node turns a call away unread. A status or media type proves nothing: a
// proxy can send the same after a node has processed the call.
var turnedAway = []string{
	"this node is not ready to decide",
	"too many connections",
	"too many long bodies at once",
	"the request did not arrive in time",
}

// allTurnedAway reports whether the body of a 200 turns each request of the call away.
func allTurnedAway(text []byte) bool {
	text = bytes.Trim(text, "[]\n")
	if !bytes.HasPrefix(text, []byte(`{"error"`)) { // Nearly every answer returns here.
		return false
	}
	type answer struct{ Error Problem }
	var all []answer
	return json.Unmarshal(fmt.Appendf(nil, "[%s]", text), &all) == nil &&
		!slices.ContainsFunc(all, func(a answer) bool { return !slices.Contains(turnedAway, a.Error.Detail) })
}

// notFromWeir begins the Detail of a Problem for the response of another server.
const notFromWeir = "the response is not from weir; check what listens at "

// statusError returns the error for a status other than 200. It is a *Problem if other nodes
// would reject the call, too.
func statusError(n *node, resp *http.Response, text []byte) error {
	p := new(Problem)
	kind, _, _ := mime.ParseMediaType(resp.Header.Get("Content-Type"))
	if kind != "application/problem+json" || json.Unmarshal(text, p) != nil {
		*p = Problem{Title: http.StatusText(resp.StatusCode), Detail: notFromWeir + n.url}
	}
	p.Status = resp.StatusCode
	if p.Status/100 == 4 && p.Status != http.StatusRequestTimeout {
		return p
	}
	err := fmt.Errorf("%s answered with HTTP %d", n.url, p.Status)
	if slices.Contains(turnedAway, p.Detail) {
		return unprocessedError{err}
	}
	if p.Status == http.StatusServiceUnavailable && p.Field == namespaceField {
		return unprocessedError{fmt.Errorf("%w: %s", err, p.Detail)}
	}
	if isForeign(p) {
		return foreignError{err}
	}
	return err
}
