package cli

import (
	"strings"
	"testing"

	"weir/node/daemon"
	"weir/tests/kit/effort"
	"weir/tests/kit/nodetest"
)

func TestZoneComesFromTheEnvironment(t *testing.T) {
	for zone, want := range map[string]string{
		"":  "No faults\n",
		"a": "No faults\nNote: The loss of zone a would stop the cluster, because all active members are there. Start nodes in another zone\n",
	} {
		t.Setenv("WEIR_AVAILABILITY_ZONE", zone)
		n, _ := open(t, func(c *daemon.Config) { c.HTTP, c.Admin, c.Gossip, c.RPC = "", "", "", "" })
		same(t, "zone", n.Self().Zone, zone)
		status, stdout, _ := command("status", "--admin", n.Self().Admin)
		if status != exitOK || !strings.HasSuffix(stdout, "\n\n"+want) || strings.Contains(stdout, "ZONE") != (zone != "") {
			t.Errorf("in zone %q, weir status exits with %d and prints\n%s", zone, status, stdout)
		}
	}
}

func TestNodesLearnEachOthersZones(t *testing.T) {
	effort.Long(t)
	t.Parallel()
	c := nodetest.Start(t, 0, nodetest.ParsePolicy(t, "version: 1\n"), nil)
	for _, zone := range []string{"a", "b"} {
		c.Add(func(config *daemon.Config) { config.Name, config.AvailabilityZone = "in-"+zone, zone })
	}
	_, stdout, _ := command("status", "--json", "--admin", c.Nodes[0].Self().Admin)
	if !strings.Contains(stdout, `{"name":"in-b","state":"active","availability_zone":"b",`) || strings.Contains(stdout, `"notes"`) {
		t.Errorf("weir status prints %s", stdout)
	}
}
