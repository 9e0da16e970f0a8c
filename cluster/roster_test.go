package cluster

import (
	"context"
	"fmt"
	"os"
	"testing"
	"testing/synctest"
	"time"

	"weir/internal/faults"
	"weir/internal/storage/roster"
	"weir/leaky"
)

// awaited returns the members that a node's lists would call absent.
func (f *fleet) awaited(name string) string {
	var all []roster.Attendance
	for _, s := range f.nodes[name].StatusOfAll(f.t.Context()) {
		all = append(all, s.Attendance)
	}
	return fmt.Sprintf("%q", roster.Absent(all))
}

// restartEach restarts the nodes one at a time, without asking any for its status.
func (f *fleet) restartEach() {
	for _, name := range f.names() {
		f.down(name)
		f.up(name)
		time.Sleep(2 * sweepEvery)
	}
}

// stopAll kills all nodes at once, when their disks are up to date.
func (f *fleet) stopAll() {
	f.saveChanges()
	f.kill(f.names()...)
}

func (f *fleet) renameDisk(from, to string) {
	for _, suffix := range []string{"", ".changes"} {
		same(f.t, "renaming", os.Rename(f.path(from)+suffix, f.path(to)+suffix), nil)
	}
}

func TestReplacedMemberIsNotAwaitedAfterARollingRestart(t *testing.T) {
	withFleet(t, 3, func(t *testing.T, f *fleet) {
		f.ask("n1", leaky.Take, f.counters(), 10)
		f.kill("n3")
		f.up("n4")
		f.restartEach()
		same(t, "after the rolling restart", f.awaited("n1"), "[]")
		f.stopAll()
		f.up("n1", "n2", "n4")
		same(t, "after a stop of all nodes", f.awaited("n1"), "[]")
		f.expect("counts", f.counters(), 10)
	})
}

func TestRenamedMemberIsNotAwaited(t *testing.T) {
	withFleet(t, 2, func(t *testing.T, f *fleet) {
		f.ask("n1", leaky.Take, f.counters(), 10)
		f.save("n2")
		f.stopAll()
		f.renameDisk("n2", "n3")
		f.up("n1", "n3")
		f.restartEach()
		same(t, "awaited", f.awaited("n1"), "[]")
	})
}

func TestMemberThatHasNotReturnedIsAwaitedUntilItIsDismissed(t *testing.T) {
	withFleet(t, 3, func(t *testing.T, f *fleet) {
		f.ask("n1", leaky.Take, f.counters(), 10)
		f.stopAll()
		f.up("n1", "n2")
		f.restartEach()
		same(t, "after a rolling restart", f.awaited("n1"), `["n3"]`)
		f.nodes["n2"].Dismiss(t.Context())
		same(t, "after the dismissal", f.awaited("n1"), "[]")
		f.stopAll()
		f.up("n1", "n2")
		same(t, "after another stop", f.awaited("n1"), "[]")
	})
}

func TestNodeWhoseSeedsLeadOnlyToItselfIsAloneIfItAwaitsMembers(t *testing.T) {
	withFleet(t, 2, func(t *testing.T, f *fleet) {
		f.ask("n1", leaky.Take, f.counters(), 10)
		f.stopAll()
		f.configure = func(c *Config) { c.HasSeeds = true }
		f.up("n1")
		n1 := f.nodes["n1"]
		degraded := func() bool {
			return n1.Decide(t.Context(), one(f.counters()[0]), atHolder(leaky.Peek))[0].Degraded
		}
		same(t, "alone, and degraded", fmt.Sprint(n1.Alone(), degraded()), "true true")
		found, _ := n1.Forget(t.Context(), "n2")
		same(t, "forgotten, alone, and degraded", fmt.Sprint(found, n1.Alone(), degraded()), "true false false")
	})
}

func TestStartingNodeWaitsUntilItCanCallAMember(t *testing.T) {
	for name, change := range map[string]func(*world, *testMembers){
		"the member answers":    func(w *world, _ *testMembers) { w.net.Heal(hostOf("n1"), hostOf("n2")) },
		"the member has failed": func(_ *world, sees *testMembers) { sees.set(view("n1:failed n2:joining")) },
	} {
		t.Run(name, func(t *testing.T) {
			virtually(t, func(t *testing.T, w *world) {
				w.net.Cut(hostOf("n1"), hostOf("n2"))
				w.node("n1", "n1:joining n2:joining")
				n2, sees := w.node("n2", "n1:joining n2:joining")
				goesOn := func() bool {
					ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
					defer cancel()
					return n2.AwaitExpected(ctx) == nil
				}
				same(t, "goes on while it is cut off", goesOn(), false)
				same(t, "members that it cannot call", len(n2.Status().Unreachable), 1)
				change(w, sees)
				same(t, "goes on afterwards", goesOn(), true)
			})
		})
	}
}

