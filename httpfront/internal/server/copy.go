package server

import (
	"context"
	"net/netip"
	"net/url"
	"strings"
	"time"

	"github.com/valyala/fasthttp"

	"weir/internal/tokens"
)

// Copy is a request without its body, in a form that another node can read. It is a [url.Values], because that encoding keeps
// bytes that are not UTF-8. Its keys travel between nodes, so they must not change.
type Copy url.Values

const (
	headerKey = "h." // headerKey precedes the name of a header, in lower case.
	queryKey  = "q." // queryKey precedes the name of a parameter of the query.
)

// Copy returns a copy of a request to the API listener. It leaves out the caller's token.
func (r *Request) Copy() Copy {
	c := url.Values{"method": {r.Method}, "param": {r.Param}, "namespace": {r.Namespace}, "peer": {r.Peer().String()}}
	call := (*fasthttp.RequestCtx)(r.Head.(*apiHead))
	for name, value := range call.Request.Header.All() {
		c.Add(headerKey+strings.ToLower(string(name)), string(value))
	}
	for name, value := range call.QueryArgs().All() {
		c.Add(queryKey+string(name), string(value))
	}
	if r.holder != (tokens.Holder{}) {
		c.Del(headerKey + "authorization")
	}
	return Copy(c)
}

// Encode returns the text that [DecodeCopy] reads.
func (c Copy) Encode() (string, error) { return url.Values(c).Encode(), nil }

// DecodeCopy reads the result of [Copy.Encode].
func DecodeCopy(text string) (Copy, error) {
	values, err := url.ParseQuery(text)
	return Copy(values), err
}

// Request returns the request of which c is a copy. The node that has made the copy has already checked its token.
func (c Copy) Request(ctx context.Context) *Request {
	get := url.Values(c).Get
	return &Request{Head: c, Context: ctx, Received: time.Now(), Method: get("method"), Param: get("param"), Namespace: get("namespace")}
}

// Headers implements [Head].
func (c Copy) Headers(name string) []string { return c[headerKey+strings.ToLower(name)] }

// Query implements [Head].
func (c Copy) Query(name string) string { return url.Values(c).Get(queryKey + name) }

// Peer implements [Head]. It returns the peer of the original request, so that no trust in a node extends to that peer.
func (c Copy) Peer() netip.Addr {
	peer, _ := netip.ParseAddr(url.Values(c).Get("peer")) // No policy trusts the zero address.
	return peer
}
