package manual

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"weir/node/daemon"
	"weir/policy/file"
	"weir/tests/kit/nodetest"
	"weir/tests/kit/testclock"
)

const (
	readme         = "../../README.md"
	apiPage        = "../../docs/api.md"
	conceptsPage   = "../../docs/concepts.md"
	startPage      = "../../docs/getting-started.md"
	policyPage     = "../../docs/policy.md"
	allowancesPage = "../../docs/handlers.md"
	proxiesPage    = "../../docs/proxies.md"
)

// example matches a command of a page: a pause, or a call to a port of a node.
var example = regexp.MustCompile(`(?s)sleep (\d+)|curl -s http://127\.0\.0\.1:(808[01])(/\S*)(?: -H 'Content-Type: application/json' -d '(.*?)')?`)

// runExamples runs the commands of each block in order. The answer to the last call must match the
// block below: the same JSON, or every line of a text.
func runExamples(t *testing.T, c *nodetest.Cluster, blocks []nodetest.CodeBlock) (examples int) {
	t.Helper()
	for i, b := range blocks {
		if b.Language != "sh" {
			continue
		}
		if i+1 == len(blocks) || blocks[i+1].Language != "json" && blocks[i+1].Language != "text" {
			t.Fatalf("no answer below\n%s", b.Text)
		}
		text, times := b.Text, 1
		if body, loop := strings.CutPrefix(text, "for i in 1 2 3 4 5 6; do "); loop {
			text, times = strings.TrimSuffix(body, "; done\n"), 6
		}
		if rest := strings.TrimSpace(example.ReplaceAllString(text, "")); rest != "" {
			t.Fatalf("cannot test the example %q in\n%s", rest, b.Text)
		}
		var status int
		var answer string
		for range times {
			for _, m := range example.FindAllStringSubmatch(text, -1) {
				if m[1] != "" {
					pause, err := time.ParseDuration(m[1] + "s")
					if err != nil {
						t.Fatal(err)
					}
					c.Clock.Advance(pause)
					continue
				}
				status, answer = callAs(c, m[2], m[3], m[4])
			}
		}
		compareExample(t, b.Text, status, answer, blocks[i+1])
		examples++
	}
	return examples
}

func compareExample(t *testing.T, what string, status int, answer string, want nodetest.CodeBlock) {
	t.Helper()
	if want.Language == "text" {
		same(t, what, http.StatusText(status), "OK")
		for line := range strings.Lines(want.Text) {
			if !strings.Contains("\n"+answer, "\n"+line) {
				t.Errorf("%s\nno line %s in\n%s", what, line, answer)
			}
		}
		return
	}
	problem := struct {
		Title  string
		Status int
	}{}
	if err := json.Unmarshal([]byte(want.Text), &problem); err != nil || problem.Title == "" {
		problem.Title = "OK" // a decision; its status is for the API's client
	}
	same(t, what, http.StatusText(status), problem.Title)
	same(t, what, compact(t, answer), compact(t, want.Text))
}

// compact returns the JSON without spaces, and without values that depend on the ports.
func compact(t *testing.T, text string) string {
	t.Helper()
	var b bytes.Buffer
	if err := json.Compact(&b, []byte(text)); err != nil {
		t.Fatalf("%v in\n%s", err, text)
	}
	return regexp.MustCompile(`"epoch":"[0-9a-f]{16}"`).ReplaceAllString(b.String(), `"epoch":""`)
}

func TestExamplesOfGuidesWork(t *testing.T) {
	t.Parallel()
	for _, file := range []string{"../../docs/migration.md", "testdata/calls/built-in.txt"} {
		_, blocks := nodetest.ReadPage(t, file)
		if n := runExamples(t, one(t), blocks); n == 0 {
			t.Errorf("%s: no example was found", file)
		}
	}
}

func TestExamplesOfOperationsWork(t *testing.T) {
	t.Parallel()
	_, blocks := nodetest.ReadPage(t, allowancesPage)
	if n := runExamples(t, oneBy(t, nodetest.Block(t, allowancesPage, "limits.yaml")), blocks); n == 0 {
		t.Errorf("%d examples were found", n)
	}
}

// The Python client's tests run the page's handlers.
func TestUserWithoutCodesLeftIsToldTheWholeWait(t *testing.T) {
	t.Parallel()
	c := oneBy(t, nodetest.Block(t, allowancesPage, "limits.yaml"))
	var waits []string
	for range 3 {
		for range 2 {
			_, answer := callAs(c, "8080", "/v1/allowances/send_code", `{"subject":{"phone":"+12025550100","ip":"192.0.2.1"}}`)
			waits = append(waits, nodetest.Parse[nodetest.Decision](t, answer).Headers["Retry-After"])
		}
		c.Clock.Advance(time.Minute)
	}
	same(t, "waits", strings.Join(waits, ","), ",60,,60,,86280")
}

