package main

import (
	"errors"
	"os"
	"strings"
	"testing"

	"weir/bench/internal/flood"
	"weir/bench/report"
)

const emptyReadme = "<!-- speed --><!-- end of speed -->\nbetween\n<!-- failover --><!-- end of failover -->\n"

func TestReadmeAgreesWithTheTables(t *testing.T) {
	t.Chdir("..")
	results, resultsErr := readResults(resultsPage)
	failovers, failoversErr := readResults(failoverPage)
	readme, err := os.ReadFile(readmePage)
	if err := errors.Join(resultsErr, failoversErr, err); err != nil {
		t.Fatal(err)
	}
	for want := range strings.SplitSeq(withFigures(emptyReadme, results, failovers), "between\n") {
		if !strings.Contains(string(readme), want) {
			t.Errorf("the README should have:\n%s", want)
		}
		if strings.Contains(want, notMeasured) {
			t.Errorf("the results lack a figure of the README:\n%s", want)
		}
	}
}

func TestUpdateWritesTheTableOfTheReadme(t *testing.T) {
	chdirToPages(t)
	if err := os.WriteFile(failoverPage, []byte("<!-- measured: failover -->\n<!-- end -->\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	row := func(what string, weir, peer float64) report.Row {
		r := report.Ratio(what, report.Mean(weir), report.Mean(peer))
		r.Part = "go"
		return r
	}
	r := report.Report{
		Rows: []report.Row{
			row("Go, 64 concurrent, all organisations new: decisions/s", 1, 2),
			row("Go, 64 concurrent: decisions/s", 9_949, 28_150),
			row("primary: Go, 64 concurrent: decisions/s", 158_312, 28_150),
			row("Go, 900 decisions/s: p50 (µs)", 403, 299),
			row("primary: Go, 900 decisions/s: p50 (µs)", 88.4, 299),
			row("Go, 900 decisions/s: p99 (µs)", 1471, 776),
			row("README's request, returning callers: p50 (µs)", 10_969, 5526),
			row("primary: README's request, returning callers: p50 (µs)", 5538, 5526),
			row("INCREX, 64 concurrent: decisions/s", 1000, 2000),
			row("primary: INCREX, 64 concurrent: decisions/s", 3000, 2000),
			row("Gubernator, 64 concurrent: decisions/s", 4000, 5000),
		},
		Sections: []report.Section{{Part: "failover", Text: flood.OutageHeading + `| stop | weir | 9 | 9 | 9 | 9.00 | 9.00 | 9 | 9 |
| kill   | weir          | 9 | 0  | 9 | 0.00 | 9.00 | 2  | 9 |
| kill   | primary       | 9 | 1  | 9 | 0.10 | 9.00 | 12 | 9 |
| kill   | Sentinel, 5 s | 9 | 9  | 9 | 9.00 | 9.00 | 9  | 9 |
| kill   | Sentinel, 1 s | 9 | 16 | 9 | 2.18 | 9.00 | 0  | 9 |
| vanish | weir          | 9 | 3  | 9 | 0.40 | 9.00 | 4  | 9 |
| vanish | primary       | 9 | 5  | 9 | 0.33 | 9.00 | 15 | 9 |
`}},
	}
	if err := updateResults(&r); err != nil {
		t.Fatal(err)
	}
	want := strings.ReplaceAll(`<!-- speed -->

| what | weir | weir with "--primary" | Redis with a replica |
|---|---|---|---|
| decisions a second, from the Go client | 9,900 | 160,000 | 28,000 |
| decisions a second, in single calls | not measured | not measured | not measured |
| latency, median | 0.40 ms | 0.088 ms | 0.30 ms |
| latency, 99th percentile | 1.5 ms | not measured | 0.78 ms |

- On a slow network, with round trips of 5 ms, a decision takes 11 ms with weir, 5.5 ms with "--primary", and 5.5 ms with Redis.
- With "INCREX", which does less than the script, Redis makes 2,000 decisions a second, against weir's 1,000, or 3,000 with "--primary".
- Three instances of Gubernator make 5,000 decisions a second, against weir's 4,000.

<!-- end of speed -->
between
<!-- failover -->

| one of three servers | weir | weir with "--primary" | Redis with Sentinel |
|---|---|---|---|
| **is killed:** a worker waits | 0.00 s | 0.10 s | 2.18 s |
| requests without an answer | 0 | 1 | 16 |
| requests allowed, but lost from the count | 2 | 12 | 0 |
| **vanishes:** a worker waits | 0.40 s | 0.33 s | not measured |
| requests without an answer | 3 | 5 | not measured |
| requests allowed, but lost from the count | 4 | 15 | not measured |

<!-- end of failover -->
`, `"`, "`")
	if got, err := os.ReadFile(readmePage); err != nil || string(got) != want {
		t.Errorf("%v: got\n%s\nwant\n%s", err, got, want)
	}
}
