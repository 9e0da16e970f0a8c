package weirgrpc

import (
	"context"
	"net/http"

	"google.golang.org/grpc/metadata"

	weir "weir/clients/go"
)

// forwardedKey is the key under which Acquire looks for forwarding headers.
var forwardedKey = (*weir.Caller)(nil)

// withForwarded lets Acquire warn if a call counts by the address of a proxy.
func withForwarded(ctx context.Context) context.Context {
	var h http.Header
	for _, name := range [...]string{"x-forwarded-for", "x-real-ip", "forwarded"} {
		for _, value := range metadata.ValueFromIncomingContext(ctx, name) {
			if h == nil {
				h = make(http.Header)
			}
			h.Add(name, value)
		}
	}
	if h == nil {
		return ctx
	}
	return context.WithValue(ctx, forwardedKey, h)
}
