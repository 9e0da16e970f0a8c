package admin

import (
	"maps"
	"slices"

	"weir/cluster"
	"weir/internal/faults"
	"weir/ring"
)

// isUnreached reports whether a member has found that no other member can call it.
func isUnreached(name string, reported map[string]cluster.MemberStatus) bool {
	return slices.Contains(reported[name].OneWay, name)
}

// reportsAlone reports whether a member has the fault [faults.Alone].
func reportsAlone(status cluster.MemberStatus) bool {
	return slices.ContainsFunc(status.Faults, func(f faults.Fault) bool { return f.Kind == faults.Alone })
}

// describeOneWay returns the text of the fault of a member that can call others but cannot be called. It returns "" if the member
// is reachable, or reports that fault itself.
func describeOneWay(m ring.Member, reported map[string]cluster.MemberStatus) string {
	describe := func(callers string) string {
		return "calls out, but " + callers + " cannot reach it, so limits may be too high. Open " + m.Gossip + " and " + m.RPC +
			" to all nodes. If its address has changed, restart it with the right --advertise"
	}
	if isUnreached(m.Name, reported) {
		if reportsAlone(reported[m.Name]) {
			return ""
		}
		return describe("the other nodes")
	}
	for _, caller := range slices.Sorted(maps.Keys(reported)) {
		if slices.Contains(reported[caller].OneWay, m.Name) {
			return describe(caller)
		}
	}
	return ""
}
