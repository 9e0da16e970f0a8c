package node

import (
	"net"
	"testing"
)

func TestNameForLoopbackStaysInTheAddressForCalls(t *testing.T) {
	t.Parallel()
	for advertise, named := range map[string]string{"localhost": "localhost", "127.0.0.1/32": "127.0.0.1"} {
		n, err := openAlone(t, Config{Advertise: advertise})
		if err != nil {
			t.Fatal(err)
		}
		self := n.Self()
		gossip, port, _ := net.SplitHostPort(self.Gossip)
		calls, _, _ := net.SplitHostPort(self.RPC)
		same(t, advertise+": gossip and calls", gossip+" "+calls, "127.0.0.1 "+named)
		same(t, advertise+": name", self.Name, named+":"+port)
	}
}
