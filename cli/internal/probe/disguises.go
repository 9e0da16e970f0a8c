package probe

import (
	"fmt"
	"net/http"
	"net/url"
	"path"
	"strings"

	"weir/policy"
)

// A disguise is a change to a request that should not free it from its limit.
type disguise struct {
	name  string
	apply func(serial int) request // apply returns the disguised request. Each serial gives another forged value.

	otherwise *disguise // otherwise is a variant to try if this disguise is refused, or nil.
}

// A family has disguises with a common remedy.
type family struct {
	disguises    []disguise
	remedy       string
	reroutes     bool // reroutes is true if a disguise may reach another handler, so that its status proves too little.
	isCredential bool // isCredential is true if a disguise may be rejected before the limit, or count by address.

	// control, if set, is a request that cannot reach the probed handler. If it is served anyway, a served disguise proves
	// nothing, and the report lists the text in unexamined.
	control    *request
	unexamined string
}

func familiesOf(r request) []family {
	agents := family{disguises: forge(r, forgedName, "User-Agent"), remedy: "Leave that header out of the key"}
	return []family{
		addresses(r), identities(r), agents, credentials(r), forwardedHosts(r), hosts(r),
		forwardedPaths(r), queries(r), spellings(r), head(r), overrides(r),
	}
}

func fixed(name string, r request) disguise {
	return disguise{name: name, apply: func(int) request { return r }}
}

// forge returns a disguise for each header.
func forge(r request, value func(serial int) string, headers ...string) (list []disguise) {
	for _, name := range headers {
		apply := func(serial int) request { return r.withHeader(name, value(serial)) }
		list = append(list, disguise{name: "a new " + name, apply: apply})
	}
	return list
}

func forgedName(serial int) string { return fmt.Sprint("weir-probe-", serial) }

func identities(r request) family {
	list := forge(r, forgedName, "X-Weir-Account", "X-Weir-Credential", "X-Weir-Application")
	list = append(list, fixed("X-Weir-Bot", r.withHeader("X-Weir-Bot", "true")))
	list = append(list, fixed("X-Weir-Flags", r.withHeader("X-Weir-Flags", "RATE_LIMIT_BYPASS")))
	return family{disguises: list, remedy: "Let your proxy set or remove that header on every request"}
}

func credentials(r request) family {
	bearer := func(serial int) string { return "Bearer " + forgedName(serial) }
	list := append(forge(r, bearer, "Authorization"), forge(r, forgedName, "X-API-Key")...)
	return family{disguises: list, remedy: "Count by a credential only after you have verified it, and otherwise by address", isCredential: true}
}

func forwardedPaths(r request) family {
	forgedPath := func(serial int) string { return "/" + forgedName(serial) }
	return family{
		disguises: forge(r, forgedPath, "X-Forwarded-Uri", "X-Original-URI", "X-Forwarded-Prefix"),
		remedy:    "Let your proxy set or remove that header on every request",
		reroutes:  true,
	}
}

func queries(r request) family {
	apply := func(serial int) request { return r.withQuery(forgedName(serial) + "=1") }
	list := []disguise{{name: "a new query", apply: apply}}
	return family{disguises: list, remedy: "Leave the query out when you choose the limit and its key"}
}

// spellings returns disguises that spell the path differently. They change the letters of the last segment only. The control
// shows whether that segment is a parameter, whose other values rightly have their own counts.
func spellings(r request) family {
	whole := r.url.EscapedPath()
	trimmed := strings.TrimSuffix(whole, "/")
	slash := whole[len(trimmed):]
	parent, last := path.Split(trimmed)
	f := family{
		remedy:     "Put the limiter before all routes, and count the route, not the path as it is spelt; or reject that spelling",
		reroutes:   true,
		control:    new(r.withPath(path.Join("/", parent, "weir-probe-no-such-page") + slash)),
		unexamined: "other spellings, because a path that cannot exist is served, too",
	}
	add := func(name, spelling string) {
		if spelling != whole {
			f.disguises = append(f.disguises, fixed(name, r.withPath(spelling)))
		}
	}
	add("a double slash at the start", "/"+whole)
	add("/. before the path", "/."+whole)
	add(";x after the path", whole+";x")
	if last == "" {
		return f
	}
	add("a slash at the end", trimmed+"/")
	add("no slash at the end", trimmed)
	if parent != "/" {
		add("a double slash inside the path", parent+"/"+last+slash)
		add("an escaped slash", strings.TrimSuffix(parent, "/")+"%2F"+last+slash)
	}
	add("another letter case", parent+otherCase(last)+slash)
	if last[0] != '%' {
		add("an escaped character", fmt.Sprintf("%s%%%02X%s%s", parent, last[0], last[1:], slash))
	}
	add("the suffix .json", trimmed+".json")
	if policy.IsScript(last) { // below any other path, the request could change another resource
		add("/x after the script", trimmed+"/x")
	}
	return f
}

func otherCase(text string) string {
	if upper := strings.ToUpper(text); upper != text {
		return upper
	}
	return strings.ToLower(text)
}

func head(r request) family {
	if r.method != http.MethodGet {
		return family{}
	}
	return family{disguises: []disguise{fixed("HEAD for GET", r.withMethod(http.MethodHead))}, remedy: "Count HEAD as GET", reroutes: true}
}

// overrides returns disguises that send another method, and name the request's own in an override. It never sends POST for a GET,
// because a server that ignores the override might change data.
func overrides(r request) family {
	if r.isSafe() {
		return family{}
	}
	carrier := r.withMethod(http.MethodPost)
	if r.method == http.MethodPost {
		carrier = r.withMethod(http.MethodGet)
	}
	list := []disguise{fixed(carrier.method+" with ?_method", carrier.withQuery("_method="+url.QueryEscape(r.method)))}
	for _, name := range []string{"X-HTTP-Method-Override", "X-HTTP-Method", "X-Method-Override"} {
		list = append(list, fixed(carrier.method+" with "+name, carrier.withHeader(name, r.method)))
	}
	return family{
		disguises:  list,
		remedy:     "Apply the override before the limiter, or limit every method of the path",
		reroutes:   true,
		control:    &carrier,
		unexamined: fmt.Sprintf("method overrides, because %s is served beyond the limit without one. If it reaches the same handler, limit every method of the path", carrier.method),
	}
}