func TestExamplesOfTheReferenceWork(t *testing.T) {
	t.Parallel()
	_, blocks := nodetest.ReadPage(t, apiPage)
	_, ofAdmin := nodetest.ReadPage(t, docs+"admin-api.md")
	runOnNodeWithPolicyFile(t, append(blocks, ofAdmin...))
}

func TestBothPortsGiveTheRecordedAnswers(t *testing.T) {
	t.Parallel()
	_, blocks := nodetest.ReadPage(t, "testdata/calls/api.txt")
	runOnNodeWithPolicyFile(t, blocks)
}

// runOnNodeWithPolicyFile runs examples on a node whose policy file is their first block of YAML.
func runOnNodeWithPolicyFile(t *testing.T, blocks []nodetest.CodeBlock) {
	t.Helper()
	at := slices.IndexFunc(blocks, func(b nodetest.CodeBlock) bool { return b.Language == "yaml" })
	file := filepath.Join(t.TempDir(), "policy.yaml")
	if err := os.WriteFile(file, []byte(blocks[at].Text), 0o600); err != nil {
		t.Fatal(err)
	}
	c := nodetest.Start(t, 1, nodetest.ParsePolicy(t, blocks[at].Text), testclock.New(), func(config *daemon.Config) {
		config.PolicyFile, config.Cluster, config.Version = file, "weir", "v1.0.0"
	})
	if n := runExamples(t, c, blocks); n == 0 {
		t.Errorf("%d examples were found", n)
	}
}

func TestExamplesOfTheReadmeWork(t *testing.T) {
	t.Parallel()
	policy := nodetest.Block(t, readme, "limits.yaml")
	same(t, "the policy of the demo", nodetest.ReadFile(t, "../../examples/limits.yaml"), policy)
	// A test in tests/clients compiles and runs the program of the client's page.
	same(t, "the Go middleware", nodetest.Block(t, readme, "first-limit"), nodetest.Block(t, "../../clients/go/README.md", "first-limit"))

	_, blocks := nodetest.ReadPage(t, readme)
	blocks = slices.DeleteFunc(blocks, func(b nodetest.CodeBlock) bool { return b.Language != "sh" })
	if len(blocks) != 1 {
		t.Fatalf("the README has %d blocks of sh, but this test runs one", len(blocks))
	}
	call := example.FindStringSubmatch(blocks[0].Text)
	if call == nil || call[0] != strings.TrimSpace(blocks[0].Text) {
		t.Fatalf("cannot test the example\n%s", blocks[0].Text)
	}
	c := oneBy(t, policy)
	answers := strings.Split(nodetest.Block(t, readme, "answers"), "\n\n")
	same(t, "answers", len(answers), 2)
	for _, shown := range answers {
		status, answer := callAs(c, call[2], call[3], call[4])
		same(t, "status", status, http.StatusOK)
		compareShortened(t, strings.TrimSpace(answer), strings.ReplaceAll(shown, "\n ", ""))
	}
	compareWithCommand(t, c, nodetest.Block(t, readme, "why"))
}

// After a 429, curl --retry and many libraries would sleep until the month ends.
func TestSpentMonthOfTheFirstPoliciesAnswers402(t *testing.T) {
	t.Parallel()
	starter := strings.ReplaceAll(nodetest.ReadFile(t, "../../cli/starter.yaml"), "\n  # ", "\n  ")
	for _, first := range []struct{ name, policy, path, rateLimit string }{
		{"the README", nodetest.Block(t, readme, "limits.yaml"), "/orgs/acme/search", "user"},
		{"policy init", starter, "/orgs/acme/reports", "default"},
	} {
		c := oneBy(t, first.policy)
		refusal := func(account, limits string) string {
			d := nodetest.Parse[nodetest.Decision](t, c.Decide(
				`{"method":"GET","path":"`+first.path+`","caller":{"account":"`+account+`"},"limits":{`+limits+`}}`))
			return fmt.Sprint(d.Status, " ", d.Headers["Retry-After"])
		}
		onePerMinute := `"` + first.rateLimit + `":1`
		refusal("ann", onePerMinute)
		same(t, first.name+": the rate limit", refusal("ann", onePerMinute), "429 60")
		same(t, first.name+": the month", refusal("bob", `"monthly":1`), "402 2678400")
	}
}

