package weir

import (
	"cmp"
	"net/http"
	"strings"
)

// followPrepare adapts the target to the Route, Buckets, Path and Method that [Options.Prepare] has set in the request, and
// reports whether it has set any. method is the visitor's.
func (t *target) followPrepare(request *Request, method string) (hasChosen bool, err error) {
	hasOwnRoute := request.Route != t.route
	switch {
	case request.Path != "":
		request.Method = cmp.Or(request.Method, method)
	case hasOwnRoute || request.Buckets != nil:
		if request.Method != "" { // weir would blame the path, and so the visitor.
			return true, &Problem{Status: http.StatusBadRequest, Title: "Bad Request", Field: "method", Detail: methodWithoutEffect}
		}
	case request.Method != "":
		t.replaceMethod(request)
		return true, nil
	default:
		return false, nil
	}
	if !hasOwnRoute {
		request.Route = "" // The route comes from the pattern, and Prepare has chosen another target.
	}
	*t = target{}
	return true, nil
}

const methodWithoutEffect = "Prepare has set it beside Route or Buckets, where it has no effect; leave it empty"

// replaceMethod makes a request count as if the visitor had sent the request's Method.
func (t *target) replaceMethod(request *Request) {
	if t.path != "" {
		return // decideTarget sends the method with the path.
	}
	request.Route = withMethod(t.route, request.Method)
	for i, mount := range t.mounts {
		t.mounts[i] = withMethod(mount, request.Method)
	}
	request.Method = ""
}

// withMethod returns a route with another method.
func withMethod(route, method string) string {
	_, path, _ := strings.Cut(route, " ")
	return method + " " + path
}
