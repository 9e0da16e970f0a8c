package proxy

import (
	"cmp"
	"errors"
	"fmt"
	"iter"
	"net/http"
	"slices"
	"strings"
	"unicode"

	"golang.org/x/net/http/httpguts"

	weir "weir/clients/go"
	"weir/internal/apikey"
	"weir/internal/clientip"
	"weir/internal/forwarded"
	"weir/policy/fastjson"
)

// These constants bound the bytes of two fields, and Limit bounds the others. A node hangs up on a very long call, which would
// look like an outage.
const (
	maxAddress = 100
	maxFlags   = 8 << 10 // a list of groups may be long
)

const maxLoggedName = 100

// Headers maps each field of a request to weir to the header that supplies it. The fields are ip, account, flags, scopes, key and
// params.NAME.
type Headers map[string]string

// ParseHeaders reads pairs such as key=Authorization.
func ParseHeaders(pairs []string, trustedHops int) (Headers, error) {
	h := make(Headers)
	for _, pair := range pairs {
		field, name, _ := strings.Cut(pair, "=")
		field = strings.TrimSpace(field)
		name = http.CanonicalHeaderKey(strings.TrimSpace(name))
		if err := validateField(field, trustedHops); err != nil {
			return nil, err
		}
		switch {
		case !httpguts.ValidHeaderFieldName(name):
			return nil, fmt.Errorf("%q names no header; write FIELD=HEADER, such as key=Authorization", pair)
		case name == "Host" && !strings.HasPrefix(field, "params."):
			return nil, fmt.Errorf("%s: only a param can come from Host; write params.NAME=Host", field)
		case h[field] != "":
			return nil, fmt.Errorf("%s has two headers; give one", field)
		}
		h[field] = name
	}
	if h["key"] != "" && h["params.key"] != "" {
		return nil, errors.New("key is sent as params.key; give one of them")
	}
	return h, nil
}

func validateField(field string, trustedHops int) error {
	param, isParam := strings.CutPrefix(field, "params.")
	switch {
	case field == "key", isParam && param != "":
		return nil
	case !slices.Contains([]string{"ip", "account", "flags", "scopes"}, field):
		return fmt.Errorf("unknown field %q; use ip, account, flags, scopes, key or params.NAME", field)
	case trustedHops == 0:
		return fmt.Errorf("%s: with --trusted-hops 0, visitors could write anything there; for an API key, use --header key=NAME", field)
	}
	return nil
}

// areAmbiguousIn reports whether the application could read another value than weir, and so serve a caller whom weir
// has not counted.
func (h Headers) areAmbiguousIn(sent http.Header) bool {
	for field, name := range h {
		if field == "ip" { // This header is a list, whose end the trusted proxies write.
			continue
		}
		if len(sent[name]) > 1 {
			return true
		}
		for other := range sent {
			if other != name && isSameVariable(other, name) {
				return true
			}
		}
	}
	return false
}

// isSameVariable reports whether CGI, PHP and WSGI take two headers for one, as they do X-Key and X_Key.
func isSameVariable(a, b string) bool {
	return len(a) == len(b) && variableOf(a) == variableOf(b)
}

func variableOf(header string) string {
	return strings.Map(func(r rune) rune {
		if unicode.IsLetter(r) || unicode.IsDigit(r) {
			return unicode.ToUpper(r)
		}
		return '_'
	}, header)
}

// describe completes the request to weir. It is Limit's option Prepare.
func (p *Proxy) describe(r *http.Request, to *weir.Request) (limited bool) {
	v := visitOf(r)
	to.Method = v.request.Method
	to.Path = v.path // Limit would escape the path again.
	to.FailsClosed = p.config.Closed != nil && p.config.Closed.MayMatch(to.Method, to.Path)
	to.Preflight = v.isPreflight
	if p.config.TrustedHops > 0 {
		to.Caller.IP = cmp.Or(p.forwardedAddress(r), to.Caller.IP, "127.0.0.1") // the peer of a Unix socket has no address
	} else if r.Header["X-Forwarded-For"] != nil && isNearby(to.Caller.IP) {
		p.warnings.log("a proxy seems to be in front, so all its visitors share one count; give --trusted-hops 1", "peer", r.RemoteAddr)
	}
	to.Caller.Flags = p.plansOf(r.Header)
	for field, name := range p.config.Headers {
		value := r.Header.Get(name)
		switch field {
		case "ip", "flags", "scopes":
		case "account":
			to.Caller.Account = value
		case "key": // The key is not verified, so it cannot be the account: each invented key would get a fresh limit.
			to.Params[apikey.Param] = v.keyParam(to.Caller.IP)
		default:
			if forwarded.IsHostHeader(name) {
				value, _ = p.hostIn(r, name)
			}
			to.Params[strings.TrimPrefix(field, "params.")] = value
		}
	}
	return true
}

