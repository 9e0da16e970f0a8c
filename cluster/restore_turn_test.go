package cluster

import (
	"bytes"
	"fmt"
	"testing"
	"time"

	"weir/internal/storage/backupfile"
)

func TestSecondRestoreIsRefusedWhileOneRuns(t *testing.T) {
	long(t, func(t *testing.T, w *world) {
		nodes := w.together(both, "n1", "n2")
		n1, n2 := nodes[0], nodes[1]
		file, _ := backUp(t, n1)
		checked, err := n1.Backups().Restore(t.Context(), bytes.NewReader(file), backupfile.Target{})
		same(t, "the check", err, nil)
		send := func(c *Cluster, confirm string) string {
			_, err := c.Backups().Restore(t.Context(), bytes.NewReader(file), backupfile.Target{Confirm: confirm, Progress: slowProgress{}})
			return fmt.Sprint(err)
		}
		const refusal = " is running another restore; wait until that has ended"
		for _, c := range []struct {
			name          string
			first, second *Cluster
			after         time.Duration
			confirm, want string
		}{
			{"at one node", n1, n1, 10 * hop, checked.ID, `node "n1"` + refusal},
			{"at two nodes", n2, n1, 10 * hop, checked.ID, `node "n2"` + refusal},
			{"at the same moment", n1, n2, 0, checked.ID, `node "n1"` + refusal},
			{"only a check", n1, n2, 10 * hop, "", "<nil>"},
		} {
			first := make(chan string)
			go func() { first <- send(c.first, checked.ID) }()
			time.Sleep(c.after)
			same(t, c.name+", the second", send(c.second, c.confirm), c.want)
			same(t, c.name+", the first", <-first, "<nil>")
		}
	})
}

// slowProgress makes a restore take a second longer.
type slowProgress struct{}

func (slowProgress) Advance() { time.Sleep(time.Millisecond) }
