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