// looksLikePreflight reports whether a browser could have sent the request as a CORS preflight. It sends no body, key or
// credentials, with which a handler that ignores the method would do its work.
func (v *visit) looksLikePreflight() bool {
	r := v.request
	asksForAccess := r.Header.Get("Origin") != "" && r.Header.Get("Access-Control-Request-Method") != ""
	hasCredentials := v.keyHash != "" || r.Header["Authorization"] != nil || r.Header["Cookie"] != nil
	return r.Method == http.MethodOptions && asksForAccess && r.ContentLength == 0 && !hasCredentials
}

// plansOf returns the plans in the headers of flags and scopes.
func (p *Proxy) plansOf(sent http.Header) []string {
	var plans []string
	for _, name := range p.firstNames(forwarded.Flags(sent.Get(p.config.Headers["flags"]))) {
		if strings.ContainsFunc(name, unicode.IsSpace) {
			p.warnings.log("the header of --header flags has a name with a space, which is no plan and is ignored; "+
				"let your proxy send only plans, or for OAuth use --header scopes", "name", name[:min(len(name), maxLoggedName)])
			continue
		}
		plans = append(plans, name)
	}
	plans = append(plans, p.firstNames(forwarded.Scopes(sent.Get(p.config.Headers["scopes"])))...)
	if len(plans) > fastjson.MaxStrings {
		p.warnings.log(tooManyPlans, "names", len(plans))
	}
	return plans[:min(len(plans), fastjson.MaxStrings)]
}

const tooManyPlans = "the header of --header flags or scopes has more than 8 KB or 1,024 names, so its last ones are ignored; " +
	"let your proxy send only plans"

// firstNames returns the names that fit into a list of maxFlags bytes. A long list loses whole names, because the start of
// one may name another plan.
func (p *Proxy) firstNames(all iter.Seq[string]) (names []string) {
	size := 0
	for name := range all {
		size += len(name)
		if size > maxFlags {
			p.warnings.log(tooManyPlans, "kept", len(names))
			break
		}
		names = append(names, name)
		size += len(",")
	}
	return names
}

// WarnsOfProxies turns off Limit's warning about a proxy in front, whose remedy names Go options. describe logs a warning that
// names the flag instead.
func (*visit) WarnsOfProxies() {}

// isNearby reports whether an address is on this machine or in a private network, as that of a site's own proxy is.
func isNearby(address string) bool {
	ip, _ := clientip.Parse(address)
	return ip.IsLoopback() || ip.IsPrivate()
}

// forwardedAddress returns the visitor's address according to the trusted proxies, or "".
func (p *Proxy) forwardedAddress(r *http.Request) string {
	name := cmp.Or(p.config.Headers["ip"], "X-Forwarded-For")
	list := strings.Join(r.Header[name], ",")
	address := clientip.FromList(list, p.config.TrustedHops)
	switch {
	case address != "":
	case name != "X-Forwarded-For" && clientip.FromList(list, 1) != "":
		p.warnings.log("the header of --header ip has fewer addresses than --trusted-hops, so a request counts for its connection; "+
			"give --trusted-hops 1 for a header with one address", "header", name, "peer", r.RemoteAddr)
	default:
		p.warnings.log("a request has fewer addresses than --trusted-hops, so it counts for its connection; let your proxy send the header",
			"header", name, "peer", r.RemoteAddr)
	}
	return address[:min(len(address), maxAddress)]
}

func splitList(text string) []string { return strings.Fields(strings.ReplaceAll(text, ",", " ")) }
