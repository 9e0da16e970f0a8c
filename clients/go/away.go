package weir

import (
	"cmp"
	"encoding/json"
	"errors"
	"net/http"
)

// ErrAway means that no node answered. It is wrapped by the errors that [Config.OnAway]
// receives, that all methods return with [Failing], and that charges, refunds and resets of
// buckets return always.
var ErrAway = errors.New("no node answers")

// reportAway calls OnAway if err is ErrAway.
func (c *Client) reportAway(err error) {
	if c.onAway != nil && errors.Is(err, ErrAway) {
		c.onAway(err)
	}
}

// hasFallback reports whether WhenAway provides an answer in place of err.
func (c *Client) hasFallback(err error) bool {
	return c.whenAway != Failing && errors.Is(err, ErrAway)
}

// decideAlone returns the decision while no node answers. The request is empty for an operation.
func (c *Client) decideAlone(action Action, request *Request) Decision {
	d := awayDecision(c.whenAway == Open && !request.FailsClosed)
	if d.Allowed && c.local != nil && cmp.Or(action, Take) == Take {
		if wait := c.local.take(&request.Caller); wait > 0 {
			d = localRefusal(wait)
		}
	}
	c.outage.count(action, d.Allowed)
	return d
}

// effectOfOutage returns what requests do while no node answers, as the end of a log message.
func (c *Client) effectOfOutage() string {
	if c.local != nil {
		return "count in the fallback limit"
	}
	return map[WhenAway]string{Open: "go ahead uncounted", Closed: "are refused", Failing: "fail"}[c.whenAway]
}

// awayDecision returns the decision for a request that fails open or closed.
func awayDecision(failsOpen bool) Decision {
	if failsOpen {
		return Decision{Allowed: true, Degraded: true, Away: true}
	}
	return Decision{
		Reason: "unreachable", Status: http.StatusServiceUnavailable, Headers: map[string]string{"Retry-After": "1"},
		Body:     json.RawMessage(`{"code":"SERVICE_UNAVAILABLE","message":"This cannot be done right now. Please try again in a moment."}`),
		Degraded: true, Away: true,
	}
}
