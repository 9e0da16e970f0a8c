package cli

import (
	"fmt"
	"strings"
	"testing"
)

func TestReplayLeavesOutTheOutgoingCallsOfASidecar(t *testing.T) {
	// Each has the cluster, the proxy's own address, the destination and the peer.
	const (
		visit      = "inbound|80|| 127.0.0.6:1 10.0.0.5:80 192.0.2.NUM:4711"
		outgoing   = "outbound|80||auth 10.0.0.5:2 10.96.0.7:80 10.0.0.5:3"
		external   = "PassthroughCluster 10.0.0.5:2 203.0.113.1:80 10.0.0.5:3"
		failed     = "outbound|80||auth - 10.96.0.7:80 10.0.0.5:3"
		gateway    = "outbound|80||shop 10.0.0.8:2 10.0.0.8:8080 192.0.2.1:4711"
		noUpstream = "outbound|80||shop - 10.0.0.8:8080 192.0.2.1:4711"
	)
	formats := map[string]string{
		"text": `[ISO] "POST /login HTTP/1.1" 200 - via_upstream - "-" 0 5 9 8 "-" "curl/8" "id" "shop" "10.0.0.6:80" %s %s %s %s - default`,
		"JSON": `{"start_time":"ISO","method":"POST","path":"/login","upstream_cluster":%q,"upstream_local_address":%q,` +
			`"downstream_local_address":%q,"downstream_remote_address":%q}`,
	}
	var cases []replayCase
	for name, format := range formats {
		log := func(calls ...string) string {
			var lines []string
			for _, call := range calls {
				f := strings.Fields(call)
				lines = append(lines, fmt.Sprintf(format, f[0], f[1], f[2], f[3]))
			}
			return strings.Join(lines, "\n")
		}
		cases = append(cases, []replayCase{
			{name: name + " of a sidecar", line: log(outgoing, external, failed, visit), want: manyVisitors, says: `"outgoing":90`},
			{name: name + " without visits", line: log(outgoing), want: "2:", says: "only outgoing calls"},
			{name: name + " of a gateway", line: log(noUpstream, gateway), want: "1: 60 requests, 50 refused", says: `"outgoing":0`},
			{name: name + " of both", line: log(outgoing, gateway), want: oneVisitor, says: `"outgoing":30`},
		}...)
	}
	checkReplays(t, cases)
}
