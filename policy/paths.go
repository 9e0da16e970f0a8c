package policy

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"maps"
	"net/url"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"
)

// A path counts against every route that a common server could choose for it. All these may reach /shops/42/orders:
//
//   - /shops/42;1/orders, /shops/42/orders;jsessionid=1: Tomcat, Jetty and other servlet containers drop a semicolon
//     and the text after it; Fastify 4 ends the path there.
//   - /shops/42%2Forders: WSGI and ASGI servers, PHP and nginx decode the slash before they look for a route.
//   - /shops\42\orders: IIS and URL parsers treat the backslash as a slash.
//   - /shops//42/orders, /x/../shops/42/orders, //x/shops/42/orders: most servers normalize paths; some URL parsers
//     treat x as a host.
//   - /Shops/42/orders, /shops/42/orders/: Express, ASP.NET Core, Rails and Laravel ignore one or both differences.
//   - /shops/42/orders.json, or any other ending: Rails treats it as a format.
//   - /index.php/shops/42/orders: PHP frameworks serve the path after index.php.
//   - the same with %34%32, %3b, %2e, %5c: all servers decode these.
//
// PHP, CGI and ASP.NET run the script that a path names, whatever follows it. So after each of those readings,
// /login.php/x also counts against /login.php, see [matcher.appendScripts].
//
// weir answers 400, and counts nothing, for paths that no client should send: with control characters, #, % without two
// digits, or bytes that are not UTF-8, such as %c0%ae. It does the same for a path with several readings if it has more
// than 64 segments, or if its routes together have more than 17 limits.
//
// Several readings also affect some normal requests:
//
//   - A value may contain an encoded slash, and a%2Fb and a%2Fc have separate counts. But with the routes /projects/:id
//     and /projects/:id/issues, a request for /projects/group%2Fissues counts against both, because some servers read
//     %2F as a slash.
//   - Values that differ only after a semicolon share a count: /search/a;b counts as /search/a.
//   - If one reading of the path is not a route of the policy, global counts as well, even for a route that is exempt
//     from it.

// match is a route that a server can find for a path.
type match struct {
	route  *Route            // route is nil if the policy has none for the path.
	params map[string]string // params has the values of the route's parameters.
}

// habits are steps that only some servers take before they look for the route of a path.
type habits uint8

const (
	splitAtSlash     habits = 1 << iota // splitAtSlash: WSGI, ASGI, PHP and nginx split segments at an encoded slash.
	splitAtBackslash                    // splitAtBackslash: IIS and URL parsers split at a backslash, encoded or not.
	dropParams                          // dropParams: servlet containers end a segment at a semicolon.
	dropParamsFirst                     // dropParamsFirst is dropParams before decoding.
	endAtSemicolon                      // endAtSemicolon: Fastify ends the path at a semicolon.
	clean                               // clean: most servers resolve . and .., and join slashes.
	skipHost                            // skipHost: URL parsers read a host after two leading slashes.
	allHabits        = 1<<iota - 1
)

var (
	errPath      = errors.New("the path is malformed")
	errAmbiguous = errors.New("servers read the path in too many ways; send it without encoded slashes, semicolons and dots")
)

// IsPathError reports whether [Policy.Plan] has failed because the target is malformed or ambiguous.
func IsPathError(err error) bool { return err == errPath || err == errAmbiguous }

