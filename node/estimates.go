package node

import (
	"fmt"
	"math"
)

func (n *Node) saveEstimates() error {
	return n.cluster.Disk().SaveEstimates(n.config.Snapshot, n.cluster.Room().Estimates())
}

// loadEstimates only logs a failure, because a fail-over loses as much.
func (n *Node) loadEstimates() {
	if err := n.cluster.Disk().LoadEstimates(n.config.Snapshot, n.cluster.Room().Estimates()); err != nil {
		n.log.Warn("cannot load the estimates, so keys that had no room get their limits once more",
			"file", n.config.Snapshot+".estimates", "error", err, "hint", "the next save replaces the file; if this recurs, check the disk")
	}
}

// describeEstimates returns the text of the fault that the node estimates, or "" if it does not.
func (n *Node) describeEstimates() string {
	percent := math.Round(100 * n.cluster.WrongShare())
	if n.cluster.Room().Estimates().Bytes() == 0 && percent == 0 {
		return ""
	}
	share := "under 1 %"
	if percent > 0 {
		share = fmt.Sprintf("about %.0f %%", percent)
	}
	return "estimates the counts of keys that had no room, and wrongly refuses " + share + " of new keys"
}
