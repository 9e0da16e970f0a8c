package weir

import (
	"fmt"
	"regexp"
)

// An address that ends in /ns/NAME chooses a namespace, which is one of the cluster's policy files. The client appends its paths
// to the address, so only its validation and its messages need to know of namespaces.

// namespaceField is the Field of a Problem that concerns the namespace of a whole call. With the status 400, the namespace
// is missing, unknown, or not the token's. With 503, this node cannot serve it, and has not processed the call.
const namespaceField = "namespace"

var namespaceSuffix = regexp.MustCompile(`/ns/[^/]+$`)

// validateNamespaces refuses addresses of different namespaces, because the count of a request would depend on its node.
func validateNamespaces(nodes []*node) error {
	first := nodes[0]
	for _, n := range nodes[1:] {
		if namespaceSuffix.FindString(n.url) != namespaceSuffix.FindString(first.url) {
			return fmt.Errorf("weir: Config.Nodes: %s and %s are in different namespaces; end all with the same /ns/NAME", first.url, n.url)
		}
	}
	return nil
}
