package manual

import (
	"fmt"
	"net/http"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"weir/limiter/engine"
	"weir/node/daemon"
	"weir/tests/kit/nodetest"
	"weir/tests/kit/testclock"
)

// The index is also a menu, so it has one link to each page.
func TestIndexListsEveryPageOnce(t *testing.T) {
	index := nodetest.ReadFile(t, docs+"README.md")
	for _, page := range pages(t) {
		name, err := filepath.Rel(docs, page)
		if err != nil {
			t.Fatal(err)
		}
		if name == "README.md" || name == "../bench/README.md" { // indexes themselves
			continue
		}
		if links := strings.Count(index, "]("+name+")"); links != 1 {
			t.Errorf("docs/README.md lists %s %d times, want 1", name, links)
		}
	}
}

func TestNumbersOfConceptsAreRight(t *testing.T) {
	t.Parallel()
	page := nodetest.ReadFile(t, conceptsPage)
	c := oneBy(t, nodetest.Block(t, conceptsPage, "limits.yaml"))
	send := func(account string, times int) (allowed int, last nodetest.Decision) {
		for range times {
			_, answer := callAs(c, "8080", "/v1/decide", `{"method":"GET","path":"/orgs/acme/search","caller":{"account":"`+account+`"}}`)
			if last = nodetest.Parse[nodetest.Decision](t, answer); last.Allowed {
				allowed++
			}
		}
		return allowed, last
	}

	rows := regexp.MustCompile(`(?m)^\| (\d+) \| (\d+) \| (\d+ \| \d+) \|`).FindAllStringSubmatch(page, -1)
	same(t, "rows", fmt.Sprint(len(rows)), "5")
	now := 0
	for _, row := range rows {
		second, _ := strconv.Atoi(row[1]) // both are digits
		times, _ := strconv.Atoi(row[2])
		c.Clock.Advance(time.Duration(second-now) * time.Second)
		now = second
		allowed, last := send("ann", times)
		same(t, row[0], fmt.Sprint(allowed, " | ", last.Buckets[0].Remaining), row[3])
	}

	var minutes [2]int
	for second := 0; second < 120; second += 6 {
		allowed, _ := send("bob", 11)
		minutes[second/60] += allowed
		c.Clock.Advance(6 * time.Second)
	}
	if want := fmt.Sprintf("%d requests in the first minute, and %d in each minute after it", minutes[0], minutes[1]); !strings.Contains(page, want) {
		t.Errorf("the page does not say: %s", want)
	}
}

func TestGettingStartedWorks(t *testing.T) {
	t.Parallel()
	page := nodetest.ReadFile(t, startPage)
	rules := nodetest.ParsePolicy(t, nodetest.Block(t, startPage, "limits.yaml"))
	// The page's node runs inside weir proxy, so weir why knows that no request brings a plan.
	c := nodetest.Start(t, 1, rules, testclock.New(), func(c *daemon.Config) { c.Proxy = &engine.Proxy{} })

	var answers []string
	for range 4 {
		_, answer := callAs(c, "8080", "/v1/decide", `{"method":"GET","path":"/","caller":{"ip":"127.0.0.1"}}`)
		d := nodetest.Parse[nodetest.Decision](t, answer)
		answers = append(answers, fmt.Sprint(d.Allowed, " ", d.Headers["Retry-After"]))
	}
	same(t, "answers", strings.Join(answers, ","), "true ,true ,true ,false 20")
	if !strings.Contains(page, "`Retry-After: 20`") {
		t.Error("the page names another Retry-After")
	}
	compareWithCommand(t, c, nodetest.Block(t, startPage, "why"))
}

// The clients' tests run the examples of their own pages, so a copy on this page would be untested.
func TestGettingStartedLeavesTheCodeToTheClients(t *testing.T) {
	page, blocks := nodetest.ReadPage(t, startPage)
	for _, language := range []string{"go", "js", "python"} {
		if !strings.Contains(page, "](../clients/"+language+"/README.md)") {
			t.Errorf("the page has no link to the client for %s", language)
		}
	}
	for _, b := range blocks {
		if !slices.Contains([]string{"bash", "console", "text", "yaml"}, b.Language) {
			t.Errorf("no test runs this block of %s:\n%s", b.Language, b.Text)
		}
	}
}

func TestFirstPolicyForProxiesAdmitsAPageWith100Images(t *testing.T) {
	t.Parallel()
	rules := nodetest.ParsePolicy(t, nodetest.Block(t, proxiesPage, "limits.yaml"))
	c := nodetest.Start(t, 1, rules, testclock.New(), func(c *daemon.Config) { c.ForwardAuth = true })
	statuses := map[int]int{}
	for i := range 100 {
		url := fmt.Sprintf("http://%s/v1/forward-auth/images/%d.png", c.Nodes[0].Self().HTTP, i)
		request, err := http.NewRequestWithContext(t.Context(), http.MethodGet, url, nil)
		if err != nil {
			t.Fatal(err)
		}
		request.Close = true
		request.Header.Set("X-Forwarded-For", "203.0.113.7")
		status, _ := nodetest.ReadAnswer(http.DefaultClient.Do(request))
		statuses[status]++
	}
	same(t, "statuses", fmt.Sprint(statuses), "map[200:100]")
}

// The policy is that of weir policy init, with its global limit and the manual's routes.
func TestRecipesThatAskTwiceCountOnceInGlobal(t *testing.T) {
	manual := nodetest.ReadFile(t, docs+"frameworks/javascript.md") + nodetest.ReadFile(t, docs+"recipes/login.md")
	routes := regexp.MustCompile(`(GET /visitors|POST /actions/login|POST /wrong-password): \[.*?\]`).FindAllString(manual, -1)
	additions := `
  visitors: {limit: 6000, window: 1m}
  bad_logins: {limit: 20, window: 1h, key: [ip64]}
routes:
  ` + strings.Join(routes, "\n  ")
	edits := strings.NewReplacer("\nroutes:", additions, "# global:", "global:")
	rules := edits.Replace(nodetest.ReadFile(t, "../../cli/starter.yaml"))
	c := nodetest.Start(t, 1, nodetest.ParsePolicy(t, rules), testclock.New())
	for ip, second := range map[string]string{
		"192.0.2.1": `"route": "GET /visitors"`,
		"192.0.2.2": `"route": "POST /actions/login"`,
		"192.0.2.3": `"route": "POST /wrong-password", "action": "charge"`,
	} {
		caller := `{"caller": {"ip": "` + ip + `"}, `
		counted := regexp.MustCompile(`"remaining":(19|5999),`).MatchString(c.Decide(caller + second + "}"))
		answer := c.Decide(caller + `"method": "GET", "path": "/"}`)
		if !counted || !strings.Contains(answer, `"limit":50,"remaining":49,`) {
			t.Errorf("%s: counted in its bucket: %t; then %s", second, counted, answer)
		}
	}
}

// nginx refuses a shared zone of less than eight pages, and some arm64 systems have pages of 64 KiB.
func TestZonesOfNginxSuitLargeMemoryPages(t *testing.T) {
	file := nodetest.ReadFile(t, "../../docs/proxies/nginx-http.conf")
	zones := regexp.MustCompile(`\bzone[= ]\w+[: ](\d+)([km]?)`).FindAllStringSubmatch(file, -1)
	same(t, "zones", len(zones), 4)
	for _, zone := range zones {
		size, _ := strconv.Atoi(zone[1])
		size <<= map[string]int{"k": 10, "m": 20}[zone[2]]
		if size < 8*64<<10 {
			t.Errorf("%s is too small", zone[0])
		}
	}
}
