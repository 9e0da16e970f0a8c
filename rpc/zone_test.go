package rpc_test

import (
	"testing"
	"testing/synctest"
	"time"

	"weir/rpc"
	"weir/tests/kit/fabric"
)

func TestServerStatesItsZone(t *testing.T) {
	for _, want := range []string{"", "eu-west-1a"} {
		synctest.Test(t, func(t *testing.T) {
			n := fabric.New()
			MustServe(t, n.Listen("b"), rpc.Config{Zone: want}, echo)
			client := rpc.NewClient(rpc.Config{Self: nodeA, Zone: "other", Dial: n.Dialer("a")}, nodeB, "b")
			defer client.Close()
			if zone, known := client.Zone(); known {
				t.Errorf("the zone is %q before the handshake", zone)
			}
			if _, err := client.Decide(after(t, time.Second), request(t, 1)); err != nil {
				t.Fatal(err)
			}
			if zone, known := client.Zone(); zone != want || !known {
				t.Errorf("the zone is %q, known: %t; want %q", zone, known, want)
			}
		})
	}
}
