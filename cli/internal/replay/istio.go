package replay

import (
	"strings"

	"weir/internal/clientip"
)

// istioFields are the names of the fields of an [istioCall] in Istio's JSON, in their order.
var istioFields = [...]string{"upstream_cluster", "upstream_local_address", "downstream_local_address", "downstream_remote_address"}

// istioCall has the fields of a line by which Istio shows the direction of a request.
type istioCall struct {
	cluster     string
	own         string // own is the address from which the proxy has passed the request on. It is missing if it has not connected.
	destination string // destination is the address to which the client has connected.
	peer        string
}

func (p *parser) istioCallInJSON() istioCall {
	value := func(i int) string { return p.json.named[istioFields[i]].value }
	return istioCall{value(0), value(1), value(2), value(3)}
}

// isOutgoing reports whether the application beside a sidecar has sent the request. The cluster alone does not show that, because
// a gateway sends its visitors to outbound clusters, too. If the addresses do not decide it either, the earlier lines of the log
// do.
func (p *parser) isOutgoing(c istioCall) bool {
	if strings.HasPrefix(c.cluster, "inbound|") {
		p.isSidecar = true
	}
	isOutbound := strings.HasPrefix(c.cluster, "outbound|") ||
		strings.HasPrefix(c.cluster, "PassthroughCluster") || strings.HasPrefix(c.cluster, "BlackHoleCluster")
	if !isOutbound {
		return false
	}
	switch clientip.Trim(present(c.own)) {
	case "":
	case clientip.Trim(c.destination): // the client has connected to the proxy itself, so that is a gateway
		return false
	case clientip.Trim(c.peer):
		p.isSidecar = true
	}
	return p.isSidecar
}
