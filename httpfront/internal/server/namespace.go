package server

// An application chooses its namespace by the prefix /ns/NAME in the node's address. Proxies append a visitor's path to that
// address, so the prefix counts only at the very beginning of the target as it was sent, and nothing after it is decoded or
// resolved.
//
// Every mistake in a prefix gets 400. Clients and proxies take 403 and 404 for an outage, and may then fail open.

import (
	"bytes"
	"fmt"
	"net/http"

	"weir/internal/namespace"
)

const namespacePrefix = "/ns/"

// target is the target of a request as it was sent, split at the end of its namespace prefix.
type target struct {
	hasPrefix bool   // hasPrefix says that the target begins with /ns/.
	name      []byte // name is the name in the prefix, which may be malformed.
	rest      []byte // rest is what follows the prefix, with the query. Without a prefix it is the whole target.
}

func splitTarget(sent []byte) target {
	after, hasPrefix := bytes.CutPrefix(sent, []byte(namespacePrefix))
	if !hasPrefix {
		return target{rest: sent}
	}
	end := bytes.IndexAny(after, "/?")
	if end < 0 {
		end = len(after)
	}
	return target{hasPrefix: true, name: after[:end], rest: after[end:]}
}

// findUnderPrefix is [router.find] for a target that has a prefix.
func (r router) findUnderPrefix(method string, t *target, other router) (e *Endpoint, param string, p *Problem) {
	path, _, _ := bytes.Cut(t.rest, []byte("?"))
	e, param, p = r.find(method, path, other)
	switch {
	case p == nil && e.Listener&OnAPI == 0 && !e.Namespaced:
		return nil, "", namespaceProblem("this path is about the whole cluster; leave out /ns/NAME")
	case p != nil && p.Status == http.StatusNotFound:
		return nil, "", namespaceProblem("after /ns/NAME, " + p.Detail)
	}
	return e, param, p
}

// explainLookalike replaces the 404 of an unknown path with a 400, if the path has a namespace prefix only after it was decoded
// or resolved. It returns any other problem unchanged.
func explainLookalike(p *Problem, resolved []byte) *Problem {
	if p == nil || p.Status != http.StatusNotFound || !bytes.HasPrefix(resolved, []byte(namespacePrefix)) {
		return p
	}
	return namespaceProblem("the target must begin with exactly /ns/NAME, without a host, dots, doubled slashes or percent-encoding")
}

// chooseNamespace sets r.Namespace to the namespace in the prefix, or without a prefix to that of the token. If the prefix is
// invalid, r.Namespace is that of the token, and ValidateNamespace returns the problem.
func (r *Request) chooseNamespace(t *target) {
	confinedTo := r.holder.Namespace
	r.Namespace = confinedTo
	if !t.hasPrefix {
		return
	}
	name := intern(t.name, confinedTo)
	switch {
	case !namespace.IsName(name):
		r.refuseNamespace(name, fmt.Sprintf("%.40q is malformed; a namespace has %s", name, namespace.Rule))
	case confinedTo != "" && name != confinedTo:
		r.refuseNamespace(name, "this token is only for the namespace "+confinedTo+", not for "+name)
	case name != namespace.Default:
		r.Namespace = name
	}
}

func (r *Request) refuseNamespace(name, detail string) {
	r.RefusedNamespace = name
	r.namespaceProblem = namespaceProblem(detail)
}

// ValidateNamespace returns a problem if the prefix is malformed, or contradicts the token. Handlers call it themselves, because
// forward auth must adapt the answer to its proxy.
func (r *Request) ValidateNamespace() *Problem { return r.namespaceProblem }

func namespaceProblem(detail string) *Problem {
	return &Problem{Status: http.StatusBadRequest, Field: "namespace", Detail: detail}
}