// appendMatches appends the routes that servers can find for a request.
//
// Servers read unusual paths in different ways, and the policy does not say which server will
// read this one. So appendMatches reads the path with each combination of [habits] that makes a
// difference, and returns all routes that result. If the request counts against all of them,
// no spelling of a path avoids the limits of the route that serves it. A match without
// route comes first.
func (ns *Namespace) appendMatches(dst []match, method, target string) ([]match, error) {
	path, _, _ := strings.Cut(target, "?")
	if path == "*" { // OPTIONS * asks about the whole server.
		return append(dst, match{}), nil
	}
	method = strings.ToUpper(method)
	if segments, ok := splitPlain(make([]string, 0, 8), path); ok {
		if strings.Contains(path, ".") { // A path with a dot may name a script or a format.
			return ns.matcher.appendMatches(dst, method, segments), nil
		}
		route, values, _ := ns.matcher.find(method, segments)
		return appendNew(dst, route, values), nil
	}
	segments, err := decodePath(path)
	if err != nil {
		return dst, err
	}
	relevant, length := habitsFor(segments)
	if relevant != 0 && length > MaxSegments {
		return dst, errAmbiguous // No route is that long, and each combination of habits takes time.
	}
	for h := range habits(allHabits + 1) {
		if h&^relevant == 0 {
			dst = ns.matcher.appendMatches(dst, method, h.read(segments))
		}
	}
	dst = ns.matcher.appendEncodedFormat(dst, method, path)
	if last := len(segments) - 1; segments[last] == "/" { // Go's ServeMux reads a final %2F as a trailing slash.
		segments[last] = ""
		dst = ns.matcher.appendMatches(dst, method, segments)
	}
	return dst, nil
}

// splitPlain appends the segments of a path that needs no decoding, and that all servers read alike.
// It returns false for other paths.
func splitPlain(dst []string, path string) ([]string, bool) {
	if !strings.HasPrefix(path, "/") {
		return nil, false
	}
	start := 1
	for i := 1; i < len(path); i++ {
		switch c := path[i]; {
		case c < ' ', c > '~', c == '#', c == '%', c == ';', c == '\\', i == start && (c == '/' || c == '.'):
			return nil, false
		case c == '/':
			dst, start = append(dst, path[start:i]), i+1
		}
	}
	return append(dst, path[start:]), true
}

// decodePath returns the decoded segments of a path. An encoded slash remains in its segment.
func decodePath(path string) ([]string, error) {
	if !strings.HasPrefix(path, "/") || strings.Contains(path, "#") {
		return nil, errPath
	}
	segments := strings.Split(path[1:], "/")
	for i, segment := range segments {
		decoded, err := url.PathUnescape(segment)
		if err != nil || !utf8.ValidString(decoded) || strings.ContainsFunc(decoded, unicode.IsControl) {
			return nil, errPath
		}
		segments[i] = decoded
	}
	return segments, nil
}

