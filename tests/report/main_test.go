package main

import (
	"io"
	"strings"
	"testing"

	"weir/tests/kit/effort"
)

const skipping = `
{"Action":"output","Package":"p","Test":"TestA","Output":"    a_test.go:1: noise\n"}
{"Action":"pass","Package":"p","Test":"TestA/part"}
{"Action":"pass","Package":"p","Test":"TestA","Time":"2026-01-01T00:00:00Z"}
{"Action":"output","Package":"p","Test":"TestC","Output":"    a_test.go:2: noise\n"}
{"Action":"output","Package":"p","Test":"TestC","Output":"    a_test.go:3: needs nginx\n"}
{"Action":"skip","Package":"p","Test":"TestC"}
{"Action":"output","Package":"p","Test":"TestB","Output":"    a_test.go:4: needs nginx\n"}
{"Action":"skip","Package":"p","Test":"TestB"}
{"Action":"output","Package":"p","Output":"PASS\n"}
{"Action":"output","Package":"p","Output":"ok  \tp\t1s\n"}
{"Action":"pass","Package":"p"}
{"Action":"skip","Package":"without tests"}`

const repeating = `
{"Action":"output","Package":"p","Test":"TestD","Output":"    a_test.go:5: ` + effort.SkippedRepetition + `\n"}
{"Action":"skip","Package":"p","Test":"TestD"}`

const failing = `
{"Action":"build-output","ImportPath":"q","Output":"undefined: x\n"}
{"Action":"output","Package":"p","Test":"TestA","Output":"=== RUN   TestA\n"}
{"Action":"output","Package":"p","Test":"TestA","Output":"got 1\n"}
{"Action":"fail","Package":"p","Test":"TestA"}
{"Action":"output","Package":"p","Test":"TestB","Output":"panic: test timed out\n"}
{"Action":"output","Package":"p","Output":"FAIL\tp\n"}
{"Action":"fail","Package":"p"}`

const alone = "    to run it alone: WEIR_TEST_EFFORT=gate go -C p test -ldflags=-X=weir/internal/invariants.checks=on -count=1 -run "

func TestSummaryHasFirstErrorOfEachFailure(t *testing.T) {
	t.Setenv(effort.Variable, "gate")
	for events, want := range map[string]string{
		`{"Action":"output","Package":"weir/p","Test":"TestA/it's_1.5","Output":"    a_test.go:1: got\n        2\n    a_test.go:2: logs\n"}
		{"Action":"fail","Package":"weir/p","Test":"TestA/it's_1.5"}
		{"Action":"output","Package":"weir/p","Test":"TestA","Output":"--- FAIL: TestA (0.00s)\n"}
		{"Action":"fail","Package":"weir/p","Test":"TestA"}
		{"Action":"output","Package":"weir/p","Output":"FAIL\nexit status 1\nFAIL\tweir/p\t1s\n"}
		{"Action":"fail","Package":"weir/p"}`: "weir/p TestA/it's_1.5\n    a_test.go:1: got\n    2\n" + alone + `'^TestA$/^it'\''s_1\.5$'`,

		`{"Action":"output","Package":"weir/p","Test":"TestA","Output":"    a_test.go:1: a node starts\n"}
		{"Action":"output","Package":"weir/p","Test":"TestA","Output":"    a_test.go:2: got\n","OutputType":"error"}
		{"Action":"output","Package":"weir/p","Test":"TestA","Output":"        2\n","OutputType":"error-continue"}
		{"Action":"fail","Package":"weir/p","Test":"TestA"}`: "weir/p TestA\n    a_test.go:2: got\n    2\n" + alone + "'^TestA$'",

		`{"Action":"build-output","ImportPath":"weir/q","Output":"# weir/q\nq.go:1: undefined: x\n"}
		{"Action":"fail","Package":"weir/p","FailedBuild":"weir/q"}`: "weir/p\n    q.go:1: undefined: x\n" + alone + "'.'",
	} {
		r := newReport(io.Discard)
		if err := r.read(strings.NewReader(events)); err != nil {
			t.Fatal(err)
		}
		var got strings.Builder
		r.summarize(&got, false)
		if want = "Go: 0 tests and 0 packages passed\n  FAILED " + want + "\n"; got.String() != want {
			t.Errorf("got\n%swant\n%s", &got, want)
		}
	}
}

func TestReportShowsProgressFailuresAndSkips(t *testing.T) {
	t.Setenv(effort.Variable, "gate")
	const skipped = "... \tp\tTestA\nok  \tp\t1s\nGo: 1 tests and 1 packages passed\n  skipped TestB and 1 more: needs nginx\n"
	const repeated = "Go: 0 tests and 0 packages passed\n  skipped TestD: " + effort.SkippedRepetition + "\n"
	const failed = "undefined: x\ngot 1\npanic: test timed out\nFAIL\tp\nGo: 0 tests and 0 packages passed\n" +
		"  FAILED p TestA\n    got 1\n" + alone + "'^TestA$'\n  FAILED p\n    panic: test timed out\n" + alone + "'.'\n"
	for _, c := range []struct {
		events, want    string
		strict, success bool
	}{
		{events: skipping, want: skipped, success: true},
		{events: skipping, want: skipped + "  FAILED: this run may skip no test but a repetition\n", strict: true},
		{events: repeating, want: repeated, strict: true, success: true},
		{events: failing, want: failed},
	} {
		var got strings.Builder
		r := newReport(&got)
		if err := r.read(strings.NewReader(c.events)); err != nil {
			t.Fatal(err)
		}
		if success := r.summarize(&got, c.strict); success != c.success {
			t.Errorf("success is %v after\n%s", success, &got)
		}
		if got.String() != c.want {
			t.Errorf("got\n%swant\n%s", &got, c.want)
		}
	}
}

func TestTimeoutIsShownAlthoughItFollowsAPassedTest(t *testing.T) {
	const events = `
{"Action":"output","Package":"p","Test":"TestA","Output":"panic: test timed out\n\trunning tests: TestB\n"}
{"Action":"pass","Package":"p","Test":"TestA"}
{"Action":"fail","Package":"p"}`
	var got strings.Builder
	if err := newReport(&got).read(strings.NewReader(events)); err != nil {
		t.Fatal(err)
	}
	if want := "panic: test timed out\n\trunning tests: TestB\n"; got.String() != want {
		t.Errorf("got\n%swant\n%s", &got, want)
	}
}
