package file_test

import (
	"crypto/sha256"
	"fmt"
	"strings"
	"testing"
	"time"

	"weir/policy"
	"weir/policy/file"
)

func parseRoutes(t *testing.T, text string) (*policy.Policy, string) {
	t.Helper()
	p, warnings, err := file.Parse("p.yaml", []byte("version: 1\n"+text))
	if err != nil {
		t.Fatal(err)
	}
	return p, fmt.Sprint(warnings)
}

// restOf returns the name of the route that the path finds, and its params.
func restOf(t *testing.T, p *policy.Policy, path string) string {
	t.Helper()
	var plan policy.Plan
	in := policy.Arrival{Method: "PUT", Target: path, Now: time.Now}
	if err := p.Plan(&plan, policy.NewKeys([16]byte{}, 1), new(policy.Request), in); err != nil {
		return err.Error()
	}
	return fmt.Sprint(plan.Route, " ", plan.Params)
}

func TestEverySpellingOfARestIsAParam(t *testing.T) {
	for rest := range strings.FieldsSeq(`{object...} *object :object* :object+ {*object} {**object} {object:path} {object:.*} :object(.*)
		:object{.+} <path:object> <object..> <object:path> [...object]`) {
		p, warnings := parseRoutes(t, "forward_auth: {from: [10.0.0.0/8], identity_headers: [x-weir-account]}\n"+
			"buckets: {b: {limit: 1, window: 1s, key: [params.object]}}\n"+
			"routes: {\"PUT /:shop/"+rest+"\": [b]}\n")
		if got, want := restOf(t, p, "/s/A/b")+warnings, "PUT /:shop/* map[object:A/b shop:s][]"; got != want {
			t.Errorf("%s: got %s, want %s", rest, got, want)
		}
	}
}

func TestValueOfARest(t *testing.T) {
	p, _ := parseRoutes(t, "buckets: {b: {limit: 1, window: 1s, key: [params.object], optional: true}}\n"+
		`routes: {"PUT /f/{object...}": [b], "PUT /plain/*": [b], "PUT /twice/:object/{object...}": [b]}`)
	long := strings.Repeat("x", 257)
	for path, want := range map[string]string{
		"/f/a/":         "PUT /f/* map[object:a/]",
		"/f/":           "PUT /f/* map[object:/]",
		"/api/v1/f/a":   "PUT /f/* map[object:a]",
		"/f/a%2Fb":      "PUT /f/* map[object:a/b]",
		"/f/x/../a":     "PUT /f/* map[object:a]", // the last of its readings
		"/f/a;v=1":      "PUT /f/* map[object:a]",
		"/f/" + long:    fmt.Sprintf("PUT /f/* map[object:%x]", sha256.Sum256([]byte(long))),
		"/plain/a":      "PUT /plain/* map[]",
		"/twice/a/rest": "PUT /twice/:object/* map[object:a]",
	} {
		if got := restOf(t, p, path); got != want {
			t.Errorf("%.20s: got %s, want %s", path, got, want)
		}
	}
}

func TestWarnsOfRoutesThatLimitLessThanTheySeemTo(t *testing.T) {
	const proxy = "forward_auth: {from: [10.0.0.0/8], identity_headers: [x-weir-account]}\n"
	const condition = `p.yaml:4: forward-auth cannot count bucket "b" on route "GET /x", because it knows no conditions; ` +
		`decide this route with /v1/decide, or remove ?app`
	for _, c := range []struct{ policy, want string }{
		{proxy + "buckets: {b: {limit: 1, window: 1s}}\n" + `routes: {"GET /x": ["b?app"]}`, condition},
		{"buckets: {b: {limit: 1, window: 1s}}\n" + `routes: {"GET /x": ["b?app"]}`, ""},
		{ // one reason does not hide another
			proxy + "buckets: {b: {limit: 1, hold: 1s}}\n" + `routes: {"GET /x": ["b?app"], "GET /y": [b], "GET /z": [b]}`,
			condition + ` p.yaml:4: forward-auth cannot count bucket "b" on route "GET /y", because it cannot release slots; decide this route with /v1/decide, or use weir proxy`,
		},
		{
			"buckets: {b: {limit: 1, window: 1s, key: [params.objects]}}\n" + `routes: {"PUT /{object...}": [b]}`,
			`p.yaml:3: bucket "b" counts by params.objects, but route "PUT /*" has :object; write the same name in both, unless requests send that value`,
		},
		{
			`buckets: {"b::object": {limit: 1, window: 1s}}` + "\n" + `routes: {"PUT /{object...}": ["b::object"]}`,
			`p.yaml:3: the rest of route "PUT /*" fills no placeholder, so its requests share one bucket "b::object"; count by it with key: [params.object]`,
		},
	} {
		if _, got := parseRoutes(t, c.policy); got != "["+c.want+"]" {
			t.Errorf("%s\n got %s\nwant [%s]", c.policy, got, c.want)
		}
	}
}