// The manual lists this among the corrections that are lost.
func TestResetDoesNotEndABlockThatBeganOnTheOtherSide(t *testing.T) {
	withFleet(t, 3, func(t *testing.T, f *fleet) {
		checks := f.orgs(leaky.Meter, 1)
		for i := range checks {
			checks[i].Penalty = &leaky.Penalty{Fingerprint: checks[i].Fingerprint + 2, For: []time.Duration{time.Hour}}
		}
		blocked := func() (n int) {
			for _, c := range checks {
				if !f.nodes["n1"].Decide(t.Context(), one(c), atHolder(leaky.Peek))[0].Results[0].Allowed {
					n++
				}
			}
			return n
		}
		f.split("n3", func() {
			f.ask("n3", leaky.Charge, checks, 2)
			f.ask("n1", leaky.Reset, checks, 0)
		})
		same(t, "blocked after the split", blocked(), len(checks))
		f.ask("n1", leaky.Reset, checks, 0)
		same(t, "blocked after another reset", blocked(), 0)
	})
}

func TestStatusDoesNotCallANodeAloneThatSeesAnother(t *testing.T) {
	virtually(t, func(t *testing.T, w *world) {
		n1, sees := w.node("n1", "n1:active n2:failed")
		n1.Faults().Report(faults.Alone, "counts alone", time.Now())
		same(t, "faults while it is alone", len(n1.Status().Faults), 1)
		sees.set(view("n1:active n2:active"))
		synctest.Wait()
		same(t, "faults afterwards", len(n1.Status().Faults), 0)
	})
}

// The others cannot distinguish a killed member from this one, which has gone on counting.
func TestFailedMemberIsAwaitedAlthoughItWasReplaced(t *testing.T) {
	withFleet(t, 2, func(t *testing.T, f *fleet) {
		orgs := f.orgs(leaky.Period, 1000)
		f.ask("n1", leaky.Take, orgs, 400)
		f.saveChanges()
		f.net.Isolate(hostOf("n2"))
		time.Sleep(5 * time.Second)
		f.ask("n2", leaky.Take, orgs, 7)
		f.saveChanges()
		f.kill("n2")
		f.net.Reconnect(hostOf("n2"))
		f.up("n3")
		f.stopAll()
		f.up("n1", "n3")
		same(t, "awaited", f.awaited("n1"), `["n2"]`)
		f.expect("without it", orgs, 400)
		f.up("n2")
		f.expect("with it", orgs, 407)
	})
}

func TestForgottenMemberIsNotAwaitedAfterAStopOfAllNodes(t *testing.T) {
	withFleet(t, 2, func(t *testing.T, f *fleet) {
		f.kill("n2")
		f.up("n3")
		f.nodes["n1"].Forget(t.Context(), "n2")
		f.stopAll()
		f.up("n1", "n3")
		same(t, "awaited", f.awaited("n1"), "[]")
	})
}

// Gossip may skip a state, so a node can first learn of a member when that member leaves.
func TestMemberThatIsStoppedWhileItJoinsIsStillAwaited(t *testing.T) {
	for before, want := range map[string]string{"joining": `["n2"]`, "active": "[]"} {
		t.Run(before, func(t *testing.T) {
			virtually(t, func(t *testing.T, w *world) {
				_, n2Sees := w.node("n2", "n2:"+before)
				synctest.Wait()
				n2Sees.set(view("n1:active n2:leaving"))
				w.beforeOpen = func(c *Cluster) { c.roster.Resume(roster.Saved{Self: "n1", Members: []string{"n2"}}) }
				n1, sees := w.node("n1", "n1:active n2:leaving")
				time.Sleep(2 * sweepEvery)
				sees.set(view("n1:active"))
				synctest.Wait()
				same(t, "awaited", fmt.Sprintf("%q", roster.Absent([]roster.Attendance{n1.Status().Attendance})), want)
			})
		})
	}
}
