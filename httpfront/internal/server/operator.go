package server

import (
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"weir/internal/records/history"
	"weir/internal/tokens"
)

// maxAuthor is the most bytes in an operator's name.
const maxAuthor = 64

// Author returns the author of a change: the name of the request's token, or else the query parameter "by", or else the address
// that has sent the request. The parameter is not verified.
func (r *Request) Author() string {
	if r.holder.Name != "" {
		return r.holder.Name
	}
	by := strings.ReplaceAll(r.Query("by"), "\x00", "")
	if from := r.Peer(); by == "" && from.IsValid() {
		return from.String()
	}
	return strings.ToValidUTF8(by[:min(len(by), maxAuthor)], "")
}

// Origin returns the author and the reason of the request, for the history. The reason is the query parameter "reason". If it is
// invalid, Origin returns a problem, together with an origin that lacks only the reason.
func (r *Request) Origin() (history.Origin, *Problem) {
	o := history.Origin{By: r.Author(), Verified: r.holder.Name != "", Support: r.IsFromSupport()}
	reason := r.Query("reason")
	if err := history.ValidateReason(reason); err != nil {
		return o, &Problem{Status: http.StatusBadRequest, Field: "reason", Detail: err.Error()}
	}
	o.Reason = reason
	return o, nil
}

// IsFromSupport reports whether the request's token has the role support.
func (r *Request) IsFromSupport() bool { return r.holder.Role == tokens.Support }

// IsOnAdmin reports whether the request has come to the admin listener.
func (r *Request) IsOnAdmin() bool {
	_, isAdmin := r.Head.(*adminHead)
	return isAdmin
}

// IsFromOperator reports whether the request has come to the admin listener, or has the query parameter "by". Neither is true of
// an API server's request, even if its token has a name.
func (r *Request) IsFromOperator() bool {
	return r.IsOnAdmin() || r.Head != nil && r.Query("by") != ""
}

// mayBeEmpty lists the query parameters for which an empty value means the default.
var mayBeEmpty = []string{"after", "by", "name", "reason"}

// ValidateQuery returns a problem if the query of a request to the admin listener is malformed, or has an
// unknown, repeated or empty parameter. Otherwise a misspelt dry_run would be a real run.
func (r *Request) ValidateQuery(known ...string) *Problem {
	head, isAdmin := r.Head.(*adminHead)
	if !isAdmin {
		return nil
	}
	query, err := url.ParseQuery(head.URL.RawQuery)
	if err != nil {
		return &Problem{Status: http.StatusBadRequest, Detail: "the query is malformed; percent-encode its values"}
	}
	for _, name := range slices.Sorted(maps.Keys(query)) {
		switch {
		case !slices.Contains(known, name):
			return &Problem{Status: http.StatusBadRequest, Detail: fmt.Sprintf("unknown query parameter %.64q; use %s", name, strings.Join(known, ", "))}
		case len(query[name]) > 1:
			return &Problem{Status: http.StatusBadRequest, Field: name, Detail: "given twice"}
		case query.Get(name) == "" && !slices.Contains(mayBeEmpty, name):
			return &Problem{Status: http.StatusBadRequest, Field: name, Detail: "an empty value"}
		}
	}
	return nil
}
