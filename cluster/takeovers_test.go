package cluster

import (
	"fmt"
	"regexp"
	"testing"
	"testing/synctest"
	"time"
)

func TestDeathRightAfterTheFirstStartLogsOnlyRealLosses(t *testing.T) {
	const hint = ` hint="restart the missing nodes with their snapshots, or restore a backup"`
	lost := replicated("n2", "n3") + replicated("n3", "n2")
	for _, c := range []struct {
		dead       []string
		sees, want string
	}{
		{[]string{"n2"}, "n1:active n2:failed n3:active", ""},
		{[]string{"n2", "n3"}, "n1:active n2:failed n3:failed", fmt.Sprint(`begin anew" node=n2,n3 partitions=`, lost, hint)},
	} {
		virtually(t, func(t *testing.T, w *world) {
			log := &journal{t: t}
			n2, _ := w.node("n2", three)
			n3, third := w.node("n3", three)
			n1, first := w.node("n1", three, logInto(&log.log))
			w.settle(n1, n2, n3)
			for _, name := range c.dead {
				w.net.Crash(hostOf(name))
			}
			time.Sleep(time.Second)
			first.set(view(c.sees))
			third.set(view("n1:active n2:failed n3:active"))
			time.Sleep(2 * logTakeoversAfter)
			synctest.Wait()
			same(t, "the error with "+c.sees, regexp.MustCompile("begin anew.*").FindString(log.next()), c.want)
		})
	}
}
