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
	summary   = "`bench/run`, 2026-12-07, m. It took 1s.\nSteal time was at most 0.0 % in each part.\n" +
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
		if text := r.summary(nil); !strings.Contains(text, "Not verified:\n\n- bad: ") || strings.Contains(text, "were verified") {
			t.Error(text)
		}
	}
}

func measured(names, content string) string {
	return "<!-- measured: " + names + " -->\n" + content + "<!-- end -->\n"
}

func TestUpdate(t *testing.T) {
	const stamp = "\nThe tables of `table`, `go` are from " + summary + "\n"
	for name, c := range map[string]struct{ page, want string }{
		"no blocks": {"# Results\n", "# Results\n"},
		"parts share a stamp": {
			"a\n" + measured("run", "") + "b $1\n" + measured("table", "old\n") + measured("go", "") + measured("hot", "old\n") + "c\n",
			"a\n" + measured("run", stamp) + "b $1\n" +
				measured("table", "\n"+head+tableRows+"\n") + measured("go", "\n"+head+goRows+"\n") + measured("hot", "old\n") + "c\n",
		},
		"no part of the page ran": {measured("run", "") + measured("hot", ""), measured("run", "") + measured("hot", "")},
		"no block of stamps":      {measured("go", "old\n"), measured("go", "\n`bench/run`, 2026-12-07, m.\n\n"+head+goRows+"\n")},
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

func TestEachPartIsInTheStampOfItsLatestRun(t *testing.T) {
	page := measured("run", "") + measured("go", "") + measured("tls", "") + measured("hot", "")
	for _, step := range []struct {
		command string
		steal   map[string]float64 // by part
		faults  []string
		want    string
	}{
		{
			"first", map[string]float64{"go": 0.01, "tls": 0.02, "hot": 0, "flood": 0.04}, []string{"a", "b"},
			"The tables of `go`, `tls`, `hot` are from `first`, 0001-01-01, m. It took 1s.\nSteal time was at most 2.0 % in each part.\n" +
				"\nNot verified:\n\n- a\n- b\n",
		},
		{
			"noisy", map[string]float64{"go": 0.2, "tls": 0.03, "hot": 0.2}, nil,
			"The tables of `go`, `hot` are from `first`, 0001-01-01, m. It took 1s.\nSteal time was at most 2.0 % in each part.\n" +
				"\nNot verified:\n\n- a\n- b\n\n" +
				"The tables of `tls` are from `noisy`, 0001-01-01, m. It took 1s.\nSteal time was at most 3.0 % in each part.\n",
		},
		{
			"repeated", map[string]float64{"go": 0.001, "hot": 0}, nil,
			"The tables of `tls` are from `noisy`, 0001-01-01, m. It took 1s.\nSteal time was at most 3.0 % in each part.\n\n" +
				"The tables of `go`, `hot` are from `repeated`, 0001-01-01, m. It took 1s.\nSteal time was at most 0.1 % in each part.\n",
		},
	} {
		r := Report{Command: step.command, Machine: "m", Took: "1s", Faults: step.faults}
		for part, steal := range step.steal {
			r.Rows = append(r.Rows, Row{Part: part})
			r.SetNoise(part, Noise{Steal: steal})
		}
		page = r.WithoutNoisyParts().Update(page)
		if want := measured("run", "\n"+step.want+"\n"); !strings.HasPrefix(page, want) {
			t.Errorf("after the run %s: got\n%s\nwant\n%s", step.command, page, want)
		}
	}
}

func TestCheckBlocks(t *testing.T) {
	for page, valid := range map[string]bool{
		measured("run", "") + measured("go", "old\n"): true,
		measured("og", ""):                                       false,
		measured("go, table", ""):                                false,
		"<!-- measured: go -->\n":                                false,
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
	if got := r.table("go", ""); got != head+goRows+"\nMeasured against Valkey 9 and Gubernator 2.\n" {
		t.Error(got)
	}
}
