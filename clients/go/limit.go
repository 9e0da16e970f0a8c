package weir

import (
	"errors"
	"net"
	"net/http"
	"slices"
)

// Options configure [Client.Limit]. The zero value counts all requests by the address of
// their connection.
type Options struct {
	// Caller returns the sender of a request. If its IP is empty, the address of the
	// connection is used. Behind a proxy that is the proxy's address, which all clients
	// share, so Caller must set the IP.
	//
	// Do not take the first address of X-Forwarded-For. Clients can write anything there,
	// and a new address with each request evades the limits. Only the last addresses, which
	// your own proxies have appended, are reliable.
	Caller func(*http.Request) Caller

	// Prepare may change the request to weir, for example to add When, Email, a Cost or a
	// customer's own Limits. With a router other than http.ServeMux it must also set Route and
	// Params. If it returns false, the request goes ahead without a decision.
	Prepare func(*http.Request, *Request) bool

	// RevokeSession revokes the token of a request whose session far exceeded its limits.
	// It is called before the refusal is written.
	RevokeSession func(*http.Request, Decision)

	// Fail answers a request without a decision. err is a *Problem, for example because
	// the policy lacks the route, ErrAway, or the error of the request's context. By default
	// the answer is 503 with Retry-After for the latter two. For others it is 500, and the
	// error is logged.
	Fail func(w http.ResponseWriter, r *http.Request, err error)
}

// Limit returns a handler that passes requests to next if weir allows them. It answers the
// others with weir's refusal.
//
// If next is an [http.ServeMux], Limit finds the route of each request by its pattern:
// GET /guilds/{guild_id}/emojis is GET /guilds/:guild_id/emojis in the policy. Requests that
// match no pattern go ahead, and the mux answers them with 404 or 405. If next is another
// handler, register the result of Limit with a ServeMux, or set the route in
// [Options.Prepare].
func (c *Client) Limit(next http.Handler, options Options) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		request, limited := options.request(next, r)
		if !limited {
			next.ServeHTTP(w, r)
			return
		}
		var d Decision
		err := errNoRoute
		if request.Route != "" || request.Buckets != nil {
			d, err = c.Decide(r.Context(), request)
		}
		switch {
		case err != nil && options.Fail != nil:
			options.Fail(w, r, err)
		case err != nil:
			c.fail(w, r, request.Route, err)
		case d.Allowed:
			d.setHeaders(w)
			next.ServeHTTP(w, r)
		default:
			if options.RevokeSession != nil && slices.Contains(d.Effects, RevokeSession) {
				options.RevokeSession(r, d)
			}
			d.Refuse(w)
		}
	})
}

var errNoRoute = errors.New("weir: cannot find the route; register the handler with an http.ServeMux, or set Route in Options.Prepare")

// maxAcceptLanguage is the longest Accept-Language that weir accepts.
const maxAcceptLanguage = 1024

// request returns the request to weir, and whether r is limited at all.
func (o *Options) request(next http.Handler, r *http.Request) (request Request, limited bool) {
	if request.Route, request.Params, limited = routeOf(next, r); !limited {
		return request, false
	}
	language := r.Header.Get("Accept-Language")
	request.AcceptLanguage = language[:min(len(language), maxAcceptLanguage)]
	if o.Caller != nil {
		request.Caller = o.Caller(r)
	}
	if request.Caller.IP == "" {
		request.Caller.IP, _, _ = net.SplitHostPort(r.RemoteAddr) // empty for a Unix socket
	}
	return request, o.Prepare == nil || o.Prepare(r, &request)
}

// fail is the default for Options.Fail.
func (c *Client) fail(w http.ResponseWriter, r *http.Request, route string, err error) {
	if r.Context().Err() != nil || errors.Is(err, ErrAway) {
		w.Header().Set("Retry-After", "1")
		http.Error(w, http.StatusText(http.StatusServiceUnavailable), http.StatusServiceUnavailable)
		return
	}
	c.log.Error("no decision from weir; answering 500", "route", route, "error", err)
	http.Error(w, http.StatusText(http.StatusInternalServerError), http.StatusInternalServerError)
}
