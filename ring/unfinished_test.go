package ring

import (
	"testing"
	"time"
)

func TestMemberThatLeavesUnfinishedStaysListedAsFailed(t *testing.T) {
	virtually(t, func(t *testing.T, w *world) {
		a := w.start(1)
		for _, unfinished := range []bool{true, false} { // the mark must not outlast the run
			b := w.start(2)
			time.Sleep(3 * time.Second)
			b.SetState(Leaving)
			time.Sleep(time.Second)
			if unfinished {
				b.SetState(Failed)
			}
			if err := b.Leave(t.Context()); err != nil {
				t.Fatal(err)
			}
			w.crash(2)
			time.Sleep(3 * time.Second)
			m, listed := a.View().Member(b.Self().Name)
			if listed != unfinished || (m.State == Failed) != unfinished {
				t.Errorf("unfinished %t: the other node sees %s", unfinished, states(a))
			}
		}
	})
}
