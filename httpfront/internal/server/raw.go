package server

import (
	"context"
	"net/http"

	"weir/internal/tokens"
)

type holderKey struct{}

// withHolder returns the request for a raw handler.
func withHolder(r *http.Request, holder tokens.Holder) *http.Request {
	return r.WithContext(context.WithValue(r.Context(), holderKey{}, holder))
}

// RequestOf returns the request that [Endpoint].Raw has got, without its body.
func RequestOf(r *http.Request) *Request {
	holder, _ := r.Context().Value(holderKey{}).(tokens.Holder)
	return &Request{Method: r.Method, Head: (*adminHead)(r), Context: r.Context(), holder: holder}
}
