package manual

import (
	"regexp"
	"strings"
	"testing"

	"weir/tests/kit/nodetest"
	"weir/tests/kit/testclock"
)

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
