package probe

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"strings"

	"golang.org/x/net/http/httpguts"
)

// A request is a value: its methods return changed copies. Path, query, headers and body may hold credentials, so no
// error or finding repeats them.
type request struct {
	method string
	url    url.URL
	header http.Header
	body   string
}

// unescapeGlobs removes the backslashes by which a browser keeps curl from expanding a URL.
var unescapeGlobs = strings.NewReplacer(`\[`, "[", `\]`, "]", `\{`, "{", `\}`, "}").Replace

func newRequest(o Options) (request, error) {
	u, err := url.Parse(unescapeGlobs(o.URL))
	if err != nil || u.Hostname() == "" || !slices.Contains([]string{"http", "https"}, u.Scheme) {
		return request{}, errors.New("the URL is invalid; write for example http://127.0.0.1:3000/login")
	}
	u.Path = cmp.Or(u.Path, "/")
	u.RawQuery = strings.ReplaceAll(u.RawQuery, " ", "%20")
	r := request{method: http.MethodGet, url: *u, header: http.Header{"User-Agent": {"weir-probe"}, "Accept": {"*/*"}}}
	if len(o.Data) > 0 {
		r.method = http.MethodPost
		r.body = strings.Join(o.Data, "&")
		r.header.Set("Content-Type", "application/x-www-form-urlencoded")
	}
	r.method = cmp.Or(strings.ToUpper(o.Method), r.method)
	if !httpguts.ValidHeaderFieldName(r.method) { // A method and a header's name have the same syntax.
		return request{}, errors.New("-X needs a method, such as POST")
	}
	header, err := parseHeaders("-H", o.Headers)
	return r.withHeaders(header), err
}

func parseHeaders(flag string, lines []string) (http.Header, error) {
	header := http.Header{}
	for _, line := range lines {
		name, value, found := strings.Cut(line, ":")
		if !found {
			name, found = strings.CutSuffix(line, ";") // curl's empty header
		}
		value = strings.TrimSpace(value)
		if !found || !httpguts.ValidHeaderFieldName(name) || !httpguts.ValidHeaderFieldValue(value) {
			return nil, fmt.Errorf("%s needs a header in one line, such as 'Authorization: Bearer TOKEN'", flag)
		}
		header.Add(name, value)
	}
	return header, nil
}

func isLoopback(host string) bool {
	address, err := netip.ParseAddr(host)
	if err != nil {
		return strings.EqualFold(host, "localhost")
	}
	return address.IsLoopback()
}

func (r request) isSafe() bool { return r.method == http.MethodGet || r.method == http.MethodHead }

func (r request) withMethod(method string) request {
	r.method = method
	return r
}

func (r request) withHeaders(header http.Header) request {
	r.header = r.header.Clone()
	maps.Copy(r.header, header)
	return r
}

func (r request) withHeader(name, value string) request {
	return r.withHeaders(http.Header{http.CanonicalHeaderKey(name): {value}})
}

// withPath returns the request with another path. The path must have valid escapes, and is sent unchanged.
func (r request) withPath(escaped string) request {
	r.url.Path, _ = url.PathUnescape(escaped)
	r.url.RawPath = escaped
	return r
}

func (r request) withQuery(parameter string) request {
	if r.url.RawQuery != "" {
		r.url.RawQuery += "&"
	}
	r.url.RawQuery += parameter
	return r
}

func (r request) toHTTP(ctx context.Context) (*http.Request, error) {
	out, err := http.NewRequestWithContext(ctx, r.method, r.url.String(), strings.NewReader(r.body))
	if err != nil {
		return nil, err
	}
	if user := r.url.User; user != nil {
		password, _ := user.Password()
		out.SetBasicAuth(user.Username(), password)
	}
	maps.Copy(out.Header, r.header)
	out.Host = cmp.Or(r.header.Get("Host"), out.Host)
	return out, nil
}
