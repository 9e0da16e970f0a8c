package report

import (
	"bytes"
	"encoding/json"
	"errors"
	"strings"
	"testing"
	"time"

	"weir/bench/internal/load"
)

func sample() *Report {
	ratio := Ratio("calls", Mean(10, 30, 20), Mean(20, 60, 40))
	ratio.Part = "go"
	return &Report{
		Date: time.Date(2026, 12, 7, 0, 0, 0, 0, time.UTC), Machine: "m", Command: "bench/run", Took: "1s",
		Rows: []Row{
			ratio,
			{Part: "table", What: "bytes", Value: 27.13, Unit: "B"},
			{Part: "table", What: "time", Value: 1_012_345, Unit: "ns"},
		},
		Runs: []Run{{Of: "good", Result: &load.Result{Verified: true}}},
	}
}

const (
	head      = "| what | result | 95 % interval | figures |\n|---|---|---|---|\n"
	goRows    = "| calls | **0.50×** | 0.50–0.50 | 20 against 40 |\n"
	tableRows = "| bytes | **27 B** |  |  |\n| time | **1,000,000 ns** |  |  |\n"
	summary   = "`bench/run`, 2026-12-07, m. It took 1s.\n" +
		"All 1 runs were verified: every call answered, and none refused or admitted against its limit.\n"
)

func TestReport(t *testing.T) {
	r := sample()
	var markdown, text bytes.Buffer
	if err := errors.Join(r.WriteMarkdown(&markdown), r.WriteJSON(&text)); err != nil {
		t.Fatal(err)
	}
	if want := summary + "\n## go\n\n" + head + goRows + "\n## table\n\n" + head + tableRows; markdown.String() != want {
		t.Errorf("got\n%s\nwant\n%s", &markdown, want)
	}
	if !json.Valid(text.Bytes()) {
		t.Errorf("%s", &text)
	}
}

func TestSummaryListsFaults(t *testing.T) {
	badRun, badSum := sample(), sample()
	badRun.Runs = append(badRun.Runs, Run{Of: "bad", Result: &load.Result{Faults: []string{"too many"}}})
	badSum.Faults = []string{"bad: a wrong sum"}
	for _, r := range []*Report{badRun, badSum} {
		if text := r.summary(); !strings.Contains(text, "Not verified:\n\n- bad: ") || strings.Contains(text, "were verified") {
			t.Error(text)
		}
	}
}

func measured(names, content string) string {
	return "<!-- measured: " + names + " -->\n" + content + "<!-- end -->\n"
}

func TestUpdate(t *testing.T) {
	const others = "\nTables that this command does not measure in full are from other runs.\n"
	for name, c := range map[string]struct{ page, want string }{
		"no blocks": {"# Results\n", "# Results\n"},
		"empty blocks between prose": {
			"a\n" + measured("run", "") + "b $1\n" + measured("go", "") + measured("hot", "") + "c\n",
			"a\n" + measured("run", "\n"+summary+"\n") + "b $1\n" + measured("go", "\n"+head+goRows+"\n") + measured("hot", "") + "c\n",
		},
		"parts in the order of the block": {measured("table, go", "old\n"), measured("table, go", "\n"+head+tableRows+goRows+"\n")},
		"a part did not run": {
			measured("run", "old\n") + measured("go, python", "old\n") + measured("hot", "old\n"),
			measured("run", "\n"+summary+others+"\n") + measured("go, python", "old\n") + measured("hot", "old\n"),
		},
	} {
		got := sample().Update(c.page)
		if got != c.want {
			t.Errorf("%s: got\n%s\nwant\n%s", name, got, c.want)
		}
		if again := sample().Update(got); again != got {
			t.Errorf("%s: a second update gives\n%s", name, again)
		}
	}
}

func TestRepeatedPartHasItsOwnStamp(t *testing.T) {
	r := sample()
	r.Partial = true
	got := r.Update(measured("run", "whole\n") + measured("go", "old\n") + measured("hot", "old\n"))
	want := measured("run", "whole\n") + measured("go", "\n"+summary+"\n"+head+goRows+"\n") + measured("hot", "old\n")
	if got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
}

func TestCheckBlocks(t *testing.T) {
	for page, valid := range map[string]bool{
		measured("run", "") + measured("go, table", "old\n"): true,
		measured("og", ""):        false,
		measured("run, go", ""):   false,
		"<!-- measured: go -->\n": false,
		"<!-- measured: go -->\nprose\n" + measured("table", ""): false,
	} {
		if err := CheckBlocks(page, []string{"go", "table"}); (err == nil) != valid {
			t.Errorf("%q: %v", page, err)
		}
	}
}

func TestTableNamesTheVersionsOfItsPeers(t *testing.T) {
	r := sample()
	r.AddPeer("go", "Valkey 9")
	r.AddPeer("go", "Gubernator 2")
	r.AddPeer("table", "Redis 8")
	if got := r.table([]string{"go"}); got != head+goRows+"\nMeasured against Valkey 9 and Gubernator 2.\n" {
		t.Error(got)
	}
}
