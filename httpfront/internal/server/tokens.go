package server

import (
	"errors"
	"fmt"
	"net/http"

	"weir/internal/tokens"
)

// authorize returns the holder of the caller's token. It returns a problem if the token does not allow the endpoint on that
// listener.
func (s *Server) authorize(e *Endpoint, on Listener, authorization []byte, peer fmt.Stringer) (tokens.Holder, *Problem) {
	holder, err := s.config.Tokens.Identify(authorization, e.Role.String())
	if err == nil {
		return holder, nil
	}
	isSupport := holder.Role == tokens.Support
	acceptsSupport := e.Support && on == OnAdmin
	switch {
	case isSupport && acceptsSupport:
		return holder, nil
	case isSupport && e.Support:
		err = fmt.Errorf("%w; the role support works only on the admin port", err)
	case acceptsSupport && errors.Is(err, tokens.ErrRole):
		err = tokens.RoleError(e.Role.String(), tokens.Support)
	}
	s.config.Log.Warn("refused a call without a valid token", "peer", peer.String(), "endpoint", e.Path, "problem", err.Error(),
		"hint", "if the host is yours, give it a token of the right role")
	if errors.Is(err, tokens.ErrRole) {
		return holder, &Problem{Status: http.StatusForbidden, Detail: err.Error()}
	}
	return holder, &Problem{Status: http.StatusUnauthorized, Detail: err.Error(), Headers: []Header{{"WWW-Authenticate", `Bearer realm="weir"`}}}
}

// peer makes net/http's remote address a fmt.Stringer.
type peer string

func (p peer) String() string { return string(p) }
