package main

import (
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"
)

// margin is the factor by which a ratio has differed between processors: see "The verdict" in METHOD.md.
const margin = 1.25

// outcome says whether a ratio of weir to Redis and its interval support a claim.
type outcome func(ratio, lowest, highest float64) bool

// A win must exceed the margin. A loss is admitted as soon as it exceeds the noise.
func farAbove(_, lowest, _ float64) bool { return lowest > margin }
func above(_, lowest, _ float64) bool    { return lowest > 1 }
func below(_, _, highest float64) bool   { return highest < 1 }
func level(ratio, _, _ float64) bool     { return 1/margin <= ratio && ratio <= margin }

// verdict is the README's paragraph, claim by claim, with the rows of the results on which each claim rests.
var verdict = []struct {
	words string
	rows  map[string]outcome
}{
	{
		"**With weir's client libraries, which batch requests, its throughput is about that of a Redis script,",
		map[string]outcome{batchedRow: level},
	},
	{
		"or higher.**",
		map[string]outcome{
			chatRows + batchedRow: farAbove, withPrimary + chatRows + batchedRow: farAbove, withPrimary + batchedRow: farAbove,
		},
	},
	{
		"It is also higher than that of Redis Cluster and Gubernator.",
		map[string]outcome{"Redis Cluster, " + throughput64.name: farAbove, "Gubernator, " + throughput64.name: farAbove},
	},
	{
		"If a request's counts are on two nodes, weir has **higher latency than the script, and lower throughput without batches.**",
		map[string]outcome{singleRow: below, latencyRow: above},
	},
	{
		"[`--primary`](docs/scaling.md#a-primary-or-the-ring) keeps all counts on one node, which closes that gap.",
		map[string]outcome{withPrimary + singleRow: level, withPrimary + latencyRow: level},
	},
}

func TestResultsSupportTheVerdictOfTheReadme(t *testing.T) {
	t.Chdir("../..")
	results, resultsErr := readResults(resultsPage)
	readme, err := os.ReadFile(readmePage)
	if err := errors.Join(resultsErr, err); err != nil {
		t.Fatal(err)
	}
	var claims []string
	for _, claim := range verdict {
		claims = append(claims, claim.words)
		for row, supports := range claim.rows {
			ratio, _ := ratioOf(results, row)
			interval := cellOf(results, "95 % interval", row)
			var lowest, highest float64
			if _, err := fmt.Sscanf(interval, "%f–%f", &lowest, &highest); err != nil || !supports(ratio, lowest, highest) {
				t.Errorf("%q is %g× (%s), so reword the claim %q", row, ratio, interval, claim.words)
			}
		}
	}
	_, section, _ := strings.Cut(string(readme), "## How fast it is\n\n")
	paragraph, _, _ := strings.Cut(section, "\n\n")
	if got, want := strings.ReplaceAll(paragraph, "\n", " "), strings.Join(claims, " "); got != want {
		t.Errorf("the README's verdict is\n%s\nbut this test checks\n%s", got, want)
	}
}

func TestResultsSupportTheLossesInTheReadme(t *testing.T) {
	t.Chdir("../..")
	results, resultsErr := readResults(resultsPage)
	failovers, failoversErr := readResults(failoverPage)
	readme, err := os.ReadFile(readmePage)
	if err := errors.Join(resultsErr, failoversErr, err); err != nil {
		t.Fatal(err)
	}
	increx, hasIncrex := ratioOf(results, "INCREX, "+throughput64.name)
	far, _ := ratioOf(results, "README's request, "+farMedian.name)
	var tailLowest, tailHighest float64
	_, tailErr := fmt.Sscanf(cellOf(results, "95 % interval", "Go, "+returningTail.name), "%f–%f", &tailLowest, &tailHighest)
	for claim, holds := range map[string]bool{
		"slower at the 99th percentile":                  tailErr == nil && above(0, tailLowest, tailHighest),
		"`INCREX`, which does less than a script | **":   hasIncrex && increx < 1,
		"takes twice as long as Redis on a slow network": level(far/2, 0, 0),
		"where Redis forgot none":                        cellOf(failovers, "lost", killing, quickSentinel) == "0",
	} {
		if !strings.Contains(string(readme), claim) {
			t.Errorf("the README no longer says %q", claim)
		}
		if !holds {
			t.Errorf("the results no longer support %q, so reword it", claim)
		}
	}
}
