package replay

import (
	"errors"
	"fmt"
	"regexp"
	"strings"
)

// Filter chooses requests. In its patterns, * stands for any text, and letter case does not matter.
// A path also matches the paths below it. An empty list of Paths or Hosts matches all.
type Filter struct {
	Paths, ExcludePaths []string
	Hosts, ExcludeHosts []string
}

var errNoHost = errors.New("no host, which --host needs; log it, or name its field with --host-field")

// filter is a compiled [Filter]. An expression is nil if it has no patterns.
type filter struct {
	paths, excludePaths, hosts, excludeHosts *regexp.Regexp

	sawHost bool // sawHost is true once a line has had a host.
}

// compile returns the compiled filter, or nil if it has no patterns.
func (f *Filter) compile() (*filter, error) {
	var errs []error
	compile := func(flag string, patterns []string, translate func(string) (string, error)) *regexp.Regexp {
		if len(patterns) == 0 {
			return nil
		}
		var choices []string
		for _, pattern := range patterns {
			choice, err := translate(strings.TrimSpace(pattern))
			if err != nil {
				errs = append(errs, fmt.Errorf("%s %q: %w", flag, pattern, err))
			}
			choices = append(choices, choice)
		}
		all, err := regexp.Compile(`(?is)^(?:` + strings.Join(choices, "|") + `)$`)
		if err != nil {
			errs = append(errs, fmt.Errorf("%s: the patterns are too long, or not UTF-8", flag))
		}
		return all
	}
	c := filter{
		paths: compile("--path", f.Paths, pathPattern), excludePaths: compile("--exclude-path", f.ExcludePaths, pathPattern),
		hosts: compile("--host", f.Hosts, hostPattern), excludeHosts: compile("--exclude-host", f.ExcludeHosts, hostPattern),
	}
	if c == (filter{}) {
		return nil, errors.Join(errs...)
	}
	return &c, errors.Join(errs...)
}

func wildcards(pattern string) string {
	return strings.ReplaceAll(regexp.QuoteMeta(pattern), `\*`, ".*")
}

func pathPattern(pattern string) (string, error) {
	if !strings.HasPrefix(pattern, "/") && !strings.HasPrefix(pattern, "*") || strings.ContainsAny(pattern, "?{") {
		return "", errors.New("write a path without a query, such as /api or '*.css'")
	}
	return wildcards(strings.TrimSuffix(pattern, "/")) + "(?:/.*)?", nil
}

func hostPattern(pattern string) (string, error) {
	if pattern == "" || strings.Contains(pattern, "/") {
		return "", errors.New("write a host, such as api.example.org or '*.example.org'")
	}
	return wildcards(hostName(pattern)), nil
}

// hostName removes the port and a final dot.
func hostName(host string) string {
	if strings.LastIndexByte(host, ':') > strings.LastIndexByte(host, ']') {
		host = withoutPort(host)
	}
	return strings.TrimSuffix(host, ".")
}

// apply returns nil if the filter keeps the request, and otherwise errFiltered or errNoHost.
func (f *filter) apply(r *rawEntry) error {
	path, _, _ := strings.Cut(r.target, "?")
	f.sawHost = f.sawHost || r.host != ""
	switch {
	case !passes(path, f.paths, f.excludePaths):
		return errFiltered
	case r.host == "" && f.hosts != nil:
		return errNoHost
	case !passes(hostName(r.host), f.hosts, f.excludeHosts):
		return errFiltered
	}
	return nil
}

func passes(text string, include, exclude *regexp.Regexp) bool {
	return (include == nil || include.MatchString(text)) && (exclude == nil || !exclude.MatchString(text))
}
