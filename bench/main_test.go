package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"weir/bench/load"
	"weir/bench/report"
	"weir/policy/file"
)

func TestInvalidCommandsNameTheFlag(t *testing.T) {
	for args, want := range map[string]string{
		"":                                     "expected one of",
		"load":                                 "--target",
		"load --target ftp://x:1":              `--target: the scheme "ftp"`,
		"load --target nowhere":                "--target: ",
		"client other 127.0.0.1:1":             "\"other\" is none of",
		"load --target http://x --spread wide": "--spread: ",
		"load --target http://x --limit 7":     "--limit: ",
		"load --target http://x --callers nobody":             "--callers: ",
		"load --target http://x --batch 1001":                 "a batch of 1001",
		"load --target http://x --connections 0":              "at least one connection",
		"load --target http://x --duration 0s":                "takes some time",
		"load --target http://x --template /nowhere/body.txt": "--template: ",
		"load --target http://x --rate -1":                    "--rate",
		"compare --programs /nowhere":                         "/nowhere/weir",
		"compare --only nothing":                              `--only: "nothing" is none of redis, go, `,
		"compare --only baseline":                             "needs --baseline",
		"compare --update --only notify":                      "has no part notify",
		"compare --update --loads 64 --pairs 9":               "without --loads 64 --pairs 9",
		"compare --loads 65":                                  "--loads",
		"compare --duration=-1s":                              "--duration: ",
		"compare --baseline /nowhere/weir":                    "--baseline: ",
		"compare --update --no-redis":                         "without --no-redis",
		"compare --rows nothing":                              "matches none of calm, ",
		"compare --rows (":                                    "--rows: ",
		"compare --node a,b":                                  "--node: give one",
		"compare --despite-noise":                             "needs --update",
		"compare --update --quick":                            "--update: ",
	} {
		var out bytes.Buffer
		err := run(t.Context(), strings.Fields(args), &out, io.Discard)
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %v, not %q", args, err, want)
		}
	}
}

func TestHelp(t *testing.T) {
	var out bytes.Buffer
	if err := run(t.Context(), []string{"load", "--help"}, &out, io.Discard); err != nil || !strings.Contains(out.String(), "--connections") {
		t.Errorf("%v: %s", err, out.String())
	}
}

func TestPolicyHasTheLimitsOfTheModel(t *testing.T) {
	p, warnings, err := file.Parse("policy.yaml", []byte(policyText))
	if err != nil || len(warnings) != 1 || !strings.Contains(fmt.Sprint(warnings[0]), "effect") { // global has the default one
		t.Fatal(err, warnings)
	}
	for _, r := range []route{open, scarce, single, alone} {
		found, ok := p.Route(r.name)
		if !ok || len(found.Buckets) != 1 {
			t.Fatalf("%s: %v", r.name, found)
		}
		b := found.Buckets[0].Bucket
		if b.Rule.Limit() != r.model.Limit || b.Rule.Window() != r.model.Window {
			t.Errorf("%s: %d in %s, the model has %d in %s", r.name, b.Rule.Limit(), b.Rule.Window(), r.model.Limit, r.model.Window)
		}
	}
}

// The Redis script gets its limits from the benchmark, and weir from the README's policy.
func TestRedisGetsTheLimitsOfTheReadme(t *testing.T) {
	text, err := os.ReadFile(filepath.Join("..", readmePolicy))
	if err != nil {
		t.Fatal(err)
	}
	byOrg, err := withUsersByOrg(text)
	if err != nil {
		t.Fatal(err)
	}
	for _, text := range [][]byte{text, byOrg} {
		p, _, err := file.Parse(readmePolicy, text)
		if err != nil {
			t.Fatal(err)
		}
		found, ok := p.Route(search.name)
		if !ok || len(found.Buckets) != 2 {
			t.Fatal(found)
		}
		user, monthly := found.Buckets[0].Bucket.Rule, found.Buckets[1].Bucket.Rule
		if user.Limit() != search.model.Limit || user.Window() != search.model.Window || monthly.Limit() != monthlyQuota {
			t.Errorf("%d in %s, and %d in a month", user.Limit(), user.Window(), monthly.Limit())
		}
	}
}

