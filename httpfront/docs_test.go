package httpfront

import (
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"weir/httpfront/internal/server"
)

// readReference returns the pages that describe the two ports. The table of the admin API has no column for the
// port, so its rows get one.
func readReference(t *testing.T) string {
	t.Helper()
	read := func(name string) string {
		text, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		return string(text)
	}
	endpoint := regexp.MustCompile("(?m)^\\| `[A-Z]+ /.*? \\|")
	return read("../docs/api.md") + endpoint.ReplaceAllString(read("../docs/admin-api.md"), "$0 admin |")
}

// The endpoints of the reference exist, with that listener and role. Only openapi.yaml must have all.
func TestReferenceListsEndpoints(t *testing.T) {
	page := readReference(t)
	ports := map[server.Listener]string{server.OnAPI: "API", server.OnAdmin: "admin", server.OnAPI | server.OnAdmin: "both"}
	roles := map[server.Role]string{server.RoleNone: "none", server.RoleDecide: "`decide`", server.RoleMetrics: "`metrics`", server.RoleAdmin: "`admin`", server.RoleOverrides: "`overrides`"}
	var served, documented []string
	for _, e := range newFront(t, setup{Rules: oneBucket, ForwardAuth: true}).Front.(*Front).endpoints() {
		served = append(served, fmt.Sprintf("%s %s | %s | %s", e.Method, e.Path, ports[e.Listener], roles[e.Role]))
	}
	for _, row := range regexp.MustCompile("(?m)^\\| `([A-Z]+ /.*?)` \\| (.*? \\| .*?) \\|").FindAllStringSubmatch(page, -1) {
		documented = append(documented, row[1]+" | "+row[2])
	}
	if len(documented) == 0 {
		t.Error("the reference lists no endpoint")
	}
	for _, row := range documented {
		if !slices.Contains(served, row) {
			t.Errorf("the reference has the endpoint | %s |, which does not exist", row)
		}
	}
}

// docs/policy-changes.md explains how a changed rule keeps its count.
func TestChangedRules(t *testing.T) {
	with := func(name, rule string) string {
		return fmt.Sprintf("version: 1\nallowances: {op: {%s: {kind: quota, key: account, %s}}}\n", name, rule)
	}
	n := start(t, setup{Rules: with("r", "limit: 5, window: 1h")})
	ask := func(action string) string {
		return n.Send("POST", n.API+"/v1/allowances/op", `{"action":"`+action+`","subject":{"account":"1"}}`).Body
	}
	for range 3 {
		ask("take")
	}
	for _, step := range []struct{ name, rule, want string }{
		{"r", "limit: 9, window: 1h", `"limit":9,"remaining":6,"retry_after":0,"reset_after":3600`},
		{"r", "limit: 9, window: 2h", `"limit":9,"remaining":6,"retry_after":0,"reset_after":7200`},
		{"s", "limit: 9, window: 2h", `"limit":9,"remaining":9,"retry_after":0,"reset_after":0`},
		{"r", "limit: 5, window: 2h", `"limit":5,"remaining":2,"retry_after":0,"reset_after":7200`},
	} {
		n.Limiter.SetPolicy(parsed(t, with(step.name, step.rule)))
		if got := ask("peek"); !strings.Contains(got, step.want) {
			t.Errorf("%s: %s\n got %s\nwant %s", step.name, step.rule, got, step.want)
		}
	}
}
