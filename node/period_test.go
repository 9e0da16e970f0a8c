package node

import (
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"weir/limiter"
	"weir/policy"
)

func TestCheckOfALongPeriodAsksForSnapshotsOnce(t *testing.T) {
	t.Parallel()
	log, err := os.Create(filepath.Join(t.TempDir(), "log"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { log.Close() })
	n, err := openAlone(t, Config{Name: "one", Gossip: "127.0.0.1:0", RPC: "127.0.0.1:0", Log: slog.New(slog.NewTextHandler(log, nil))})
	if err != nil {
		t.Fatal(err)
	}
	for i, period := range []string{"hour", "day", "month"} {
		if err := n.limiter.Check(t.Context(), &limiter.Checks{Limits: []policy.Limit{{Key: "k", Limit: 5, Cost: 1, Period: period}}}); err != nil {
			t.Fatal(err)
		}
		n.checkPeriods()
		text, _ := os.ReadFile(log.Name())
		same(t, period, fmt.Sprint(strings.Count(string(text), "a day or more")), fmt.Sprint(min(i, 1)))
	}
}
