package file_test

import (
	"fmt"
	"reflect"
	"strings"
	"testing"
	"time"

	"weir/policy"
	"weir/policy/file"
)

// accepted parses a valid file, and returns its warnings as lines.
func accepted(t *testing.T, source string) (*policy.Policy, string) {
	t.Helper()
	p, warnings, err := file.Parse("p.yaml", []byte(source))
	if err != nil {
		t.Fatalf("%s\n%v", source, err)
	}
	return p, file.Errors(warnings).Error()
}

const ordinary = "version: 1\nbuckets:\n  \"a:b\": {limit: 1000, window: 1h}\nroutes:\n  GET /a/:id: [\"a:b?c\"]\n"

func edited(pairs ...string) string { return strings.NewReplacer(pairs...).Replace(ordinary) }

// sameMeaning has other spellings of the ordinary policy.
var sameMeaning = map[string]string{
	"no quotes":       edited(`"`, ""),
	"no spaces":       edited("limit: 1000, window: ", "limit:1000,window:"),
	"tabs":            edited(": ", ":\t", "\n", "\t\n \t\n"),
	"tab after dash":  edited(`["a:b?c"]`, "\n  -\ta:b?c"),
	"carriage return": edited("\n", "\r"),
	"odd comments":    edited("\n", " # it's [\x1b\u2028\u0085\u00a0x\n"),
	"unindented list": edited("[", "\n  ["),
	"late colon":      edited("routes:", "routes # all\n:"),
	"JSON":            `{"version":1,"buckets":{"a:b":{"limit":1000,"window":"1h"}},` + "\n\t" + `"routes":{"GET \/a\/:id":["a:b?\u0063"]}}`,
	"one line":        "{version: 1, buckets: {a:b: {limit: 1000, window: 1h}}, routes: {GET /a/:id: [a:b?c]}}",
	"underscore":      edited("1000", "1_000", "1h", "1H"),
	"quoted numbers":  edited("1000", `"1000"`, "1\n", "'1'\n", "1h", "60 minutes"),
	"no list":         edited("[", "", "]", "", "GET", "get "),
	"document marks":  "%YAML 1.2\n---\n" + ordinary + "---\n# end\n",
	"alias":           "x-limit: &n 1000\n" + edited("1000", "*n"),
	"merge":           "x-a: &a {limit: 1, window: 1h}\nx-b: &b {<<: *a, window: 1s}\n" + edited("window: 1h", "<<: [*a, *b]"),
	"block of text":   "x-a: &a\n  b: |\n    # it's\n    \"[\n  c: d\n" + ordinary,
}

func TestSpellingsOfAPolicyMeanTheSame(t *testing.T) {
	want, _ := accepted(t, ordinary)
	for name, source := range sameMeaning {
		t.Run(name, func(t *testing.T) {
			if got, warnings := accepted(t, source); !reflect.DeepEqual(got.Routes, want.Routes) || warnings != "" {
				t.Errorf("got %+v with %+v %s", got.Routes[0], got.Buckets[0], warnings)
			}
		})
	}
}

func TestTextRemainsText(t *testing.T) {
	for _, name := range []string{"no", "1e3", "089", "2026-01-02", ":id", "\ue0000", "Note: why?", "a\u00a0b"} {
		if p, _ := accepted(t, edited("1h", "1h, section: "+name)); p.Buckets[0].Section != name {
			t.Errorf("%q became %q", name, p.Buckets[0].Section)
		}
	}
}

func TestErrorsNameTheCause(t *testing.T) {
	const separator = `p.yaml:3: the limit of bucket "a:b" is 1,000; write it without a thousands separator`
	for source, want := range map[string]string{
		edited("1000", "1,000"): separator,
		"version: 1\nbuckets: {a:b: {window: 1h,\n limit: 1,000}}": separator,
		"\xff\xfev\x00":                "p.yaml:1: the file is UTF-16",
		"\x00v\x00e":                   "p.yaml:1: the file is UTF-16",
		edited("  G", "\u00a0\u00a0G"): "p.yaml:5: the line has a no-break space",
		edited(" ", "\u00a0"):          "the line has a no-break space",
		edited("1h", "“1h”"):           "p.yaml:3: the line has the typographic quote",
		edited(":id", ":id?"):          "write one route with it and one without",
		edited("GET /a/:id", "*"):      `p.yaml:5: * begins an alias in YAML; write "*" in quotes`,
		edited("1h", "*w"):             "p.yaml:3: unknown anchor 'w'",
		edited(`"a:b":`, `"a:\eb":`):   `did you mean a:\x1bb?`,
		ordinary + strings.Repeat("  GET /: []\n", 500) + " a: []\nb: c\n": "p.yaml:506: did not find expected key",
	} {
		if got := strings.Join(refused(t, source), "\n"); !strings.Contains(got, want) {
			t.Errorf("%.200q\n got %s\nwant %s", source, got, want)
		}
	}
}

