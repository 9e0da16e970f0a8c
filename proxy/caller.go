package proxy

import (
	"cmp"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"unicode"

	"golang.org/x/net/http/httpguts"

	weir "weir/clients/go"
	"weir/internal/apikey"
	"weir/internal/clientip"
	"weir/policy/fastjson"
)

// A node hangs up on a very long call, which would look like an outage. Limit bounds the other fields.
const (
	maxAddress = 100
	maxFlags   = 8 << 10 // a list of groups may be long
)

const maxLoggedName = 100

// Headers has the header of each field of a request to weir: ip, account, flags, scopes, key or params.NAME.
type Headers map[string]string

// ParseHeaders reads pairs such as key=Authorization.
func ParseHeaders(pairs []string, trustedHops int) (Headers, error) {
	h := make(Headers)
	for _, pair := range pairs {
		field, name, _ := strings.Cut(pair, "=")
		field = strings.TrimSpace(field)
		name = http.CanonicalHeaderKey(strings.TrimSpace(name))
		if err := checkField(field, trustedHops); err != nil {
			return nil, err
		}
		switch {
		case !httpguts.ValidHeaderFieldName(name):
			return nil, fmt.Errorf("%q names no header; write FIELD=HEADER, such as key=Authorization", pair)
		case name == "Host":
			return nil, fmt.Errorf("%s: a host has many spellings, each with a limit of its own; let your proxy set another header", field)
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

func checkField(field string, trustedHops int) error {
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
		if field == "ip" { // a list, whose end the trusted proxies write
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

// describe completes the request to weir.
func (p *Proxy) describe(r *http.Request, to *weir.Request) (limited bool) {
	v := visitOf(r)
	to.Method = v.request.Method
	to.Path = v.path // Limit would escape it anew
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
		case "key": // nobody has verified it, so it is no account: each invented one would get a fresh limit
			to.Params[apikey.Param] = v.keyParam(to.Caller.IP)
		default:
			to.Params[strings.TrimPrefix(field, "params.")] = value
		}
	}
	return true
}

// plansOf returns the plans in the headers of flags and scopes. Only commas separate flags: a visitor may be in a group such as
// "Printer Admins", which is not the plan Admins.
func (p *Proxy) plansOf(sent http.Header) []string {
	var plans []string
	for name := range strings.SplitSeq(p.listIn(sent, "flags", ","), ",") {
		switch name = strings.Trim(name, " \t"); {
		case strings.ContainsFunc(name, unicode.IsSpace):
			p.warnings.log("the header of --header flags has a name with a space, which is no plan and is ignored; "+
				"let your proxy send only plans, or for OAuth use --header scopes", "name", name[:min(len(name), maxLoggedName)])
		case name != "":
			plans = append(plans, name)
		}
	}
	plans = append(plans, splitList(p.listIn(sent, "scopes", ", \t"))...)
	if len(plans) > fastjson.MaxStrings {
		p.warnings.log(tooManyPlans, "names", len(plans))
	}
	return plans[:min(len(plans), fastjson.MaxStrings)]
}

const tooManyPlans = "the header of --header flags or scopes has more than 8 KB or 1,024 names, so its last ones are ignored; " +
	"let your proxy send only plans"

// listIn returns the header of a field. A long list loses whole names, because the start of one may name another plan.
func (p *Proxy) listIn(sent http.Header, field, separators string) string {
	list := sent.Get(p.config.Headers[field])
	if len(list) <= maxFlags {
		return list
	}
	p.warnings.log(tooManyPlans, "bytes", len(list))
	return list[:strings.LastIndexAny(list[:maxFlags+1], separators)+1]
}

// WarnsOfProxies turns off the warning of Limit about a proxy in front, whose remedy is for programs. describe has its own.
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
