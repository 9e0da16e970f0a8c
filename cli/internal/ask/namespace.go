package ask

import (
	"cmp"
	"fmt"

	"weir/httpfront/adminapi"
	"weir/internal/namespace"
)

// validateNamespace returns an error if the value of --namespace is malformed. It may be empty.
func validateNamespace(name string) error {
	if name == "" || namespace.IsName(name) {
		return nil
	}
	return fmt.Errorf("--namespace: %.40q is malformed; a namespace has %s", name, namespace.Rule)
}

// namespaces returns the names of the node's namespaces besides the default one.
func (p *AdminPort) namespaces() (names []string, _ error) {
	var found adminapi.Routes
	if _, err := p.ask("/v1/routes", nil, &found); err != nil {
		return nil, err
	}
	for _, ns := range found.Namespaces {
		names = append(names, printable(ns.Name))
	}
	return names, nil
}

// listNamespaces names the first few namespaces, and counts the others.
func listNamespaces(names []string) string {
	const most = 8
	if more := len(names) - most; more > 1 {
		names = append(names[:most:most], number(more)+" more")
	}
	return enumerate(names)
}

// routeIn returns a route as operators see it, such as "shop: GET /search". A request that names no route has a dash.
func routeIn(namespace, route string) string {
	route = cmp.Or(route, "-")
	if namespace == "" {
		return printable(route)
	}
	return printable(namespace + ": " + route)
}
