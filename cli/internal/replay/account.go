package replay

import (
	"net/http"
	"strings"
)

// maxAdmitted bounds the names that the parser of a log remembers.
const maxAdmitted = 1 << 20

// believesAccount reports whether the user name in a line counts as an account. Servers log any name that a visitor tries, even
// if they refuse the request before they have verified its password. So a name in a refused request counts only if the server has
// admitted that name earlier.
func (p *parser) believesAccount(r *rawEntry) bool {
	switch {
	case p.IgnoreAccounts:
		return false
	case r.verified:
		return true
	case p.Account != "" && p.RefusedNames == "": // the user has chosen the field
		return true
	case r.status == http.StatusUnauthorized:
		return false
	case p.RefusedNames == "account", p.admitted[r.account], len(p.admitted) >= maxAdmitted:
		return true
	case r.status == http.StatusForbidden, r.status == http.StatusTooManyRequests, r.status == http.StatusServiceUnavailable:
		r.hasAmbiguousAccount = p.RefusedNames == ""
		return false
	}
	if p.admitted == nil {
		p.admitted = make(map[string]bool)
	}
	p.admitted[strings.Clone(r.account)] = true
	return true
}
