package openapi

import (
	"regexp"
	"slices"
	"strings"

	"weir/internal/pathindex"
	"weir/policy"
)

// targetSet finds the few targets that may reach a route.
type targetSet struct {
	targets []target
	index   pathindex.Index
}

// newTargetSet indexes each target with its whole path, and again without each prefix that the policy's matcher may strip.
func newTargetSet(targets []target, prefixes []string) *targetSet {
	stripped := strings.ReplaceAll(regexp.QuoteMeta("/index.php"+strings.Join(prefixes, "")), policy.AnyVersion, `v\d+`)
	mayBeStripped := regexp.MustCompile("(?i)^(" + strings.ReplaceAll(stripped, "/", "|") + ")$")
	most := strings.Count(stripped, "/")
	s := &targetSet{targets: targets}
	for i, t := range targets {
		s.index.Add(i, patternOf(t.segments))
		for n := 0; n < min(most, len(t.segments)) && mayBeStripped.MatchString(t.segments[n]); n++ {
			s.index.Add(i, patternOf(t.segments[n+1:]))
		}
	}
	return s
}

func patternOf(segments []string) (p pathindex.Pattern) {
	if first := slices.IndexFunc(segments, spans); first >= 0 {
		segments = segments[:first]
		p.Open = true
	}
	for _, segment := range segments {
		if strings.Contains(segment, "{") {
			segment = pathindex.Any
		}
		p.Segments = append(p.Segments, segment)
	}
	return p
}

func (s *targetSet) candidates(route *policy.Route) (targets []target) {
	p := pathindex.OfRoute(route.Path)
	p.Open = true // a route also counts a path with a final slash, or one below a script
	for _, i := range s.index.Candidates(p) {
		targets = append(targets, s.targets[i])
	}
	return targets
}
