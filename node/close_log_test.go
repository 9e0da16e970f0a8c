package node

import (
	"context"
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"time"

	"weir/ring"
	"weir/tests/kit/apitest"
)

func TestOnlyTheLastNodeSaysThatAllCountsAreLost(t *testing.T) {
	t.Parallel()
	for _, last := range []bool{true, false} {
		var log apitest.Log
		leaver, err := openAlone(t, Config{Log: slog.New(slog.NewTextHandler(&log, nil))})
		if err != nil {
			t.Fatal(err)
		}
		if !last {
			other, err := openAlone(t, Config{Join: []string{leaver.Self().Gossip}, JoinTimeout: time.Hour})
			if err != nil {
				t.Fatal(err)
			}
			defer other.Kill()
			err = leaver.cluster.Await(t.Context(), func(v *ring.View) bool {
				m, _ := v.Member(other.Self().Name)
				return m.State == ring.Active
			})
			same(t, "waiting for the other node", fmt.Sprint(err), "<nil>")
		}
		over, cancel := context.WithTimeout(t.Context(), 0)
		defer cancel()
		leaver.saveRemaining(over) // as after a hand-over that has timed out
		same(t, "all are lost", fmt.Sprint(strings.Contains(log.String(), "so all counts are lost")), fmt.Sprint(last))
		same(t, "some are lost", fmt.Sprint(strings.Contains(log.String(), "raise --drain-timeout")), fmt.Sprint(!last))
		same(t, "stopping", fmt.Sprint(leaver.Kill()), "<nil>")
	}
}
