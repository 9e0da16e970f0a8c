package policy

import (
	"slices"
	"testing"
)

func TestRouteSetMatchesEveryPathThatThePolicyCountsForItsRoute(t *testing.T) {
	p := routed("POST /login", "POST /login.php", "POST /:shop/pay.cgi", "ANY /:shop/login", "POST /login/*")
	parts := []string{"/login", "/login.php", "/pay.cgi", "/api", "/index.php", "/x", "/", "/..", "%2Fx", ";x", ".json"}
	var paths []string
	for _, first := range parts[:8] {
		paths = append(paths, first)
		for _, second := range parts {
			paths = append(paths, first+second)
			for _, third := range parts {
				paths = append(paths, first+second+third)
			}
		}
	}
	for _, route := range p.Routes {
		set := NewRouteSet([]*Route{route})
		missed := slices.DeleteFunc(slices.Clone(paths), func(path string) bool {
			return set.MayMatch("POST", path) || !slices.Contains(p.RoutesFor("POST", path), route)
		})
		if len(missed) > 0 {
			t.Errorf("the set of %s misses %d paths, such as %s", route.Name, len(missed), missed[0])
		}
		if set.MayMatch("POST", "/other.php/x") {
			t.Errorf("the set of %s matches another script", route.Name)
		}
	}
}
