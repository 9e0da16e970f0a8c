package weirtest_test

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	weir "weir/clients/go"
	"weir/clients/go/weirtest"
)

func policyWith(t *testing.T, bucket string) string {
	path := filepath.Join(t.TempDir(), "limits.yaml")
	if err := os.WriteFile(path, []byte("version: 1\nbuckets:\n  b: {limit: 1, "+bucket+"}\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

var request = weir.Request{Buckets: []string{"b"}, Caller: weir.Caller{Account: "ann"}}

func TestLimitsEndWhenTheTestMovesTheClock(t *testing.T) {
	for _, year := range []int{2000, 2090} {
		for _, bucket := range []string{"window: 1m, block_for: 15m", "period: month, report: true", "window: 15m", "fixed: 15m", "rolling: 15m", "hold: 15m"} {
			t.Run(bucket, func(t *testing.T) {
				t.Parallel()
				node := weirtest.StartAt(t, policyWith(t, bucket), time.Date(year, time.March, 31, 23, 45, 0, 0, time.UTC))
				var allowed []bool
				for _, pause := range []time.Duration{0, 0, 15*time.Minute - time.Millisecond, time.Millisecond, 0} {
					node.Advance(pause)
					d, err := node.Client().Decide(t.Context(), request)
					if err != nil || d.Degraded {
						t.Fatalf("%+v, %v", d, err)
					}
					allowed = append(allowed, d.Allowed)
				}
				if got := fmt.Sprint(allowed); got != "[true false false true false]" {
					t.Errorf("allowed in %d: %s", year, got)
				}
			})
		}
	}
}

func TestClientFailsAfterStop(t *testing.T) {
	node := weirtest.Start(t, policyWith(t, "window: 1m"))
	if _, err := node.Client().Decide(t.Context(), request); err != nil {
		t.Fatal(err)
	}
	node.Stop()
	if _, err := node.Client().Decide(t.Context(), request); !errors.Is(err, weir.ErrAway) {
		t.Errorf("got %v", err)
	}
}

// panicking is a test whose failure is a panic with its message.
type panicking struct{ testing.TB }

func (panicking) Fatalf(format string, args ...any) { panic(fmt.Sprintf(format, args...)) }

func TestBadPolicyFailsTheTestWithItsLine(t *testing.T) {
	defer func() {
		if got := fmt.Sprint(recover()); !strings.Contains(got, "limits.yaml:3:") {
			t.Errorf("got %s", got)
		}
	}()
	weirtest.Start(panicking{t}, policyWith(t, "window: soon"))
}