// compareShortened checks an output against a page's version of it, in which … stands for any text.
func compareShortened(t *testing.T, output, shown string) {
	t.Helper()
	pattern := regexp.MustCompile(` ?… ?`).ReplaceAllLiteralString(regexp.QuoteMeta(strings.TrimSpace(shown)), ".*")
	if !regexp.MustCompile(`(?s)^` + pattern + `$`).MatchString(output) {
		t.Errorf("the output is\n%s\nbut the page shows\n%s", output, shown)
	}
}

// compareWithCommand runs the command in the first line of a console block against a node. The other lines must be its output.
func compareWithCommand(t *testing.T, c *nodetest.Cluster, block string) {
	t.Helper()
	line, shown, _ := strings.Cut(strings.TrimPrefix(block, "$ weir "), "\n")
	command := nodetest.Run(t, nil, append(strings.Fields(line), "--admin", c.Nodes[0].Self().Admin)...)
	command.Wait()
	compareShortened(t, strings.TrimSpace(command.Stdout.String()), shown)
}

func TestPoliciesOnPagesAreValid(t *testing.T) {
	recipes, _ := filepath.Glob("../../docs/recipes/*.md") // the pattern is well-formed
	reference := []string{policyPage, docs + "routes.md", docs + "responses.md", docs + "built-in.md", docs + "addresses.md"}
	guides := []string{readme, apiPage, allowancesPage, docs + "llm.md", docs + "grpc.md", proxiesPage, conceptsPage, startPage}
	guides = append(guides, docs+"refunds.md", docs+"usage.md", docs+"frameworks/python.md")
	for _, name := range slices.Concat(recipes, reference, guides) {
		_, blocks := nodetest.ReadPage(t, name)
		for _, b := range blocks {
			if b.Language != "yaml" {
				continue
			}
			if _, warnings, err := file.Parse("page", []byte(b.Text)); err != nil || len(warnings) > 0 {
				t.Errorf("%s: %v %v in\n%s", name, err, warnings, b.Text)
			}
		}
	}
}

// pages returns the paths of all pages.
func pages(t *testing.T) (pages []string) {
	t.Helper()
	for _, pattern := range []string{"../../*.md", "../../*/*.md", "../../*/*/*.md"} {
		found, err := filepath.Glob(pattern)
		if err != nil {
			t.Fatal(err)
		}
		pages = append(pages, found...)
	}
	return slices.DeleteFunc(pages, func(page string) bool { return strings.HasPrefix(page, "../../bin/") }) // reports of bench/run
}

func TestLinksBetweenPagesWork(t *testing.T) {
	link := regexp.MustCompile(`\]\(([^)#:\s]*)(?:#([^)\s]+))?\)`)
	goCode := regexp.MustCompile("(?s)```go\\s.*?```") // a generic call looks like a link
	checked := 0
	headings := map[string][]string{} // by file
	for _, file := range pages(t) {
		page, _ := nodetest.ReadPage(t, file)
		for _, m := range link.FindAllStringSubmatch(goCode.ReplaceAllString(page, ""), -1) {
			checked++
			target := file
			if m[1] != "" {
				target = filepath.Join(filepath.Dir(file), m[1])
			}
			if _, err := os.Stat(target); err != nil {
				t.Errorf("%s: %v", file, err)
				continue
			}
			if m[2] == "" {
				continue
			}
			if headings[target] == nil {
				headings[target] = anchors(t, target)
			}
			if !slices.Contains(headings[target], m[2]) {
				t.Errorf("%s: %s has no heading for #%s", file, target, m[2])
			}
		}
	}
	if checked == 0 {
		t.Errorf("%d links were found", checked)
	}
}

// anchors returns the anchors of the headings, and those in HTML.
func anchors(t *testing.T, file string) (anchors []string) {
	t.Helper()
	page, _ := nodetest.ReadPage(t, file)
	for _, m := range regexp.MustCompile(`(?m)^#+ (.*)$`).FindAllStringSubmatch(page, -1) {
		name := regexp.MustCompile(`[^\w\- ]`).ReplaceAllString(strings.ToLower(m[1]), "")
		anchors = append(anchors, strings.ReplaceAll(name, " ", "-"))
	}
	for _, m := range regexp.MustCompile(`<a id="([^"]+)">`).FindAllStringSubmatch(page, -1) {
		anchors = append(anchors, m[1])
	}
	return anchors
}

func TestExamplesOfTheBuiltInPolicyWork(t *testing.T) {
	t.Parallel()
	_, blocks := nodetest.ReadPage(t, docs+"built-in.md")
	if n := runExamples(t, one(t), blocks); n == 0 {
		t.Error("no example was found")
	}
}