// habitsFor returns the habits that make a difference for a path, and the largest number of
// segments that a server can see in it.
func habitsFor(segments []string) (h habits, length int) {
	text := strings.ReplaceAll("/"+strings.Join(segments, "/"), `\`, "/")
	for _, segment := range segments {
		if strings.Contains(segment, "/") {
			h |= splitAtSlash
		}
		if strings.Contains(segment, `\`) {
			h |= splitAtBackslash
		}
		if _, params, ok := strings.Cut(segment, ";"); ok {
			h |= dropParams | endAtSemicolon
			if strings.ContainsAny(params, `/\`) {
				h |= dropParamsFirst
			}
		}
	}
	if strings.Contains(text, "//") || strings.Contains(text, "/.") || strings.Contains(text, "/;") {
		h |= clean
	}
	if strings.HasPrefix(text, "//") {
		h |= skipHost
	}
	return h, strings.Count(text, "/")
}

// read returns the segments as a server with these habits sees them.
func (h habits) read(segments []string) []string {
	separators := ""
	if h&splitAtSlash != 0 {
		separators = "/"
	}
	if h&splitAtBackslash != 0 {
		separators += `\`
	}
	parts := make([]string, 0, len(segments)+1)
	for _, rest := range segments {
		if h&dropParamsFirst != 0 {
			rest, _, _ = strings.Cut(rest, ";")
		}
		for more := true; more; {
			part := rest
			at := strings.IndexAny(rest, separators)
			if more = at >= 0; more {
				part, rest = rest[:at], rest[at+1:]
			}
			kept, _, cut := strings.Cut(part, ";")
			if cut && h&(dropParams|endAtSemicolon) != 0 {
				part = kept
			}
			parts = append(parts, part)
			if cut && h&endAtSemicolon != 0 {
				return h.tidy(parts)
			}
		}
	}
	return h.tidy(parts)
}

// tidy drops the parts that a server with these habits ignores. It overwrites parts.
func (h habits) tidy(parts []string) []string {
	if h&skipHost != 0 {
		host := slices.IndexFunc(parts, func(part string) bool { return part != "" })
		if parts = parts[host+1:]; len(parts) == 0 {
			return []string{""}
		}
	}
	if h&clean == 0 {
		return parts
	}
	tidy, open := parts[:0], true // open is true if the path ends with a slash.
	for _, part := range parts {
		open = part == "" || part == "." || part == ".."
		if part == ".." {
			tidy = tidy[:max(0, len(tidy)-1)]
		} else if !open {
			tidy = append(tidy, part)
		}
	}
	if open {
		tidy = append(tidy, "")
	}
	return tidy
}

// appendMatches appends the routes for these segments that dst does not have yet.
func (m *matcher) appendMatches(dst []match, method string, segments []string) []match {
	dst = m.appendScripts(dst, method, segments) // Scripts come first, because an answer names the last route.
	route, values, _ := m.find(method, segments)
	dst = appendNew(dst, route, values)
	if route != nil && route.endsWithLiteral() {
		return dst
	}
	// Rails and others serve /orders.json as /orders.
	last := len(segments) - 1
	if last > 0 && segments[last] == "" {
		last--
	}
	if dot := strings.LastIndexByte(segments[last], '.'); dot > 0 {
		segments[last] = segments[last][:dot]
		if route, values, _ := m.find(method, segments); route != nil && route.endsWithLiteral() {
			dst = appendNew(dst, route, values)
		}
	}
	return dst
}

// appendEncodedFormat appends the route that Rails finds for a valid path such as /login.a%2Eb. Rails cuts off the format
// before it decodes, so only a literal dot begins it.
func (m *matcher) appendEncodedFormat(dst []match, method, path string) []match {
	path = strings.TrimRight(path, "/")
	dot := strings.LastIndexByte(path, '.')
	if dot <= strings.LastIndexByte(path, '/')+1 || !strings.Contains(strings.ToUpper(path[dot:]), "%2E") {
		return dst
	}
	segments, _ := decodePath(path[:dot]) // The shorter path is valid, too, because the cut at a dot splits no escape or character.
	if route, values, _ := m.find(method, clean.read(segments)); route != nil && route.endsWithLiteral() {
		return appendNew(dst, route, values)
	}
	return dst
}

func (r *Route) endsWithLiteral() bool {
	last := r.lastSegment()
	return !strings.HasPrefix(last, ":") && last != "*"
}

// lastSegment returns the last segment of the route's path, and ignores a trailing slash.
func (r *Route) lastSegment() string {
	path := strings.TrimSuffix(r.Path, "/")
	return path[strings.LastIndexByte(path, '/')+1:]
}

// appendNew appends a route unless dst has it with the same values.
func appendNew(dst []match, route *Route, values []string) []match {
	m := match{route: route}
	if route != nil && len(values) > 0 {
		m.params = make(map[string]string, len(values))
		for i, name := range route.Params {
			m.params[name] = withoutMatrix(values[i])
		}
		if route.Rest != "" {
			m.params[route.Rest] = restValue(values[len(route.Params)])
		}
	}
	for _, other := range dst {
		if other.route == route && maps.Equal(other.params, m.params) {
			return dst
		}
	}
	if route == nil {
		return slices.Insert(dst, 0, m)
	}
	return append(dst, m)
}

// withoutMatrix drops the text after a semicolon in a segment. Servlet containers ignore that text, so
// clients could vary it to get more buckets.
func withoutMatrix(segment string) string {
	kept, _, _ := strings.Cut(segment, ";")
	return cmp.Or(kept, segment)
}

// restValue returns the value of the parameter that takes the rest of a path. An empty rest becomes "/", because an empty value
// counts as missing. A rest that is too long for a param becomes its hash, as it does in the clients.
func restValue(rest string) string {
	if strings.Contains(rest, ";") {
		segments := strings.Split(rest, "/")
		for i, segment := range segments {
			segments[i] = withoutMatrix(segment)
		}
		rest = strings.Join(segments, "/")
	}
	if len(rest) > maxValue {
		hash := sha256.Sum256([]byte(rest))
		return hex.EncodeToString(hash[:])
	}
	return cmp.Or(rest, "/")
}
