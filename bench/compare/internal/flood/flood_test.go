package flood

import (
	"context"
	"io"
	"os"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func TestAuditComparesEachKey(t *testing.T) {
	l := &ledger{tallies: map[key]tally{
		{false, 1}: {allowed: 10, failed: 2},
		{false, 2}: {allowed: 10, failed: 9},
		{false, 3}: {allowed: 10},
		{true, 1}:  {allowed: 7},
	}}
	got := l.audit(map[key]int{{false, 1}: 15, {false, 2}: 11, {false, 3}: 7, {true, 1}: 5})
	if want := (Audit{Extra: 6, Twice: 3, Lost: 5, Beyond: 2}); got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

func TestBystanderKeepsSendingDuringAStall(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		resumes := time.Now().Add(time.Second)
		b := &bystander{ledger: newLedger(), ask: func(ctx context.Context, r request) answer {
			sleepUntil(ctx, resumes)
			if r.key.scarce {
				return answer{err: io.EOF}
			}
			return answer{allowed: true, degraded: true}
		}}
		got := b.send(t.Context(), 1000, time.Second)
		want := Calls{Failed: 200, Degraded: 800, P50: 501 * time.Millisecond, P99: 991 * time.Millisecond, Slowest: time.Second}
		if got != want {
			t.Errorf("got %+v, want %+v", got, want)
		}
		if keys := len(b.ledger.tallies); keys != bystanderOrgs+exhaustedKeys+10 {
			t.Errorf("it has asked about %d keys", keys)
		}
	})
}

func TestPolicyHasTheBucketsOfTheReadme(t *testing.T) {
	readme, err := os.ReadFile("../../../../examples/limits.yaml")
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(string(Policy)) {
		line, _, _ = strings.Cut(strings.TrimSpace(line), "#")
		if strings.Contains(line, "scarce") {
			continue
		}
		if !strings.Contains(string(readme), line) {
			t.Errorf("the README's policy lacks %q", line)
		}
	}
}

func TestChartLeavesOutFailures(t *testing.T) {
	var results []*Result
	for _, row := range Rows() {
		results = append(results, &Result{Row: row, Server: WeirName, Flood: Answers{Decisions: 4000, Seconds: 10}})
	}
	if svg := Chart(results); !strings.Contains(svg, `"105,85.0 163,85.0 330,85.0" fill="none" stroke-width="2" stroke="#0072b2"/>`) {
		t.Error(svg)
	}
}
