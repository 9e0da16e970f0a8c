package upgrade

import (
	"fmt"
	"testing"

	"weir/tests/kit/effort"
)

// These tests run the latest release beside the current binary, and compare every count with a ledger
// of the answers. A node keeps its files when its binary changes, so each version finds those that the
// other one has left, and its own outdated ones.

// upgradeAndGoBack replaces three nodes one at a time under load, and then goes back. While the versions are mixed, a
// node of each is killed, and callers and operators correct counts. primary is the number of that node, or 0.
func upgradeAndGoBack(t *testing.T, old, current version, primary int) {
	l := newLedgerWithPrimary(t, primary, old, old, old)
	limits := map[string]int{}
	for _, step := range []struct {
		node     int
		to       version
		isKilled bool // afterwards
	}{{1, current, true}, {2, current, false}, {3, current, false}, {1, old, true}, {2, old, false}, {3, old, false}} {
		l.replace(step.node, step.to)
		org := fmt.Sprint("customer-", len(limits))
		limits[org] = 7 + len(limits)
		l.override(step.node, org, limits[org])
		l.giveBack()
		l.resetPenalties(step.node, 1+step.node%3)
		if step.isKilled {
			l.expectUsage(step.node) // which also sends the newest names to the other nodes
			l.killSettled(step.node)
			l.expectSettled()
			l.spend()
			l.underLoad(func() { l.restart(step.node, step.to); l.settle() })
		}
		l.expectSettled()
		for _, node := range l.nodes() {
			for org, limit := range limits {
				l.expectLimit(node, org, int64(limit))
			}
		}
	}
	l.expectUsage(1)
	l.finish()
}

// killInMixedCluster kills nodes of both versions, and restarts them as the same or the other version.
func killInMixedCluster(t *testing.T, old, current version) {
	l := newLedger(t, old, current, current)
	l.stopCluster()
	l.startCluster(old, current, current) // now even a node that is killed at once has a snapshot
	type event struct {
		node    int
		next    version
		noticed bool // the others count without the node before it returns
	}
	for _, step := range effort.Sample(3, []event{
		{2, old, true}, {1, current, true}, {3, current, false},
		{3, current, true}, {2, old, true}, {1, old, false},
	}...) {
		l.spend()
		l.killSettled(step.node)
		if step.noticed {
			l.expectSettled()
			l.spend()
		}
		l.restart(step.node, step.next)
		l.expectSettled()
	}
	l.finish()
}

// switchAllAtOnce stops all nodes, and starts the other version on their files.
func switchAllAtOnce(t *testing.T, old, current version) {
	there, back := []version{current, current, current}, []version{old, old, old}
	for _, test := range []struct {
		name   string
		early  []int // node 1 always starts first
		starts [][]version
	}{
		{"together", nil, effort.Sample(2, there, back, []version{current, old, current}, []version{old, current, old})},
		{"oldest snapshot first", []int{1, 2}, effort.Sample(1, there, back, there)},
		{"newest snapshot first", []int{3, 2}, effort.Sample(1, there, back, there)},
	} {
		t.Run(test.name, func(t *testing.T) {
			t.Parallel()
			l := newLedger(t, old, old, old)
			for _, versions := range test.starts {
				l.stopCluster(test.early...)
				l.startCluster(versions...)
			}
			l.finish()
		})
	}
}

// refundInMixedCluster checks that refunds and releases reach the replicas of the other version. No node
// restarts, because its snapshot would conceal a loss.
func refundInMixedCluster(t *testing.T, old, current version) {
	for _, versions := range [][]version{{old, current, current}, {current, old, old}} {
		t.Run("a node of "+versions[0].name+" dies", func(t *testing.T) {
			t.Parallel()
			l := newLedger(t, versions...)
			l.spend()
			l.giveBack()
			l.killSettled(1)
			l.expectSettled()
			l.finish()
		})
	}
}
