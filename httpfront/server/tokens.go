package server

import (
	"bytes"
	"crypto/sha256"
	"crypto/subtle"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
)

// tokens maps the hashes of tokens to roles.
type tokens struct{ list []token }

type token struct {
	hash [sha256.Size]byte
	role Role
}

// Limits of a token in bytes. Shorter ones could be guessed.
const (
	minToken = 16
	maxToken = 512
)

// parseTokens reads the lines of a tokens file. Its errors never contain a token.
func parseTokens(data []byte) (*tokens, error) {
	roles := map[string]Role{"decide": RoleDecide, "metrics": RoleMetrics, "admin": RoleAdmin}
	t := new(tokens)
	number := 0
	for line := range bytes.Lines(data) {
		number++
		text := strings.TrimSpace(string(line))
		if text == "" || text[0] == '#' {
			continue
		}
		field := strings.Fields(text)
		if len(field) != 2 {
			return nil, fmt.Errorf("line %d: write a role (decide, metrics or admin) and a token", number)
		}
		role, ok := roles[field[0]]
		if !ok {
			return nil, fmt.Errorf("line %d: the role must be decide, metrics or admin", number)
		}
		if n := len(field[1]); n < minToken || n > maxToken {
			return nil, fmt.Errorf("line %d: the token has %d bytes; write %d to %d, such as openssl rand -hex 32 prints", number, n, minToken, maxToken)
		}
		if strings.ContainsFunc(field[1], func(c rune) bool { return c <= ' ' || c >= 0x7f }) {
			return nil, fmt.Errorf("line %d: the token may contain only printable ASCII characters", number)
		}
		hash := sha256.Sum256([]byte(field[1]))
		if slices.ContainsFunc(t.list, func(other token) bool { return other.hash == hash }) {
			return nil, fmt.Errorf("line %d: an earlier line has the same token", number)
		}
		t.list = append(t.list, token{hash, role})
	}
	if len(t.list) == 0 {
		return nil, errors.New("the file has no tokens")
	}
	return t, nil
}

// roleOf returns the role of a token, or 0 if the token is unknown. It always compares all
// tokens, so its duration reveals nothing.
func (t *tokens) roleOf(text []byte) Role {
	hash := sha256.Sum256(text)
	found := 0
	for _, known := range t.list {
		same := subtle.ConstantTimeCompare(hash[:], known.hash[:])
		found = subtle.ConstantTimeSelect(same, int(known.role), found)
	}
	return Role(found)
}

// includes reports whether a caller with role r may use an endpoint that needs the other.
func (r Role) includes(needed Role) bool { return r == needed || r == RoleAdmin }

// check returns a problem unless the Authorization header has a token of the needed role.
// A nil t allows everything.
func (t *tokens) check(authorization []byte, needed Role) *Problem {
	if t == nil || needed == RoleNone {
		return nil
	}
	scheme, text, _ := bytes.Cut(authorization, []byte(" "))
	if !bytes.EqualFold(scheme, []byte("Bearer")) {
		return unauthorized(`missing token: send the header "Authorization: Bearer TOKEN"`)
	}
	switch role := t.roleOf(bytes.TrimSpace(text)); {
	case role == 0:
		return unauthorized("unknown token; it is not in the tokens file of this node")
	case !role.includes(needed):
		return &Problem{Status: http.StatusForbidden, Detail: "this needs a token with the role " + needed.String()}
	}
	return nil
}

func unauthorized(detail string) *Problem {
	return &Problem{Status: http.StatusUnauthorized, Detail: detail, Headers: []Header{{"WWW-Authenticate", `Bearer realm="weir"`}}}
}

// SetTokens replaces the tokens by those of a file, whose lines have a role (decide,
// metrics or admin) and a token. From then on callers need a token. After an error the
// previous tokens stay valid.
func (s *Server) SetTokens(file []byte) error {
	t, err := parseTokens(file)
	if err != nil {
		return err
	}
	s.tokens.Store(t)
	return nil
}

// CheckToken returns an error unless the value of an Authorization header has a token of that role, or
// the server needs no tokens.
func (s *Server) CheckToken(authorization string, role Role) error {
	if p := s.tokens.Load().check([]byte(authorization), role); p != nil {
		return errors.New(p.Detail)
	}
	return nil
}

// authorize returns a problem if the caller's token does not allow the endpoint.
func (s *Server) authorize(e *Endpoint, authorization []byte, peer fmt.Stringer) *Problem {
	p := s.tokens.Load().check(authorization, e.Role)
	if p != nil {
		s.config.Log.Warn("refused a call without a valid token", "peer", peer.String(), "endpoint", e.Path, "problem", p.Detail)
	}
	return p
}

// peer is a remote address as net/http has it.
type peer string

func (p peer) String() string { return string(p) }
