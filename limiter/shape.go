package limiter

import (
	"cmp"
	"strings"
)

const (
	maxShape = 96 // maxShape is the length in bytes after which a shape gets no further segment.
	maxWord  = 32 // maxWord is the length in bytes of the longest segment that is shown.
)

// appendShape appends the shape of a route that the policy does not list, which is what operators may see of it. Paths can
// contain IDs and secrets, so most segments become "*". A route name, which the API server chooses, keeps its words and
// parameters. A visitor's path keeps only its first word after /api and /v1.
func (i *Item) appendShape(dst []byte) []byte {
	start := len(dst)
	method, path := cmp.Or(i.Method, i.Request.Method), cmp.Or(i.Target, i.Request.Path)
	isName := path == ""
	if isName {
		if method, path, _ = strings.Cut(i.plan.Route, " "); path == "" {
			method, path = "", method
		}
	}
	if len(method) > len("PROPPATCH") || strings.ContainsFunc(method, func(c rune) bool { return c|0x20 < 'a' || c|0x20 > 'z' }) {
		method = "*"
	}
	if method != "" {
		dst = append(append(dst, method...), ' ')
	}
	path, _, _ = strings.Cut(path, "?")
	keep, capitals := true, 0
	if isName {
		capitals = 4
	}
	for segment := range strings.SplitSeq(path, "/") {
		if segment != "" && !(keep && isWord(segment, capitals)) {
			segment = "*"
		}
		if dst = append(append(dst, segment...), '/'); len(dst)-start > maxShape {
			break
		}
		keep = isName || keep && (segment == "" || segment == "api" || len(segment) == 2 && segment[0] == 'v')
	}
	return dst[:len(dst)-1]
}

// isWord reports whether a segment looks like users, oauth2 or :id, and has at most so many capitals.
func isWord(segment string, capitals int) bool {
	digits := 0
	for i, c := range []byte(segment) {
		switch {
		case 'a' <= c && c <= 'z':
		case 'A' <= c && c <= 'Z':
			capitals--
		case '0' <= c && c <= '9' && i > 0:
			digits++
		case strings.IndexByte("-_.:{}<>", c) < 0:
			return false
		}
	}
	return len(segment) <= maxWord && digits <= 1 && capitals >= 0
}
