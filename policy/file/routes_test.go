package file_test

import (
	"fmt"
	"strings"
	"testing"

	"weir/policy/file"
)

func TestWarnsOfKeyThatMisspellsAParameter(t *testing.T) {
	for path, want := range map[string]bool{
		"/:org_id": true, "/:orgId": true, "/:orgs": true, "/:Org": true,
		"/:org": false, "/:org/:org_id": false, "/:id": false, "/:order": false, "/": false,
	} {
		_, warnings, err := file.Parse("p.yaml", []byte(`version: 1
buckets: {b: {limit: 1, window: 1s, key: [params.org], optional: true}}
routes: {"GET `+path+`": [b]}`))
		if err != nil || strings.Contains(fmt.Sprint(warnings), "counts by params.org") != want {
			t.Errorf("%s: got %v, %v", path, warnings, err)
		}
	}
}

func TestSuffixesAreBounded(t *testing.T) {
	source := ordinary
	for i := range 256 {
		source += fmt.Sprintf("  GET /a/:id.v%d: []\n", i)
	}
	accepted(t, source)
	const want = `p.yaml:262: route "GET /a/:id.json" has the suffix ".json"; write at most 256 different ones`
	if got := strings.Join(refused(t, source+"  GET /a/:id.json: []\n"), "\n"); got != want {
		t.Errorf("got %s\nwant %s", got, want)
	}
}
