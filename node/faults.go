package node

import (
	"context"
	"fmt"

	"weir/internal/faults"
	"weir/internal/timing"
	"weir/ring"
)

// setFault reports a fault, or mends it if the text is empty. It logs every change, and nothing if all
// is as before.
func (n *Node) setFault(kind faults.Kind, text string) {
	board := n.cluster.Faults()
	switch {
	case text == board.Text(kind):
	case text == "":
		board.Mend(kind)
		n.config.Log.Info("a fault is mended", "fault", kind)
	default:
		n.reportFault(kind, text)
	}
}

// setVaryingFault is setFault for a text that may change every time. The log has only the first one.
func (n *Node) setVaryingFault(kind faults.Kind, text string) {
	if text != "" && n.cluster.Faults().Has(kind) {
		n.cluster.Faults().Report(kind, text, n.config.Now())
		return
	}
	n.setFault(kind, text)
}

// reportFault puts a fault on the board and logs it. The text continues the name of the node.
func (n *Node) reportFault(kind faults.Kind, text string) {
	n.cluster.Faults().Report(kind, text, n.config.Now())
	n.config.Log.Error("this node "+text, "fault", kind)
}

// check looks for faults, and erases old refusals. It runs every two seconds, and must not wait for a file.
func (n *Node) check(ctx context.Context) {
	n.limiter.CustomerService().EraseRefusals()
	n.checkMembers()
	n.checkExpected()
	n.checkPrimary()
	n.checkHolders()
	n.checkLoss()
	n.checkCapacity()
	n.checkLoad()
	n.checkRecords()
	n.checkBounds()
	n.checkOverrides()
	n.checkWebhook()
	n.checkClock(ctx)
	n.checkPeriods()
}

// overloaded is true while calls wait long in the front's queue, and a little longer, so that it does not flap.
func (n *Node) overloaded() bool { return n.front.Overloaded(timing.OverloadedFor) }

func (n *Node) checkLoad() {
	text := ""
	if n.overloaded() {
		text = "is overloaded, so calls wait for their turn, and may time out. Add CPUs, or nodes unless there is a primary"
	}
	n.setFault(faults.Overloaded, text)
}

// checkPeriods warns once of long periods that callers bring along.
func (n *Node) checkPeriods() {
	if n.limiter.ChecksLongPeriods() {
		n.warnedOfChecks.Do(func() { n.askForSnapshots("of /v1/check") })
	}
}

// checkDomains reports a fault if the directory for Envoy is empty. The next reload ends the fault.
func (n *Node) checkDomains() {
	n.policyReloader.mu.Lock()
	defer n.policyReloader.mu.Unlock()
	if domains, _ := n.limiter.Policy().CountDomains(); domains == 0 && n.config.EnvoyConfig != "" && !n.cluster.Faults().Has(faults.Policy) {
		n.reportFault(faults.Policy, "has no rules for Envoy, so it allows every call. Add a file to "+n.config.EnvoyConfig)
	}
}

// checkExpected reports a fault while too few members are left, unless the node reports that it is alone.
func (n *Node) checkExpected() {
	text := ""
	if seen, expected := n.cluster.Expected(); seen < expected && n.ring.Self().State == ring.Active && !n.cluster.Faults().Has(faults.Alone) {
		text = fmt.Sprintf("sees %d of %d expected members, so it would not decide after a restart. Start the others, or lower --expect", seen, expected)
	}
	n.setFault(faults.Absent, text)
}