func TestParametersOfFrameworksMatchPaths(t *testing.T) {
	for want, segments := range map[string]string{
		":id": `{id} {id:int} {id:[0-9]{2}} <id> <int:id> <id:int> <string(length=2):id> [id] :id(\d+) :id{[0-9]+} :id<int>`,
		"*":   `** *rest :rest* {rest...} {*rest} {rest:path} <path:rest> [...rest]`,
	} {
		for segment := range strings.FieldsSeq(segments) {
			p, warnings := accepted(t, edited(":id", segment, "?c", ""))
			var plan policy.Plan
			req := policy.Request{Caller: policy.Caller{Account: "7"}}
			err := p.Plan(&plan, policy.NewKeys([16]byte{}, 1), &req, policy.Arrival{Method: "GET", Target: "/a/42", Now: time.Now})
			route, ok := p.Route("GET /a/" + segment)
			if err != nil || len(plan.Checks) != 1 || !ok || route.Name != "GET /a/"+want || warnings != "" {
				t.Errorf("%s: route %v, %d checks, %v %s", segment, route, len(plan.Checks), err, warnings)
			}
		}
	}
}

func TestRouteNamedWithBracketsKeepsItsBucket(t *testing.T) {
	p, _ := accepted(t, edited("/:id", "/<id>", "a:b", "a::id", "?c", "")+"  GET /literal: a::id\n")
	bucket := func(route string, params map[string]string) uint64 {
		var plan policy.Plan
		req := policy.Request{Route: route, Params: params, Caller: policy.Caller{Account: "7"}}
		if err := p.Plan(&plan, policy.NewKeys([16]byte{}, 1), &req, policy.Arrival{Now: time.Now}); err != nil {
			t.Fatal(err)
		}
		return plan.Checks[0].Fingerprint
	}
	id, want := map[string]string{"id": "1"}, bucket("GET /literal", nil)
	if bucket("GET /a/<id>", nil) != want || bucket("GET /a/<id>", id) != want || bucket("GET /a/:id", id) == want {
		t.Error("the parameter must be part of the key for :id, and not for <id>")
	}
}

func TestWarnsOfTextThatLooksLikeAParameter(t *testing.T) {
	cases := map[string]string{
		ordinary + "  GET /a/<name>: []":      `p.yaml:6: route "GET /a/<name>" counts only if a request names it`,
		edited(":id", "<id>/<id>"):            "counts only if a request names it",
		edited(":id", "<path:p>/edit"):        "matches only one segment",
		edited(":id", "<id>.json"):            "has brackets that weir reads as text",
		edited(":id", "[id]", "a:b", "a::id"): `share one bucket "a::id"; write "GET /a/:id" here and in requests`,
	}
	for _, segment := range []string{"@:user", "v:version", "user_:id", "user-:id", "report.:format", "(signin|signup)", "(login)", `\d+`, ".+", "login$", "^login"} {
		cases[ordinary+"  GET /b/"+segment+"/c: []"] = fmt.Sprintf("has %q, which weir reads as text", segment)
	}
	for _, text := range []string{"{id}", "${id}", "<id>", "[id]", "$id", "{{id}}"} {
		cases[edited("a:b", "orders:"+text)] = fmt.Sprintf("has %s as plain text, so all values share one bucket; write the placeholder ::id", text)
	}
	for source, want := range cases {
		if _, got := accepted(t, source); !strings.Contains(got, want) {
			t.Errorf("%s\n got %s\nwant %s", source, got, want)
		}
	}
}

func TestTextThatIsNoPatternGetsNoWarning(t *testing.T) {
	for _, segment := range []string{"models:list", "-:list", "$batch", "c++", "@me", "Products(1)", ":id.json", "{id:[0-9]+}", `:id(\d+|new)`} {
		if _, got := accepted(t, ordinary+"  GET /b/"+segment+": []"); got != "" {
			t.Errorf("%s: got %s", segment, got)
		}
	}
}
