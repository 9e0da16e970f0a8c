package server

import (
	"context"
	"net/http"

	"weir/internal/tokens"
)

type holderKey struct{}

// withHolder adds the holder of the token to a request's context, where [RequestOf] finds it.
func withHolder(r *http.Request, holder tokens.Holder) *http.Request {
	return r.WithContext(context.WithValue(r.Context(), holderKey{}, holder))
}

// RequestOf converts the request that [Endpoint].Raw has received to a Request, without its body.
func RequestOf(r *http.Request) *Request {
	holder, _ := r.Context().Value(holderKey{}).(tokens.Holder)
	return &Request{Method: r.Method, Head: (*adminHead)(r), Context: r.Context(), holder: holder}
}
