package node

import (
	"fmt"
	"maps"
	"net"
	"slices"
	"strings"
	"time"

	"weir/internal/faults"
	"weir/ring"
)

// checkMembers reports a fault while this node sees no other member, sees fewer than it expects for its start, or can call none
// of them. It also reports one while no member can call this node.
func (n *Node) checkMembers() {
	if n.cluster.Alone() && slices.Contains(n.cluster.Status().OneWay, n.self.Name) {
		n.setFault(faults.Alone, describeUnreached(n.self))
		return
	}
	n.setVaryingFault(faults.Alone, n.describeMembers())
}

// checkPrimary warns once if this node has not seen its primary in time, because the name is then probably wrong.
func (n *Node) checkPrimary() {
	if _, seen := n.ring.View().Member(n.config.Primary); seen {
		n.primaryDue = time.Time{}
	}
	if n.primaryDue.IsZero() || n.config.Now().Before(n.primaryDue) {
		return
	}
	n.primaryDue = time.Time{}
	n.config.Log.Warn("no member has the name in --primary; start that node, or use a name from weir status", "primary", n.config.Primary)
}

func describeUnreached(self ring.Member) string {
	return "calls out, but no other node can reach it, so limits may be too high. Open " + self.Gossip + " and " + self.RPC +
		" to all nodes. If its address has changed, restart it with the right --advertise"
}

func (n *Node) describeMembers() string {
	const alone = "sees no other member and counts alone, so limits may be too high"
	self, errs := n.ring.Self(), n.ring.JoinErrors()
	seen, expected := n.cluster.Expected()
	switch {
	case self.State == ring.Joining && seen < expected:
		fault := fmt.Sprintf("sees %d of %d expected members, so it does not decide yet. Start the others, or lower --expect", seen, expected)
		return describeSearch(fault, self.Gossip, errs)
	case self.State == ring.Joining && seen > 1:
		return describeUnreachable(n.cluster.Status().Unreachable, seen-1)
	case n.ring.Alone():
		return describeSearch(alone, self.Gossip, errs)
	case n.cluster.Alone() && seen == 1:
		return alone + ". Its snapshot names other members, but --join leads to none. Check --join and its DNS names. " +
			"If the others are gone for good, run weir dismiss"
	case n.cluster.Alone():
		return describeCutOff(self, n.cluster.View().Members())
	}
	return ""
}

// describeCutOff returns the fault of a running node that can call none of the other members. The text names one member as an
// example.
func describeCutOff(self ring.Member, members []ring.Member) string {
	text := "finds other members but can call none, so limits may be too high. A firewall probably blocks the --rpc port. " +
		"Open " + self.RPC + " to all nodes"
	for _, m := range members {
		if m.State == ring.Active && m.Name != self.Name {
			return text + ", and let it reach " + m.Name + " at " + m.RPC
		}
	}
	return text
}

// describeUnreachable returns the fault of a starting node that can call none of the other members, or else "".
func describeUnreachable(errs map[string]string, others int) string {
	if len(errs) < others {
		return ""
	}
	first := slices.Min(slices.Collect(maps.Keys(errs)))
	return fmt.Sprintf("finds other members but can call none, so it does not decide yet: %s. "+
		"Open the --rpc port of all nodes, and use TLS on all of them or on none", errs[first])
}

// maxJoinErrors is the most errors of seeds that the text of a fault lists.
const maxJoinErrors = 3

// describeSearch appends to the text of a fault why the node finds no other members, and what the operator should check.
func describeSearch(fault, gossip string, errs []*ring.JoinError) string {
	var reasons []string
	for _, err := range errs[:min(len(errs), maxJoinErrors)] {
		reasons = append(reasons, err.Error())
	}
	if more := len(errs) - maxJoinErrors; more > 0 {
		reasons = append(reasons, fmt.Sprintf("and %d more", more))
	}
	if len(reasons) > 0 {
		fault += ". " + strings.Join(reasons, ", ")
	}
	_, port, _ := net.SplitHostPort(gossip)
	return fault + ". Check --join, --secret-file and port " + port
}
