package file

import (
	"regexp"
	"slices"
	"strings"

	"weir/policy"
)

const (
	maxPathBytes = 2048
	maxSuffixes  = 256 // maxSuffixes is bounded because a request may be compared with each suffix.
	methods      = "GET HEAD POST PUT PATCH DELETE OPTIONS " + policy.AnyMethod
)

// spellings translates the segments of frameworks' routes into weir's spelling. The first matching pattern wins. Constraints on
// values are dropped.
var spellings = []struct {
	pattern *regexp.Regexp
	segment string
}{
	{regexp.MustCompile(`^(\*\*|\*\w+|:\w+[*+]|\{\*\*?\w+\}|\{\w+(\.\.\.|:path|:\.[*+])\}|:\w+[({]\.[*+][)}]|<path:\w+>|<\w+(\.\.|:path)>|\[\.\.\.\w+\])$`), "*"},
	{regexp.MustCompile(`^\{\$\}$`), ""},                                          // net/http
	{regexp.MustCompile(`^\{([A-Za-z_]\w*)(:([^{}]|\{[\d,]+\})+)?\}$`), ":$1"},    // OpenAPI, net/http, Spring, FastAPI, ASP.NET
	{regexp.MustCompile(`^<([A-Za-z_]\w*):(int|float|str)>$`), ":$1"},             // Bottle, Sanic
	{regexp.MustCompile(`^<(?:\w+(?:\([^<>]*\))?:)?([A-Za-z_]\w*)>$`), ":$1"},     // Flask, Django, Rocket
	{regexp.MustCompile(`^\[([A-Za-z_]\w*)(=\w+)?\]$`), ":$1"},                    // Next.js, SvelteKit
	{regexp.MustCompile(`^:([A-Za-z_]\w*)(\([^:]+\)|\{[^:]+\}|<[^:]+>)$`), ":$1"}, // Express, Hono, Fiber
	{regexp.MustCompile(`^\{([A-Za-z_]\w*)\}((?:[.:][\w-]+)+)$`), ":$1$2"},        // with a suffix
}

var withSuffix = regexp.MustCompile(`^(:\w+)((?:[.:][\w-]+)+)$`)

// cutSuffix splits a segment such as :id.json or :model:generate.
func cutSuffix(segment string) (parameter, suffix string) {
	if m := withSuffix.FindStringSubmatch(segment); m != nil {
		return m[1], m[2]
	}
	return segment, ""
}

// respell returns the name of a route in weir's spelling.
func respell(name string) string {
	method, path, _ := strings.Cut(name, " ")
	if len(path) > maxPathBytes {
		return name
	}
	segments := strings.Split(strings.TrimLeft(path, " "), "/")
	for i, segment := range segments {
		for _, s := range spellings {
			if s.pattern.MatchString(segment) && (s.segment != "*" || i == len(segments)-1) {
				segments[i] = s.pattern.ReplaceAllString(segment, s.segment)
				break
			}
		}
	}
	return strings.ToUpper(method) + " " + strings.Join(segments, "/")
}

var restName = regexp.MustCompile(`^(?:<path:)?\W*(\w*)`)

// restOf returns the name that the spelling of a route gives to the rest of its path, or "".
func restOf(route *policy.Route, spelling string) string {
	if !strings.HasSuffix(route.Path, "/*") {
		return ""
	}
	name := restName.FindStringSubmatch(spelling[strings.LastIndexByte(spelling, '/')+1:])[1]
	if !isName(name) || route.HasParam(name) {
		return ""
	}
	return name
}

// fills reports whether the path of a route has a value for the key part params.NAME.
func fills(route *policy.Route, name string) bool { return route.HasParam(name) || name == route.Rest }

// shapeOf returns the name of a route with a colon for each parameter. Routes of the same shape
// match the same requests.
func shapeOf(name string) string {
	segments := strings.Split(name, "/")
	for i, segment := range segments {
		if strings.HasPrefix(segment, ":") {
			_, suffix := cutSuffix(segment)
			segments[i] = ":" + suffix
		}
	}
	return strings.Join(segments, "/")
}

// route returns the route with a name in weir's spelling, or nil after an error.
func (r *reader) route(v *value, name string) *policy.Route {
	method, path, _ := strings.Cut(name, " ")
	if !slices.Contains(strings.Fields(methods), method) || !strings.HasPrefix(path, "/") {
		r.addError(v.line, `%s is malformed; write one of %s, a space and a path such as /shops/:id, or "*" for all other routes`, v.name, methods)
		return nil
	}
	if len(path) > maxPathBytes || strings.Count(path, "/") > policy.MaxSegments {
		r.addError(v.line, "%s is too long; write a path of at most %d bytes and %d segments", v.name, maxPathBytes, policy.MaxSegments)
		return nil
	}
	route := &policy.Route{Name: name, Method: method, Path: path}
	segments := strings.Split(path[1:], "/")
	for i, segment := range segments {
		parameter, suffix := cutSuffix(segment)
		parameter, isParameter := strings.CutPrefix(parameter, ":")
		if suffix != "" && r.suffixes != nil {
			r.suffixes[suffix] = true
		}
		isLast := i == len(segments)-1
		switch {
		case isParameter && route.HasParam(parameter):
			r.addError(v.line, "%s has the parameter %s twice; rename one", v.name, segment)
			return nil
		case suffix != "" && len(r.suffixes) > maxSuffixes:
			r.addError(v.line, "%s has the suffix %q; write at most %d different ones", v.name, suffix, maxSuffixes)
			return nil
		case isParameter && isName(parameter):
			route.Params = append(route.Params, parameter)
		case isLast && (segment == "" || segment == "*"), isLiteral(segment):
		case strings.HasSuffix(strings.TrimSuffix(segment, "}"), "?"):
			r.addError(v.line, "%s has the optional segment %q; write one route with it and one without", v.name, segment)
			return nil
		case oddInName(segment) != "":
			r.addError(v.line, "%s has %q in the name of the parameter %q; use letters, digits and _. Any other name matches the same requests", v.name, oddInName(segment), segment)
			return nil
		default:
			r.addError(v.line, "%s has the malformed segment %q; write unescaped text, a parameter such as :guild_id, or * as the last segment", v.name, segment)
			return nil
		}
	}
	return route
}

// oddName matches a parameter with an invalid name, such as {user-id} or :user-id. It does not match {path+} or {name=shelves/*},
// because a plain name would change which requests those match.
var oddName = regexp.MustCompile(`^(?:\{([\pL\w.$@ -]*[\pL\w])\}(?:[.:][\w-]+)*|:([\pL\w-]+))$`)

var notInName = regexp.MustCompile(`\W`)

// oddInName returns the first character of a parameter's name that names cannot have, or "".
func oddInName(segment string) string {
	m := oddName.FindStringSubmatch(segment)
	if m == nil {
		return ""
	}
	return notInName.FindString(m[1] + m[2])
}

// tryRoute is like [reader.route], but reports no error.
func tryRoute(name string) *policy.Route { return new(reader).route(new(value), name) }

// isLiteral reports whether requests can have that segment, and a policy can name it.
func isLiteral(segment string) bool {
	return isWord(segment) && segment != "." && segment != ".." && !strings.HasPrefix(segment, ":") && !strings.ContainsAny(segment, "*%?#{}")
}