func TestResultsHaveABlockForEachPart(t *testing.T) {
	var page string
	for _, name := range pages {
		text, err := readResults(filepath.Join("..", name))
		if err != nil {
			t.Fatal(err)
		}
		page += text
	}
	var r report.Report
	for _, part := range namesOf(pageParts()) {
		r.Rows = append(r.Rows, report.Row{Part: part, What: "row of " + part})
	}
	page = r.Update(page)
	for _, row := range r.Rows {
		if !strings.Contains(page, "| "+row.What+" |") {
			t.Errorf("no block names %s", row.Part)
		}
	}
}

// chdirToPages changes to a new directory with short pages, for --update to rewrite.
func chdirToPages(t *testing.T) {
	t.Helper()
	t.Chdir(t.TempDir())
	for _, name := range pages {
		if err := errors.Join(os.MkdirAll("bench", 0o700), os.WriteFile(name, []byte("<!-- measured: go -->\n<!-- end -->\n"), 0o600)); err != nil {
			t.Fatal(err)
		}
	}
	if err := os.WriteFile(readmePage, []byte(emptyReadme), 0o600); err != nil {
		t.Fatal(err)
	}
}

func TestUpdateDrawsTheChartOnlyFromAllClients(t *testing.T) {
	chdirToPages(t)
	var r report.Report
	for _, part := range []string{"go", "javascript", "python"} {
		r.Rows = append(r.Rows, report.Row{Part: part, What: "a row"})
		if err := updateResults(&r); err != nil {
			t.Fatal(err)
		}
		if page, err := os.ReadFile(resultsPage); err != nil || bytes.Count(page, []byte("a row")) != 1 {
			t.Errorf("after %s: %v: %s", part, err, page)
		}
		if _, err := os.Stat(resultsChart); (err == nil) != (part == "python") {
			t.Errorf("after %s: %v", part, err)
		}
	}
}

func TestUpdateOfASectionKeepsTheSummary(t *testing.T) {
	const before = "<!-- measured: run -->\nold\n<!-- end -->\n<!-- measured: flood -->\n"
	r := report.Report{Command: "c", Machine: "m", Took: "1s", Partial: true}
	r.Sections = []report.Section{{Part: "flood", Text: "new\n", Chart: "<svg/>"}}
	want := before + "\n![Chart of the table below](flood.svg)\n\n`c`, 0001-01-01, m.\n\nnew\n\n<!-- end -->"
	if got := r.Update(before + "<!-- end -->"); got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

// One limiter admits each key once, the other one admits too much.
func TestLoadVerifiesOtherLimiters(t *testing.T) {
	for _, c := range []struct {
		name     string
		admits   int
		verified bool
	}{{"right", 1, true}, {"too many", 2, false}} {
		t.Run(c.name, func(t *testing.T) {
			seen := make(map[string]int)
			var mu sync.Mutex
			listener, err := net.Listen("tcp", "127.0.0.1:0")
			if err != nil {
				t.Fatal(err)
			}
			server := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				mu.Lock()
				defer mu.Unlock()
				key, _ := io.ReadAll(r.Body)
				if seen[string(key)]++; seen[string(key)] > c.admits {
					w.WriteHeader(http.StatusTooManyRequests)
				}
			})}
			ended := make(chan error, 1)
			go func() { ended <- server.Serve(listener) }()
			defer func() {
				ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
				defer cancel()
				server.Shutdown(ctx)
				<-ended
			}()
			body := filepath.Join(t.TempDir(), "body")
			if err := os.WriteFile(body, []byte("key "+load.Placeholder), 0o600); err != nil {
				t.Fatal(err)
			}
			var out bytes.Buffer
			err = run(t.Context(), []string{"load", "--target", "http://" + listener.Addr().String() + "/take", "--template", body,
				"--admits", "1", "--window", "1h", "--keys", "5", "--fill", "--connections", "4", "--warmup", "0s", "--rate", "500", "--duration", "200ms"}, &out, io.Discard)
			var result load.Result
			if bad := json.Unmarshal(out.Bytes(), &result); bad != nil {
				t.Fatalf("%v: %s", bad, out.Bytes())
			}
			if (err == nil) != c.verified || result.Verified != c.verified || result.Admitted != int64(5*c.admits) {
				t.Errorf("%v: %+v", err, result)
			}
		})
	}
}
