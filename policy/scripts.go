package policy

import (
	"strings"
)

// scriptDepth returns the most segments that a path can have up to a script with a route, or 0 if there is no such route.
func scriptDepth(prefixes []prefix, routes []*Route) (depth int) {
	for _, route := range routes {
		if IsScript(route.lastSegment()) {
			depth = max(depth, strings.Count(route.Path, "/"))
		}
	}
	if depth == 0 {
		return 0
	}
	for _, p := range prefixes {
		depth += len(p)
	}
	return depth
}

// appendScripts appends the route of each script in the middle of a path, such as /login.php for /login.php/x.
//
// Only a route with the script's ending counts, because /files/a.php/raw is not a request for /files/:name. The script does not
// count if the policy has its own limits for the paths below it: either it lists the script as a prefix, or the path's own route
// contains the script.
func (m *matcher) appendScripts(dst []match, method string, segments []string) []match {
	for i, segment := range segments[:min(len(segments)-1, m.scriptDepth)] {
		if !IsScript(segment) || i < m.listedSegments(segments) {
			continue
		}
		route, values, _ := m.find(method, segments[:i+1])
		if route == nil || !IsScript(route.lastSegment()) {
			continue
		}
		if own := m.patternAt(method, segments, i); !spellsScript(own, route.lastSegment()) {
			dst = appendNew(dst, route, values)
		}
	}
	return dst
}

// listedSegments returns how many segments at the start of a path are prefixes that the policy itself lists. The prefixes of a
// [RouteSet] are only guesses, so they do not count.
func (m *matcher) listedSegments(segments []string) (n int) {
	for _, p := range m.prefixes[1:] { // The first prefix is the built-in index.php.
		if p[0] != anySegment && p.begins(segments[n:]) {
			n += len(p)
		}
	}
	return n
}

// patternAt returns the segment of the path's route that stands for segments[i]. It returns "" if the path has no
// route, or if that segment is in a prefix or beyond a *.
func (m *matcher) patternAt(method string, segments []string, i int) string {
	route, _, stripped := m.find(method, segments)
	if route == nil || i < stripped {
		return ""
	}
	patterns := strings.Split(route.Path[1:], "/")
	if i-stripped >= len(patterns) {
		return ""
	}
	return patterns[i-stripped]
}

// spellsScript reports whether a segment of a path's own route names a script at least as exactly as the script's route does. So
// a path with the route /:page.php/* does not count against /:page.php, but still counts against /login.php.
func spellsScript(own, ofScript string) bool {
	isVaguer := strings.HasPrefix(own, ":") && !strings.HasPrefix(ofScript, ":")
	return IsScript(own) && !isVaguer
}
