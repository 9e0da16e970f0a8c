package openapi

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"weir/policy"
	"weir/policy/file"
)

// Flags are the flags of weir policy check that compare the policy with an API.
type Flags struct {
	OpenAPI string `name:"openapi" help:"Also list the routes that match no operation of this API, or do so only on some of its servers, and exit with 1 if there are any. OpenAPI 3 or Swagger 2, in JSON or YAML, up to 32 MiB and about 2 million values." placeholder:"FILE"`

	BasePath []string `help:"With --openapi: the prefix of the operations' paths in the requests that nodes see, or / for none. It replaces those of the document's servers. Repeatable." placeholder:"PATH" sep:"none"`
	Ignore   []string `help:"With --openapi: a route that needs no operation, such as 'OPTIONS /*' or a WebSocket's. Repeatable." placeholder:"ROUTE" sep:"none"`
}

// Check prints how the policy fits the OpenAPI document in a file, and returns [Report.Fits]. p is nil for a configuration for
// Envoy, which is an error.
func (f *Flags) Check(stdout io.Writer, p *policy.Policy) (fits bool, err error) {
	if p == nil {
		return false, errors.New("--openapi: files for Envoy have no routes; name a policy file")
	}
	if strings.Contains(f.OpenAPI, "://") {
		return false, errors.New("--openapi: weir fetches no URL; save the document to a file")
	}
	options, err := f.options(p)
	if err != nil {
		return false, err
	}
	document, err := Read(f.OpenAPI)
	if err != nil {
		return false, fmt.Errorf("--openapi: %w", err)
	}
	report := document.Compare(p, options)
	_, err = fmt.Fprint(stdout, report)
	return report.Fits(), err
}

// options validates --base-path and --ignore, and returns them as Options.
func (f *Flags) options(p *policy.Policy) (Options, error) {
	options := Options{BasePaths: f.BasePath}
	for _, path := range f.BasePath {
		if !strings.HasPrefix(path, "/") || strings.ContainsAny(path, "?#") {
			return options, fmt.Errorf("--base-path: %q is no path; write one such as /shop, or / for none", path)
		}
	}
	for _, written := range f.Ignore {
		name := routeName(written)
		if !slices.ContainsFunc(p.Routes, func(r *policy.Route) bool { return r.Name == name }) {
			return options, fmt.Errorf("--ignore: the policy has no route %q; write its method and path, as in 'OPTIONS /*'", written)
		}
		options.Ignored = append(options.Ignored, name)
	}
	return options, nil
}

// routeName returns the name of a route in any spelling that a policy accepts, or "".
func routeName(written string) string {
	p, _, err := file.Parse("", fmt.Appendf(nil, "version: 1\nroutes: {%q: []}", written))
	if err != nil || len(p.Routes) != 1 {
		return ""
	}
	return p.Routes[0].Name
}
